// SPDX-License-Identifier: MPL-2.0
//
// Where a replay starts, catching up, stored positions and gap notices (spec/history.md).
import assert from 'node:assert/strict';
import test from 'node:test';

import { A, B, answer, entry, finish, lose, receipt, settled, world } from './testing.js';

const START = 1_766_000_000_000_000;
const KEPT = { accepted: 0, start: START, keep: '1y' };
const STATE = '5be1c0d2a7f3e914';

/** An entry whose `ts` is so many microseconds after START. */
const at = (offset, id, text = '') => entry(id, text, { ts: START + offset });
const serverOf = (number) => String(number).padStart(12, '0');
const positionOf = (fields) => JSON.stringify({ channel: 'c', notices: '', ...fields });

/** A client that has sent its first header. */
function dialed(options) {
  const w = world(options);
  w.client.connect();
  w.open();
  return w;
}

/** The fields of the last header that select the history. */
function asked(w) {
  const { last, start, since, notices } = w.header();
  return JSON.parse(JSON.stringify({ last, start, since, notices }));
}

test('V1.4, V1.5: by default, a client asks for the window, and later for all that it has missed', () => {
  const w = dialed();
  assert.deepEqual([asked(w), w.client.keep], [{ notices: '' }, undefined]);
  answer(w, { ...KEPT, moderate: true }, at(5, `${A}.1`));
  assert.deepEqual([w.client.keep, w.client.moderate], ['1y', true]);
  for (const later of [100, 200]) {
    lose(w);
    assert.deepEqual(asked(w), { start: START, since: `${A}.1`, notices: '' });
    answer(w, { ...KEPT, start: START + later });
  }
  assert.equal(w.client.moderate, false);
});

test('V1.1, V1.5: `last` is sent until a server has answered, and `start` afterwards', () => {
  const w = dialed({ last: 1 });
  lose(w);
  assert.deepEqual(asked(w), { last: 1, notices: '' });
  w.get(w.header().entries, `${JSON.stringify(KEPT)}\n`);
  lose(w);
  assert.deepEqual(asked(w), { start: START, since: '', notices: '' });
});

test('after an older server has ignored `last`, it does not hide missed messages', () => {
  const w = dialed({ last: 0 });
  answer(w, 0, at(1, `${A}.1`, 'old'));
  lose(w);
  assert.deepEqual([asked(w), w.log], [{ since: `${A}.1`, notices: '' }, ['<old']]);
});

test('V1.2: `start` is in milliseconds, and holds even if a server ignores it', () => {
  const w = dialed({ start: START / 1000 });
  assert.equal(w.header().start, START);
  answer(w, 0, at(-1, `${A}.1`, 'before'), at(0, `${A}.2`, 'from'));
  w.get(at(-5, `${B}.1`, 'late'));
  assert.deepEqual(w.log, ['<from', 'late']);
});

test('invalid options are rejected', () => {
  const positions = ['', '{', 'null', {}, positionOf({}), positionOf({ since: 'x.1' })];
  positions.push(positionOf({ since: '', start: -1 }), positionOf({ since: '', notices: 7 }));
  const invalid = [{ last: -1 }, { last: '1' }, { start: 0.5 }, { start: START }];
  for (const options of [...invalid, ...positions.map((position) => ({ position }))]) {
    assert.throws(() => world(options), TypeError, JSON.stringify(options));
  }
  assert.throws(() => world({ position: positionOf({ channel: 'd', since: '' }) }), /another/);
  assert.throws(() => world({ last: 0 }).client.recover('one'), /whole history/);
});

test('V1.1, E3.2: a sender never asks for the history, and sends each message once', () => {
  const w = dialed({ receive: false });
  assert.deepEqual(asked(w), { last: 0 });
  answer(w, KEPT);
  ['one', 'two', 'three'].forEach((text) => w.client.send(text));
  w.get(receipt(`${A}.1`, 1), at(1, `${A}.2`, 'of somebody else'));
  lose(w, 1012);
  assert.deepEqual([asked(w), w.header().sent], [{ last: 0, since: `${A}.2` }, 1]);
  answer(w, { ...KEPT, accepted: 2, gap: true }, receipt(`${A}.3`, 2));
  assert.deepEqual([w.said(), w.accepted, w.log], [['three'], [`one ${A}.1`, `two ${A}.3`], []]);
});

test('a sender asks for the history if only the history can tell whether a message arrived', () => {
  const w = world({ receive: false });
  const message = w.client.recover('one');
  w.client.connect();
  w.open();
  assert.deepEqual(asked(w), {});
  answer(w, 0, entry(`${A}.1`, 'one', { uid: 'alice' }));
  assert.deepEqual([message.state, w.said()], ['sent', []]);
});

test('with `catchUp: false`, a reconnect asks only for the window', () => {
  const w = dialed({ catchUp: false, allDeletions: true });
  assert.deepEqual(asked(w), { since: '', notices: '' });
  answer(w, { ...KEPT, gap: true }, at(1, `${A}.1`, 'one'));
  lose(w);
  assert.deepEqual(asked(w), { since: `${A}.1`, notices: '' });
  answer(w, { ...KEPT, gap: true }, at(900, `${A}.900`, 'new'));
  assert.deepEqual(w.log, ['<one', 'gap', '?new']);
});

test('V1.5: the first id of `since` is the latest, and not the last to arrive', () => {
  const w = dialed();
  answer(w, KEPT, at(9, `${A}.1`));
  w.get(at(3, `${B}.1`));
  lose(w);
  assert.equal(w.header().since, `${A}.1 ${B}.1`);
});

test('V1.5: `start` rises just above the servers that `since` leaves out', () => {
  for (const count of [400, 1200]) {
    const w = dialed();
    answer(w, KEPT, ...Array.from({ length: count }, (_, n) => at(10 * n, `${serverOf(n)}.1`)));
    lose(w);
    assert.ok(w.sockets[1].sent[0].length <= 4096);
    for (const { since, start } of [w.header(), JSON.parse(w.client.position)]) {
      const newestLeftOut = count - since.split(' ').length - 1;
      assert.ok(since.endsWith(` ${serverOf(newestLeftOut + 1)}.1`));
      assert.equal(start, START + 10 * newestLeftOut + 1);
    }
  }
});

test('a position contains the current message, and a later client continues there', () => {
  const first = dialed({ last: 0 });
  assert.equal(first.client.position, undefined);
  const stored = [];
  first.client.addEventListener('message', () => stored.push(JSON.parse(first.client.position)));
  answer(first, KEPT, `{"deleted":[],"state":"${STATE}"}\n`, at(1, `${A}.7`), at(2, `${B}.3`));
  assert.deepEqual(stored, [
    { channel: 'c', since: `${A}.7`, start: START, notices: STATE },
    { channel: 'c', since: `${B}.3 ${A}.7`, start: START, notices: STATE },
  ]);
  const w = dialed({ last: 0, position: JSON.stringify({ ...stored[1], unknown: [1] }) });
  assert.deepEqual(asked(w), { since: `${B}.3 ${A}.7`, start: START, notices: STATE });
  assert.deepEqual(JSON.parse(w.client.position), stored[1]);
  answer(w, { ...KEPT, gap: true }, at(1, `${A}.7`, 'again'), at(3, `${A}.8`, 'next'));
  assert.deepEqual(w.log, ['gap', '?next']);
});

test('V1.5: through 300 runs on a server that restarts each time, each message arrives once', () => {
  const [archive, given] = [[], []];
  let position;
  for (let run = 0; run < 300; run += 1) {
    archive.push({ id: `${serverOf(run)}.1`, offset: 10 * run });
    const w = dialed({ position });
    const { since = '', start = START } = w.header();
    const covered = new Set(since.split(' '));
    const replay = archive.filter(({ id, offset }) => !covered.has(id) && START + offset >= start);
    w.client.addEventListener('message', ({ id }) => given.push(id));
    answer(w, { ...KEPT, start }, ...replay.map(({ id, offset }) => at(offset, id)));
    position = w.client.position;
  }
  assert.deepEqual(
    given,
    archive.map(({ id }) => id),
  );
  assert.ok(position.length < 2200);
});

test('a server without entries gives no position, and its replay is history', () => {
  const w = dialed({ position: positionOf({ since: `${A}.1`, start: START }) });
  w.get('old');
  w.mark();
  assert.deepEqual([w.log, w.client.position], [['<old'], undefined]);
});

test('a replay that is compared by content never comes from the archive', () => {
  const w = dialed();
  answer(w, KEPT, at(1, `${A}.1`, 'one'));
  w.close(1006);
  w.again('one', 'two');
  lose(w);
  assert.deepEqual(asked(w), { since: '', notices: '' });
  answer(w, { ...KEPT, start: START + 2 }, at(2, `${B}.1`, 'two'), at(3, `${B}.2`, 'three'));
  lose(w);
  assert.deepEqual([w.log, w.header().start], [['<one', '?two', '?three'], START + 2]);
});

test('V2.2, V2.4: gaps in the first replay and on an open connection are reported', () => {
  const w = dialed({ last: 5 });
  answer(w, { ...KEPT, gap: true }, '{"future":1}\n', at(1, `${A}.1`, 'one'));
  w.get('{"gap":true}\n', at(2, `${A}.9`, 'two'));
  assert.deepEqual([w.log, w.lives, w.sockets.length], [['gap', '<one', 'gap', 'two'], [1], 1]);
});

test('V4.3: the answer may take more than a minute, and the replay hours', () => {
  const w = dialed({ start: 0 });
  w.get(w.header().entries);
  w.pass(70_000);
  w.open(); // the probe that tests the silent connection
  w.close(4002);
  w.sockets.pop();
  w.get(`${JSON.stringify(KEPT)}\n`);
  for (let number = 1; number <= 200; number += 1) {
    w.pass(55_000);
    w.get(at(number, `${A}.${number}`, 'x'));
  }
  assert.deepEqual([w.client.live, new Set(w.log), w.sockets.length], [false, new Set(['<x']), 1]);
  w.mark();
  assert.deepEqual(w.lives, [200]);
});

test('a catch-up whose answer never comes keeps its position', () => {
  const w = dialed({ position: positionOf({ since: `${A}.1`, start: START }) });
  w.get(w.header().entries);
  w.redial();
  assert.deepEqual(asked(w), { since: `${A}.1`, start: START, notices: '' });
});

test('finish() does not wait for the end of a catch-up if K covers its messages', async () => {
  const w = dialed();
  answer(w, KEPT);
  w.client.send('one');
  lose(w);
  finish(w);
  w.get(w.header().entries, `${JSON.stringify({ ...KEPT, accepted: 1 })}\n`);
  w.pass(15_000);
  w.close(1000);
  await settled();
  assert.equal(w.end, 'done');
});
