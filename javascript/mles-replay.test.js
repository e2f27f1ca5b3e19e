// SPDX-License-Identifier: MPL-2.0
//
// How a replay is recognised by its payloads.
import assert from 'node:assert/strict';
import test from 'node:test';

import { ReplayMatcher, fingerprint, recognise } from './mles.js';

test('frames are recognised', () => {
  const bytes = (text) => new Uint8Array(Buffer.from(text));
  const keys = ['', 'a', 'b', 'ab', 'ba', 'aa', 'é', 'a'.repeat(1000), bytes(''), bytes('a'), bytes('ab')].map(fingerprint);
  assert.equal(new Set(keys).size, keys.length);
  assert.ok(keys.every(Number.isSafeInteger));
  assert.equal(fingerprint('bob: hello'), fingerprint('bob: hello'));
});

test('a replay has the frames of others in their order, and own ones in theirs', () => {
  const known = new ReplayMatcher([
    { n: 1, key: 10, own: null }, { n: 2, key: 20, own: {} }, { n: 3, key: 11, own: null },
    { n: 4, key: 10, own: null }, { n: 5, key: 21, own: {} },
  ]);
  assert.equal(known.take(11).n, 3); // the history begins here,
  assert.equal(known.take(20).n, 2); // and this one took longer to the server than it seems here
  assert.equal(known.take(10).n, 4);
  assert.equal(known.take(10), null); // said once more
  assert.equal(known.take(99), null);
  assert.equal(known.take(21).n, 5);
});

test('a server with peers has put some by their time', () => {
  const known = new ReplayMatcher([1, 2, 3, 4, 5].map((key) => ({ n: key, key, own: null })));
  assert.deepEqual([1, 9, 3, 2, 5, 4, 2].map((key) => known.take(key)?.n), [1, undefined, 3, 2, 5, 4, undefined]);
});

test('a whole replay tells what of it is new', () => {
  const newOf = (known, replay) => {
    const items = [...known].map((letter, n) => ({ n, key: letter.codePointAt(0), own: null }));
    const found = recognise(items, [...replay].map((letter) => letter.codePointAt(0)));
    return [...replay].filter((_, at) => found[at] === null).join('');
  };
  for (const [known, replay, expected] of [
    // The history of one server goes on where the known ends, also if it repeats what was said before.
    ['', 'abc', 'abc'], ['abc', '', ''], ['abc', 'cd', 'd'], ['abc', 'xyz', 'xyz'], ['abcab', 'abcabc', 'c'],
    ['xok', 'xokok', 'ok'], ['aabab', 'babaa', 'aa'], ['zzzzzzabczz', 'abczzzz', 'zz'], ['123121312', '1312231', '231'],
    ['abcxdef', 'abcdefg', 'g'],
    // A server that has lost its history gets new messages that were said before.
    ['abc', 'xc', 'xc'], ['10101010', 'x10', 'x10'], ['1010', '1', '1'],
    // In a network, messages may come late, and in another order.
    ['abcd', 'abxycdz', 'xyz'], ['abcd', 'xabcdy', 'xy'], ['abcdefx', 'xabcdefg', 'g'], ['abcdef', 'badcfeg', 'g'],
    ['abcdefghijklmnopqrstuvwxyz', 'cijklmnopqrstuvwxyz!', '!'],
    ['ABCDuvwxyzabcdef', 'ABCDabcdefg', 'g'],
    ['abcde', 'cdeab', ''], ['abcde', 'cdeabf', 'f'], ['abodfe', 'efo', 'o'], ['dddfafaf', 'dddfaffa', ''],
  ]) {
    assert.equal(newOf(known, replay), expected, `${known} ${replay}`);
  }
});

test('a whole replay has own messages between those of others', () => {
  const items = [[10, null], [20, {}], [11, null], [10, {}]].map(([key, own], n) => ({ n, key, own }));
  const found = recognise(items, [20, 10, 11, 10, 12, 10]);
  assert.deepEqual(found.map((item) => item?.n ?? null), [1, 0, 2, 3, null, null]);
});
