// SPDX-License-Identifier: MPL-2.0
import assert from 'node:assert/strict';
import { readFileSync, readdirSync } from 'node:fs';
import test from 'node:test';
import { brotliCompressSync, gzipSync } from 'node:zlib';

const LINES_MAX = 500;
const BROTLI_MAX = 80_000; // bytes, each file by itself. The aim is 60,000.
const PRIVATE_MAX = 14_000; // the same, of the modules that are loaded only for private channels. They are counted apart.

const here = new URL('.', import.meta.url);
const names = readdirSync(here).filter((name) => !/\.test\.js$|^README|^package/.test(name));
const files = names.map((name) => readFileSync(new URL(name, here)));

function measure(t, isPrivate, most) {
  const some = files.filter((_, at) => /^(private|qr)\b/.test(names[at]) === isPrivate);
  const sum = (pack) => some.reduce((bytes, file) => bytes + pack(file).length, 0);
  const brotli = sum((file) => brotliCompressSync(file));
  t.diagnostic(`${some.length} files: ${sum((file) => file)} bytes, gzip ${sum((file) => gzipSync(file, { level: 9 }))}, Brotli ${brotli}`);
  assert.ok(brotli <= most, `${brotli} bytes`);
}

test('the page does not grow unnoticed', (t) => measure(t, false, BROTLI_MAX));

test('nor does what it loads only for private channels', (t) => measure(t, true, PRIVATE_MAX));

test('files are short, except mles.js, which people copy as one file', () => {
  const long = names.filter((_, at) => String(files[at]).split('\n').length > LINES_MAX);
  assert.deepEqual(long, ['mles.js']);
});
