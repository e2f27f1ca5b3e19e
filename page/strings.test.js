// SPDX-License-Identifier: MPL-2.0
import assert from 'node:assert/strict';
import { readFileSync, readdirSync } from 'node:fs';
import test from 'node:test';

import './private-strings.js';
import { LANGUAGES, STRINGS, chooseLanguage, parts, t, translate } from './strings.js';

const here = new URL('.', import.meta.url);
const read = (name) => readFileSync(new URL(name, here), 'utf8');
const isLibrary = (name) => ['mles.js', 'chat.js', 'private.js'].includes(name);
const names = readdirSync(here).filter((name) => /\.(js|html)$/.test(name) && !/\.test\.js$|strings\.js$/.test(name));
const [page, library] = [false, true].map((wanted) => names.filter((name) => isLibrary(name) === wanted).map(read).join('\n'));

test('each text is there in each language, with the same values', () => {
  for (const [key, row] of Object.entries(STRINGS)) {
    assert.equal(row.length, LANGUAGES.length, key);
    assert.equal(new Set(row.map((text) => String(text.match(/\{\d\}/g)?.sort()))).size, 1, key);
  }
});

test('each text that the page names is in the table, and each row is used', () => {
  for (const [, key] of page.matchAll(/(?:\bt\('|\bparts\('|data-text="|data-label=")(\w+)/g)) assert.ok(key in STRINGS, key);
  for (const [key, [english]] of Object.entries(STRINGS)) {
    const isState = ['pending', 'checking', 'large'].includes(key); // the library names it
    assert.ok(isState || new RegExp(`['"]${key}['"]`).test(page) || library.includes(`'${english}'`), key);
  }
});

test('the files that the page names exist, and index.html preloads each module but those for private channels', () => {
  const named = [...`${page}${read('manifest.json')}`.matchAll(/(?:from '\.\/|(?:href|src)(?:=|": )"|icon: ')([\w-]+\.\w+)/g)].map(([, name]) => name);
  for (const name of named) read(name);
  const preloaded = [...page.matchAll(/"modulepreload" href="(.*)"/g)].map(([, name]) => name);
  assert.deepEqual(preloaded, [...names, 'strings.js'].filter((name) => !['app.js', 'worker.js', 'index.html', 'private-channel.js', 'private-page.js', 'private.js', 'qr.js'].includes(name)).sort());
});

test('files have at most 500 lines, except those of the library, which people copy by name', () => {
  const files = readdirSync(here).filter((name) => /\.(js|css|html)$/.test(name));
  assert.deepEqual(files.filter((name) => read(name).split('\n').length > 500), ['mles.js', 'private.js']);
});

test('the language is the first wanted one that the table has', () => {
  assert.deepEqual([[null, 'fi', 'de-AT', 'en'], ['en-GB', 'de'], ['fi'], []].map(chooseLanguage), ['de', 'en', 'en', 'en']);
});

test('values are never taken for a text of the table', () => {
  assert.equal(t('keyExpired', '{1}', '$&'), '{1} has expired. $&');
  assert.deepEqual(parts('joinNamed', STRINGS), ['Join ', STRINGS, '']);
  assert.equal(translate('Something new.'), 'Something new.');
});
