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
  assert.equal(w.header().refusals, true);
  assert.deepEqual(w.said(), ['one', 'spam', 'three', w.header().entries, 'three']);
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

test('the next connection neither repeats the message nor confirms it', () => {
  const { w, messages } = afterRefusal();
  lose(w);
  assert.equal(w.header().sent, 2);
  answer(w, { accepted: 2 });
  assert.deepEqual([w.said(), messages[1].state, messages[1].accepted], [['three'], 'refused', false]);
});

test("an application's reason replaces the advice about a key", () => {
  assert.deepEqual(explainClose(4001, true, 'refused: log in first'), { retry: false, text: 'Refused: log in first' });
});
