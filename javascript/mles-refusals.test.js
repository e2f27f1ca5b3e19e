// SPDX-License-Identifier: MPL-2.0
//
// A server whose application refuses messages and clients (E5.3, A7.1).

import assert from 'node:assert/strict';
import test from 'node:test';

import { explainClose } from './mles.js';
import { A, answer, finish, lose, receipt, settled, world } from './testing.js';

function afterRefusal() {
  const w = world();
  w.client.connect();
  w.open();
  answer(w, { accepted: 0 });
  const messages = ['one', 'spam', 'three'].map((text) => w.client.send(text));
  w.get(receipt(`${A}.1`, 1), '{"refused":2,"reason":"no spam"}\n');
  return { w, messages };
}

test('only the refused message fails', async () => {
  const { w, messages } = afterRefusal();
  assert.deepEqual(w.said(), ['one', 'spam', 'three', w.header().refusals, 'three']);
  w.get(receipt(`${A}.2`, 3));

  const results = messages.map(({ state, accepted, reason }) => ({ state, accepted, reason }));
  assert.deepEqual(results, [
    { state: 'sent', accepted: true, reason: undefined },
    { state: 'refused', accepted: false, reason: 'no spam' },
    { state: 'sent', accepted: true, reason: undefined },
  ]);
  finish(w);
  w.close(1000);
  await settled();
  assert.match(w.end[0], /were refused: 1/);
});

test('after a crash the placeholder keeps the numbers', () => {
  const { w, messages } = afterRefusal();
  const changed = new Set();
  for (const type of ['sending', 'accepted', 'reaccepted'])
    w.client.addEventListener(type, ({ message }) => changed.add(message.data));
  lose(w);
  answer(w, { accepted: 0 });
  assert.deepEqual(w.said(), ['one', w.header().refusals, 'three']);

  w.get(receipt(`${A}.2`, 1), '{"refused":2,"reason":""}\n', receipt(`${A}.3`, 3));
  assert.deepEqual([...changed].sort(), ['one', 'three']);
  assert.deepEqual(
    messages.map(({ accepted }) => accepted),
    [true, false, true],
  );
});

test('a message that is refused after its receipt fails', () => {
  const { w, messages } = afterRefusal();
  lose(w);
  answer(w, { accepted: 0 });
  w.get('{"refused":1,"reason":"repeated"}\n');
  assert.deepEqual([messages[0].state, messages[0].accepted], ['refused', false]);
});

test('after a refusal each receipt permits one more message', () => {
  const { w } = afterRefusal();
  for (const text of ['four', 'five', 'six']) w.client.send(text);
  assert.equal(w.said().at(-1), 'three');
  w.get(receipt(`${A}.2`, 3));
  assert.deepEqual(w.said().slice(-3), ['three', 'four', 'five']);
});

test("an application's reason replaces the advice about a key", () => {
  assert.deepEqual(explainClose(4001, true, 'refused: log in first'), {
    retry: false,
    text: 'Refused: log in first',
  });
});
