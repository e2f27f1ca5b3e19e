// SPDX-License-Identifier: MPL-2.0
//
// The field `sent` of a stored position.

import assert from 'node:assert/strict';
import test from 'node:test';

import { A, B, answer, entry, withEntries, world } from './testing.js';

const [a, b] = ['a'.repeat(16), 'b'.repeat(16)];
const entries = (server, ...values) =>
  values.map((sent, at) => entry(`${server}.${at + 1}`, sent, { sent }));

function resume(position, replay) {
  const w = world({ position });
  w.client.connect();
  w.open();
  answer(w, 0, ...replay);
  return w;
}

test('a later run drops what a sender repeats after a crash', () => {
  const first = withEntries(...entries(A, `${a}.1`, `${a}.2`));
  const second = resume(first.client.position, []);
  const third = resume(second.client.position, entries(B, `${a}.2`, `${a}.3`));
  assert.deepEqual(third.log, [`?${a}.3`]);
});

test('the most recently extended run comes first, and invalid words are ignored', () => {
  const sent = `${b}.7-7 nonsense ${b}.9-8 ${b}.3 ${a}.1-2`;
  const position = JSON.stringify({ channel: 'c', since: '', sent });
  const w = resume(position, entries(A, `${a}.3`, `${a}.5`));
  assert.ok(w.client.position.endsWith(`,"sent":"${a}.5-5 ${a}.1-3 ${b}.7-7"}`));
});

test('a position contains the last 200 runs', () => {
  const values = Array.from({ length: 201 }, (_, at) => `${a}.${2 * at + 1}`);
  const runs = JSON.parse(withEntries(...entries(A, ...values)).client.position).sent.split(' ');
  assert.deepEqual([runs.length, runs.at(-1)], [200, `${a}.3-3`]);
});
