// SPDX-License-Identifier: MPL-2.0
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import test from 'node:test';

import {
  mentions,
  readAlert,
  readCaptioned,
  readReaction,
  writeAlert,
  writeCaptioned,
  writeReaction,
} from './alerts.js';

const cases = JSON.parse(readFileSync(new URL('../spec/vectors/alerts.json', import.meta.url)));

const CHECKS = {
  read: (text, expected) => assert.deepEqual(readAlert(text), expected),
  write(fields, { text, error }) {
    if (error === undefined) assert.equal(writeAlert(fields), text);
    else assert.throws(() => writeAlert(fields), error === 'tags' ? /A tag/ : /The link/);
  },
  reaction(text, expected) {
    assert.deepEqual(readReaction(text), expected);
    if (expected !== null) assert.equal(writeReaction(expected), text);
  },
  mentions: ({ text, uid }, expected) => assert.equal(mentions(text, uid), expected),
  caption_hex(hex, expected) {
    const frame = Uint8Array.from(Buffer.from(hex, 'hex'));
    assert.deepEqual(
      readCaptioned(frame),
      expected && {
        name: expected.name || null,
        fileName: expected.file_name,
        file: frame.subarray(0, expected.length),
        caption: readAlert(expected.caption),
      },
    );
  },
};

for (const { id, given, input, expect } of cases) {
  const [[kind, value]] = Object.entries(input);
  test(`${id}: ${given}`, () => CHECKS[kind](value, expect));
}

test('a caption is cut between characters, and contains no zero byte', () => {
  const text = `a\0${'€'.repeat(2000)}`;
  const frame = writeCaptioned('NAS', '../a.pdf', Uint8Array.of(1), { title: 'Scan', text });
  const caption = `**Scan**\na ${'€'.repeat(Math.floor((4096 - 2) / 3))}`;
  assert.equal(Buffer.from(frame).toString(), `\x01\0.._a.pdf\0NAS\0${caption}\0note`);
  assert.equal(readCaptioned(frame, 'mallory').name, 'mallory');
});

test('an invalid priority or reaction throws', () => {
  assert.throws(() => writeAlert({ priority: 'max' }), /The priority/);
  assert.throws(() => writeReaction({ id: '4f1c09ab77e2.1', text: 'a b' }), /A reaction/);
  assert.throws(() => writeReaction({ id: 'nothing', text: '👍' }), /A reaction/);
});
