// SPDX-License-Identifier: MPL-2.0
import assert from 'node:assert/strict';
import test from 'node:test';

import { Attention } from './attention.js';
import { Owners } from './owners.js';

test('each name is asked about once, in questions that fit into a header', async () => {
  const questions = [];
  const client = {
    ownersOf: async (names) => questions.push(names) && new Map([['Bob-2', 'Bob']]),
  };
  const names = [
    'x'.repeat(3000),
    'Bob-2',
    'Bob-2',
    ...Array.from({ length: 60 }, (_, at) => `guest ${at}`),
  ];
  const owners = new Owners();
  while (await owners.ask(names, client));
  assert.deepEqual(
    questions.map(({ length }) => length),
    [50, 11],
  );
  assert.deepEqual(
    ['Bob-2', 'guest 59', 'Kim'].map((name) => owners.get(name)),
    ['Bob', null, undefined],
  );
});

test('a failed question is not repeated at once, and makes no name free', async () => {
  let count = 0;
  const client = { ownersOf: () => Promise.reject(new Error(`attempt ${(count += 1)}`)) };
  const owners = new Owners();
  await owners.ask(['Bob'], client);
  await owners.ask(['Bob'], client);
  assert.deepEqual([count, owners.get('Bob')], [1, undefined]);
});

test('Y2.4: a report needs input after the last message and the last report, and 20 s between two', () => {
  const dueAt = (times) => Object.assign(new Attention(), times).dueAt;
  assert.equal(dueAt({}), null);
  assert.equal(dueAt({ inputAt: 5 }), 5);
  assert.equal(dueAt({ inputAt: 5, messageAt: 6 }), null);
  assert.equal(dueAt({ inputAt: 5, reportAt: 5 }), null);
  assert.equal(dueAt({ inputAt: 7, messageAt: 6, reportAt: 5 }), 20_005);
});
