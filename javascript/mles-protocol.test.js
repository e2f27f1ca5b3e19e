// SPDX-License-Identifier: MPL-2.0
//
// Headers, announcements, close codes and delays.
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import test from 'node:test';

import { Client, authOf, explainClose, faultOf, headerOf, parseAnnouncement, retryDelay, siphash24 } from './mles.js';

const vectors = (name) => JSON.parse(readFileSync(new URL(`../spec/vectors/${name}.json`, import.meta.url)));

test('auth vectors', () => {
  for (const { id, input: { uid, channel, key }, expect } of vectors('auth')) {
    assert.equal(authOf(uid, channel, key ?? ''), expect.hash, id);
  }
  assert.equal(siphash24(new Uint8Array()), 0x1e924b9d737700d7n);
});

test('announcement vectors', () => {
  for (const { id, input: { uid, channel }, expect } of vectors('announcements')) {
    assert.equal(parseAnnouncement(expect.text, channel), uid, id);
    assert.equal(parseAnnouncement(expect.text, `${channel}2`), null, id);
  }
  const parse = (text) => parseAnnouncement(text, 'example');
  for (const text of [
    '', 'hello', '{"uid":"', '{"channel":"example","uid":"bob"}', '{"uid": "bob","channel":"example"}',
    '{"uid":"bob","channel":"example"} ', '{"uid":"","channel":"example"}', '{"uid":"bob","channel":"example","auth":"0"}',
    '{"uid":"bob","uid":"eve","channel":"example"}', '{"uid":1,"channel":"example"}', '{"uid":"b\\u001F","channel":"example"}',
    '{"uid":"b\\/","channel":"example"}',
  ]) assert.equal(parse(text), null, text);
});

test('header', () => {
  assert.equal(headerOf({ name: 'alice', channel: 'example' }), '{"uid":"alice","channel":"example"}');
  assert.equal(
    headerOf({ name: 'alice', channel: 'example', key: 'mles-devel-frank', live: 'x' }),
    '{"uid":"alice","channel":"example","auth":"cddd69d5f9771d66","live":"x"}',
  );
});

test('names and channels that cannot be joined with', () => {
  assert.equal(faultOf({ name: 'alice', channel: 'example' }), '');
  assert.equal(faultOf({ name: 'Åsa 🦊', channel: 'c++ & co', key: 'k' }), '');
  for (const [name, channel] of [['', 'c'], ['a', ''], ['a\0', 'c'], ['a', '\ud800'], ['a', 'é'.repeat(2100)], [undefined, 'c'], ['a', 1]]) {
    assert.notEqual(faultOf({ name, channel }), '', JSON.stringify([name, channel]));
    assert.throws(() => new Client('wss://a', { name, channel, WebSocket: class {} }), TypeError);
  }
});

test('without a WebSocket the error says what to do', () => {
  assert.throws(() => new Client('wss://a', { name: 'a', channel: 'c', WebSocket: null }), /option `WebSocket`/);
});

test('what a close means', () => {
  for (const code of [1001, 1006, 1009, 1011, 1012, 4003, 4004, 4005, 4008, 4999]) assert.equal(explainClose(code).retry, true, code);
  for (const code of [1000, 1002, 1007, 1008, 1010, 4000, 4001, 4002, 4011]) assert.equal(explainClose(code).retry, false, code);
  assert.match(explainClose(4001).text, /key/);
  assert.match(explainClose(1006).text, /lost/);
  assert.match(explainClose(1006, false).text, /cannot be reached/);
});

test('the delay before a try grows, is spread, and has an end', () => {
  assert.deepEqual([0, 1, 2, 10].map((tries) => retryDelay(tries, 0)), [500, 1000, 2000, 15_000]);
  assert.deepEqual([0, 1, 2, 10].map((tries) => retryDelay(tries, 1)), [1000, 2000, 4000, 30_000]);
});
