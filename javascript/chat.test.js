// SPDX-License-Identifier: MPL-2.0
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import test from 'node:test';

import {
  imageType, nameFault, readFile, readImage, readReference, readText, writeFile, writeImage, writeReference, writeText,
} from './chat.js';

const cases = JSON.parse(readFileSync(new URL('../spec/vectors/chat.json', import.meta.url)));

for (const { id, given, input, input_hex: hex, expect } of cases) {
  test(`${id}: ${given}`, () => {
    if (input) return assert.deepEqual(readText(input.text, new Set(input.announced), input.uid), expect);
    const frame = Uint8Array.from(Buffer.from(hex, 'hex'));
    const found = readImage(frame) ?? { name: null, type: null, file: frame };
    assert.deepEqual({ name: found.name, type: found.type, length: found.file.length }, expect);
    assert.deepEqual(found.file, frame.subarray(0, found.file.length));
  });
}

test('what is written is read', () => {
  assert.deepEqual(readText(writeText('Zoë', 'a: b'), new Set(['Zoë'])), { name: 'Zoë', text: 'a: b' });
  const file = Uint8Array.from(Buffer.from('GIF89a\0\0;', 'latin1'));
  assert.deepEqual(readImage(writeImage('Zoë', file)), { name: 'Zoë', type: 'image/gif', file });
});

test('with entries the sender is the uid, except over a bridge', () => {
  for (const [uid, frame, name, text] of [
    ['alice', 'alice: hi', 'alice', 'hi'], ['alice', 'alice: alice: hi', 'alice', 'alice: hi'], ['alice', 'alice:hi', 'alice', 'alice:hi'],
    ['mallory', 'alice: hi', 'mallory', 'alice: hi'], ['backup@attic', 'disk full', 'backup@attic', 'disk full'],
    ['alice-2', 'alice: hi', 'alice-2', 'alice: hi'], ['dr: bob', 'dr: bob: hi', 'dr: bob', 'hi'],
    ['wss://a:443', 'alice: hi', 'alice', 'hi'], ['wss://a:443', 'Note: hi', null, 'Note: hi'],
  ]) assert.deepEqual(readText(frame, new Set(['alice']), uid), { name, text }, `${uid} ${frame}`);
  const file = Uint8Array.from(Buffer.from('GIF89a;'));
  for (const [uid, name] of [['mallory', 'mallory'], ['wss://a:443', 'alice']]) {
    assert.deepEqual(readImage(writeImage('alice', file), uid), { name, type: 'image/gif', file });
  }
});

test('replies, corrections and taking back are readable text', () => {
  const id = '4f1c09ab77e2.813';
  for (const [whole, kind, text, quote = ''] of [
    [`> bob: Is it open?\nYes.\n> Really. (replies to ${id})`, 'reply', 'Yes.\n> Really.', 'bob: Is it open?'],
    [`> At five (corrects ${id}) (corrects ${id})`, 'correction', `> At five (corrects ${id})`],
    [`(takes back ${id})`, 'takeBack', ''],
  ]) {
    assert.equal(writeReference({ kind, id, text, quote }), whole);
    assert.deepEqual(readReference(whole), { kind, id, text, quote });
  }
  assert.equal(readReference(writeReference({ kind: 'reply', id, text: 'a', quote: `b\n${'🦊'.repeat(500)}` })).quote, `b ${'🦊'.repeat(78)}…`);
  for (const text of ['', `(corrects ${id})`, `a (takes back ${id})`, `a(corrects ${id})`, `a (corrects ${id}) `, `a (corrects ${id})\n`, 'a (corrects 1.2)']) {
    assert.equal(readReference(text), null, text);
  }
});

test('a file has a name, which cannot mislead', () => {
  const bytes = (text) => Uint8Array.from(Buffer.from(text, 'latin1'));
  const file = bytes('%PDF\0\xff');
  assert.deepEqual(writeFile('bob', 'plan.pdf', file), bytes('%PDF\0\xff\0plan.pdf\0bob\0file'));
  assert.deepEqual(readFile(writeFile('Zoë', 'Plän.pdf', file)), { name: 'Zoë', fileName: 'Plän.pdf', file });
  assert.deepEqual(readFile(bytes('\0../a\xe2\x80\xaefdp.exe\0bob\0file'), 'eve'), { name: 'eve', fileName: '.._a_fdp.exe', file: bytes('') });
  assert.deepEqual(readFile(writeFile('x'.repeat(65), `${'€'.repeat(300)}.txt`, file)), { name: null, fileName: `${'€'.repeat(251)}.txt`, file });
  for (const text of ['', 'file', '\0file', 'a\0bob\0file', '\0\xff\0bob\0file', `\0${'a'.repeat(256)}\0bob\0file`, '\0a\0bob\0mles']) {
    assert.equal(readFile(bytes(text)), null, text);
  }
});

test('the type of a file that is cut', () => {
  for (const text of ['', 'RIFF', 'RIFF1234WEB', '\x89PNG\r\n\x1a', 'GIF88a']) {
    assert.equal(imageType(Uint8Array.from(Buffer.from(text, 'latin1'))), null, text);
  }
});

test('names that cannot be read back', () => {
  for (const name of ['', 'dr: bob', 'x'.repeat(65), 'a\0b', 'a\nb']) assert.notEqual(nameFault(name), '', name);
  for (const name of ['bob', 'backup@attic-2', 'irc:bob', 'Åsa 🦊', 'x'.repeat(64)]) assert.equal(nameFault(name), '', name);
});
