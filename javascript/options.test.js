// SPDX-License-Identifier: MPL-2.0
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import test from 'node:test';

import { writeAlert } from './alerts.js';
import { Feed } from './feed.js';
import { Client } from './mles.js';
import { PrivateClient, newSecret } from './private.js';

const ADDRESS = 'wss://example.org';
const common = { name: 'a', WebSocket: class {} };

test('an unknown option causes one warning, without its value', (t) => {
  const { mock } = t.mock.method(console, 'warn', () => {});
  for (const create of [
    (more) => new Client(ADDRESS, { ...common, channel: 'c', ...more }),
    (more) =>
      new PrivateClient(`${ADDRESS}/#secret=${newSecret()}`, { ...common, Client, ...more }),
    (more) => new Feed(ADDRESS, 'c', { ...common, ...more }),
    (more) => writeAlert({ title: 'Smoke', ...more }),
  ]) {
    mock.resetCalls();
    create({});
    create({ token: 'hunter2' });
    assert.equal(mock.callCount(), 1);
    assert.match(mock.calls[0].arguments[0], /unknown \w+: token\./);
    assert.doesNotMatch(mock.calls[0].arguments[0], /hunter2/);
  }
});

test('every declared option is known', (t) => {
  const { mock } = t.mock.method(console, 'warn', () => {});
  new Client(ADDRESS, { ...common, channel: 'c', typo: 1 });
  new Feed(ADDRESS, 'c', { ...common, typo: 1 });
  ['mles.d.ts', 'feed.d.ts'].forEach((file, index) => {
    const [body] = /Options \{.*?^\}/ms.exec(readFileSync(new URL(file, import.meta.url), 'utf8'));
    for (const option of body.match(/(?<=^ {2})\w+/gm)) {
      assert.match(mock.calls[index].arguments[0], new RegExp(` ${option}[,.]`));
    }
  });
});

test('only the spaces around a comma in a list of channels are ignored', () => {
  for (const [channels, list] of [
    ['a, b ,c*', 'a,b,c*'],
    ['living room,b', 'living room,b'],
    ['a,%20b', 'a,%20b'],
    [' a ', ' a '],
    [['a', ' b', 'c, d'], 'a, b,c%2C d'],
  ]) {
    assert.equal(new Feed(ADDRESS, channels, common).list, list);
  }
});
