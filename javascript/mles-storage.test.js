// SPDX-License-Identifier: MPL-2.0
//
// Storage reports (spec/history.md, V7).

import assert from 'node:assert/strict';
import test from 'node:test';

import { A, B, answer, finish, lose, receipt, settled, world } from './testing.js';

const report = (fields) => `${JSON.stringify(fields)}\n`;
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

test('finish() resolves after five seconds without a report', async () => {
  const w = withAccepted('a', 'b');
  finish(w);
  w.pass(4000);
  w.get(report({ stored: 1 }));
  w.pass(4999);
  assert.deepEqual(w.unstored, []);
  w.pass(1);
  await settled();
  assert.deepEqual([w.end, w.unstored, w.timers.size], ['done', ['b'], 0]);
});

for (const code of [1006, 1012, 4001]) {
  test(`finish() resolves if code ${code} ends its wait for a report`, async () => {
    const w = withAccepted('a');
    finish(w);
    w.close(code);
    w.pass(5000);
    await settled();
    assert.deepEqual([w.end, w.unstored, w.timers.size], ['done', ['a'], 0]);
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
  'close()': (w) => w.client.close(),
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
  w.pass(4800);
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
  w.pass(3000);
  w.close(1006);
  w.pass(2000);
  assert.deepEqual(w.unstored, ['a']);
});
