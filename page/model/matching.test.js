// SPDX-License-Identifier: MPL-2.0
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import test from 'node:test';

import TABLE from './folding-table.js';
import { finderOf } from './matching.js';
import { suggestMentions } from './mentions.js';

const read = (path) => JSON.parse(readFileSync(new URL(`../../${path}`, import.meta.url)));

for (const { id, input, expect } of read('spec/vectors/search.json')) {
  test(`V6.2: ${id}`, () => {
    const matches = (query) => finderOf(query)(input.text, input.uid) !== null;
    assert.deepEqual(input.searches.filter(matches), expect);
  });
}

test('the page and the server fold with the same table', () => {
  assert.deepEqual(TABLE, read('crates/server/src/web/channels/search/folding.json'));
});

test('an empty query starts no search', () => assert.equal(finderOf(' '), null));

test('an excerpt marks the match in the original text', () => {
  for (const [query, ...parts] of [
    ['SCHLUSSEL zoe', 'Der ', 'Schlüssel', ' liegt da'],
    ['strasse', 'Große… 🦊 Haupt', 'straße', ' 5'],
    ['cafe', 'e\u0301 ', 'cafe\u0301', '!'],
    ['"a b"', 'b ', 'a\n b', ''],
    ['(🦊', '', '(🦊', ''],
    ['zoe', '', '', 'only the sender'],
  ]) {
    assert.deepEqual(finderOf(query)(parts.join(''), 'Zoë'), parts);
  }
  const long = 'The key to the house is under the third flower pot';
  assert.deepEqual(finderOf('pot')(long, ''), ['…under the third flower ', 'pot', '']);
});

test('a name is suggested in its own spelling, even if it is typed without accents', () => {
  const names = ['Łukasz', 'Lukasz', 'Lena'];
  assert.deepEqual(suggestMentions('@lu', names).words, ['Łukasz', 'Lukasz']);
});
