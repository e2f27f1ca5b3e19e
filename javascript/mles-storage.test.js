// SPDX-License-Identifier: MPL-2.0
//
// Storage reports (spec/history.md, V7).

import assert from 'node:assert/strict';
import test from 'node:test';

import { NotStoredError } from './mles.js';
import { A, B, answer, entry, finish, lose, receipt, settled, world } from './testing.js';

const report = (fields) => `${JSON.stringify(fields)}\n`;
const NOT_STORED = ['1 message was delivered, but may not be stored.', undefined];
const promise = (w, accepted) => answer(w, { accepted, keep: '1y', stored: true });

/** A client whose messages have receipts, but no reports. */
function withAccepted(...payloads) {
  const w = Object.assign(world(), { unstored: [] });
  w.client.addEventListener('unstored', ({ message }) => w.unstored.push(message.data));
  w.client.connect();
  w.open();
  promise(w, 0);
  payloads.forEach((data, at) => {
    w.client.send(data);
    w.get(receipt(`${A}.${at + 1}`, at + 1));
  });
  return w;
}

for (const code of [1006, 1012]) {
  test(`an old message without a report is sent again after code ${code}`, () => {
    const w = withAccepted('a', 'b', 'c');
    w.pass(20_000);
    w.get(report({ stored: 1 }));
    lose(w, code);
    assert.equal(w.header().sent, 1);
    promise(w, 2);
    w.get(receipt(`${B}.1`, 3), report({ stored: 3 }));
    assert.deepEqual([w.said(), w.unstored, w.client.storing], [['c'], [], []]);
  });
}

test('a stored message is still kept for ten seconds', () => {
  const w = withAccepted('a');
  w.get(report({ stored: 1 }));
  lose(w);
  promise(w, 0);
  assert.deepEqual(w.said(), ['a']);
});

test('only a message that has to wait reports the send rate, and only the first one', (t) => {
  const warn = t.mock.method(console, 'warn', () => {});
  const w = withAccepted();
  let events = 0;
  w.client.addEventListener('slowed', () => (events += 1));
  const sendAndHold = (number) => {
    w.client.send(`${number}`);
    w.get(receipt(`${A}.${number}`, number).replace('}', ',"wait":500}'));
  };
  sendAndHold(1);
  w.pass(500);
  sendAndHold(2);
  assert.equal(events, 0);
  sendAndHold(3);
  sendAndHold(4);
  assert.deepEqual([events, warn.mock.callCount()], [1, 1]);
});

test('a probe does not count a message without a report', () => {
  const w = withAccepted('a');
  w.client.check();
  w.open();
  assert.equal(w.header().sent, 0);
});

test('a message that only the answer has confirmed is not counted', () => {
  const w = withAccepted();
  w.client.send('a');
  lose(w);
  w.get(w.header().entries, report({ accepted: 1, keep: '1y', stored: true }));
  lose(w);
  promise(w, 0);
  assert.deepEqual([w.header().sent, w.said()], [0, ['a']]);
});

test('reports may precede their receipts', () => {
  const w = withAccepted();
  for (const text of 'abc') w.client.send(text);
  w.get(report({ stored: 1 }), report({ unstored: 2 }), report({ stored: 3 }));
  w.get(receipt(`${A}.3`, 3));
  assert.deepEqual([w.unstored, w.client.storing], [['b'], []]);
});

test('finish() leaves after the last report, even across a crash', async () => {
  const w = withAccepted('a');
  finish(w);
  lose(w);
  promise(w, 0);
  w.get(receipt(`${B}.1`, 1));
  assert.ok(!w.sockets[1].closed);
  w.get(report({ stored: 1 }));
  w.close(1000);
  await settled();
  assert.deepEqual([w.end, w.said(), w.unstored], ['done', ['a'], []]);
});

test('finish() fails after 30 seconds without a report', async () => {
  const w = withAccepted('a', 'b');
  finish(w);
  w.pass(29_000);
  w.get(report({ stored: 1 }));
  w.pass(29_999);
  assert.deepEqual(w.unstored, []);
  w.pass(1);
  await settled();
  assert.deepEqual([w.end, w.unstored, w.timers.size], [NOT_STORED, ['b'], 0]);
});

for (const code of [1006, 1012, 4001]) {
  test(`finish() fails if code ${code} ends its wait for a report`, async () => {
    const w = withAccepted('a');
    finish(w);
    w.close(code);
    w.pass(5000);
    await settled();
    assert.deepEqual([w.end, w.unstored, w.timers.size], [NOT_STORED, ['a'], 0]);
  });
}

test('after an earlier crash, finish() waits for the next server without a limit', () => {
  const w = withAccepted('a');
  w.close(1006);
  finish(w);
  w.pass(60_000);
  w.redial();
  promise(w, 0);
  assert.deepEqual([w.said(), w.unstored], [['a'], []]);
});

for (const [cause, happen] of Object.entries({
  'abort()': (w) => w.client.abort(),
  'a refusal': (w) => w.close(4001),
  'a server without reports': (w) => {
    lose(w);
    answer(w, 1);
  },
})) {
  test(`${cause} ends the wait for a report, and keeps the position`, () => {
    const w = withAccepted('a');
    const { position } = w.client;
    happen(w);
    assert.deepEqual([w.unstored, w.client.position], [['a'], position]);
  });
}

test('a promised report is missed even without a receipt', () => {
  const w = withAccepted('a');
  ['b', 'c'].forEach((data) => w.client.send(data));
  lose(w);
  answer(w, 2);
  lose(w);
  answer(w, 2);
  w.get(receipt(`${B}.1`, 3));
  assert.deepEqual(w.unstored, ['a', 'b']);
});

test('at most 64 MiB wait for their reports', () => {
  const w = withAccepted('a', ...Array(5).fill(new Uint8Array(13 * 2 ** 20)));
  assert.deepEqual([w.unstored.length, w.unstored[0], w.client.storing.length], [2, 'a', 4]);
});

test('finish() outlasts a late crash with four seconds of downtime', () => {
  const w = withAccepted('a');
  finish(w);
  w.pass(29_800);
  for (let down = 0; down <= 4000;) {
    w.close(1006);
    down += w.detail.retryIn;
    w.pass(w.detail.retryIn);
  }
  w.open();
  promise(w, 0);
  w.get(receipt(`${B}.1`, 1), report({ stored: 1 }));
  assert.deepEqual([w.said(), w.unstored], [['a'], []]);
});

test('a second lost connection does not prolong the wait for a report', () => {
  const w = withAccepted('a');
  finish(w);
  lose(w);
  promise(w, 1);
  w.pass(28_000);
  assert.deepEqual(w.unstored, []);
  w.close(1006);
  w.pass(2000);
  assert.deepEqual(w.unstored, ['a']);
});

test('an unstored message leaves the client running, and fails finish() once', async () => {
  const w = withAccepted('a', 'b');
  w.get(report({ unstored: 2 }));
  w.client.send('c');
  w.get(receipt(`${A}.3`, 3), report({ stored: 3 }));
  const finished = w.client.finish();
  w.close(1000);
  await assert.rejects(finished, (error) => error instanceof NotStoredError && error.count === 2);
  await w.client.finish();
});

test('a message that has not arrived outranks one that is not stored', async () => {
  const w = withAccepted('a');
  w.get(report({ unstored: 1 }));
  w.client.send('too large');
  w.close(1009);
  await assert.rejects(w.client.finish(), {
    name: 'Error',
    message: /too large, or were refused: 1/,
  });
});

test('a receipt can say that its message is not stored (V7.5)', async () => {
  const w = withAccepted();
  lose(w);
  answer(w, { accepted: 0 });
  for (const text of 'abc') w.client.send(text);
  finish(w);
  w.get(entry(`${A}.2`, '', { uid: 'alice', accepted: 2, stored: false }), receipt(`${A}.3`, 3));
  w.close(1000);
  await settled();
  assert.deepEqual([w.end, w.unstored], [NOT_STORED, ['b']]);
});

test('close() waits for the reports, and fails if a message is not stored', async () => {
  const w = withAccepted('a', 'b');
  const closed = w.client.close();
  w.get(report({ stored: 1 }), report({ unstored: 2 }));
  w.close(1000);
  await assert.rejects(closed, { name: 'NotStoredError', count: 1 });
  assert.deepEqual([w.unstored, w.atExit()], [['b'], null]);
});

test('a program that never finishes fails at its end', () => {
  const w = withAccepted('a');
  w.get(report({ unstored: 1 }));
  assert.ok(w.atExit() instanceof NotStoredError);
});
