// SPDX-License-Identifier: MPL-2.0
//
// Keys and invitations.
import assert from 'node:assert/strict';
import test from 'node:test';
import { inspect } from 'node:util';

import { authOf, parseLink } from './mles.js';
import { answer, lose, withEntries, world } from './testing.js';

test('A6.1: what a session has sent before it is put out may have arrived', () => {
  const w = withEntries();
  const message = w.client.send('one');
  w.close(4001, 'this key was withdrawn: ask for a new invitation');
  w.pass(100_000);
  assert.deepEqual([w.client.status, message.state, w.client.unsent, w.sockets.length], ['refused', 'doubt', [], 1]);
});

test('the parts of a link', () => {
  assert.deepEqual(parseLink(' https://h/mles/#channel=a%26b+c&key=k%2B&name=Zo%C3%AB%20M%2E&read&colour=red\n'), {
    address: 'https://h/mles/', channel: 'a&b+c', key: 'k+', name: 'Zoë M.', isReadOnly: true,
  });
  assert.deepEqual(parseLink('wss://h'), { address: 'wss://h', channel: '', key: '', name: '', isReadOnly: false });
  assert.equal(parseLink('#channel&channel=#a&channel=b').channel, '#a');
});

test('a link gives channel, key and name, and its fragment is not sent', () => {
  for (const [fragment, options, uid, channel, key] of [
    ['channel=garden&key=secret', { name: 'bot' }, 'bot', 'garden', 'secret'],
    ['channel=garden&key=secret&name=Bob', { name: 'bot' }, 'Bob', 'garden', 'secret'],
    ['channel=garden&key=secret&name=Bob', { name: 'Bob-3', channel: 'shed' }, 'Bob-3', 'shed', 'secret'],
    ['channel=garden&key=secret&name=Bob', { name: 'bot', key: 'other' }, 'bot', 'garden', 'other'],
    ['channel=garden&name=Bob', { name: 'bot', key: 'other' }, 'bot', 'garden', 'other'],
    ['channel=garden&name=Bob', { key: 'other' }, 'Bob', 'garden', 'other'],
  ]) {
    const w = world({ url: `https://example.org/mles/#${fragment}`, name: undefined, channel: undefined, ...options });
    w.begin();
    assert.deepEqual([w.client.url, w.sockets[0].given[0]], ['wss://example.org/mles/', 'wss://example.org/mles/']);
    assert.deepEqual([w.header().uid, w.header().channel, w.header().auth], [uid, channel, authOf(uid, channel, key)]);
  }
});

test('no error shows the key of a link', () => {
  for (const url of ['https://#channel=c&key=secret', 'https://h/#key=secret', 'https://h/#channel=c&key=secret%00']) {
    assert.throws(() => world({ url, channel: undefined }), (error) => error instanceof TypeError && !inspect(error).includes('secret'));
  }
});

test('A7.1: after 4001, a reason about the key or the name replaces the advice', () => {
  for (const [code, reason, text] of [
    [4001, 'this key has expired: ask for a new invitation', 'This key has expired: ask for a new invitation.'],
    [4001, 'this name belongs to another key', 'This name belongs to another key.'],
    [4001, 'wrong key', 'The key is missing or wrong.'],
    [4000, 'this name is odd', 'The server does not accept this name or channel.'],
  ]) {
    const w = withEntries();
    w.close(code, reason);
    assert.deepEqual([w.detail.status, w.detail.text], ['refused', text]);
  }
});

test('A5.3, A6.2: the rights are those of the link until the server tells them', () => {
  assert.equal(world().client.rights, 'read+write');
  const w = world({ url: 'wss://example.org/#key=k&read' });
  assert.equal(w.client.rights, 'read');
  w.begin();
  for (const [rights, expected] of [['write', 'write'], [undefined, 'read+write'], ['read', 'read'], [7, 'read+write']]) {
    lose(w, 1012);
    answer(w, { accepted: 0, rights });
    assert.equal(w.client.rights, expected);
  }
});

test('after 4002, only a name that came with the key takes the next number, up to 9', () => {
  const w = world({ url: 'wss://example.org/#key=k&name=Bob', retryFirst: false });
  w.client.connect();
  const tried = Array.from({ length: 9 }, () => {
    w.open();
    const { uid, auth } = w.header();
    assert.equal(auth, authOf(uid, 'c', 'k'));
    w.close(4002);
    return uid;
  });
  w.pass(100_000);
  assert.equal(tried.join(' '), 'Bob Bob-2 Bob-3 Bob-4 Bob-5 Bob-6 Bob-7 Bob-8 Bob-9');
  assert.deepEqual([w.client.status, w.client.name, w.sockets.length], ['refused', 'Bob', 9]);
  assert.match(w.detail.text, /9 other devices/);
  for (const url of ['wss://example.org/#key=k', 'wss://example.org/#name=alice']) {
    const other = world({ url });
    other.client.connect();
    other.open();
    other.close(4002);
    assert.deepEqual([other.client.status, other.client.name], ['refused', 'alice']);
  }
});

test('a member takes the next number only if the session in its way is not its own', () => {
  const w = world({ url: 'wss://example.org/#key=k&name=Bob' });
  w.begin();
  const tried = [1006, 4002, 4002].map((code) => {
    lose(w, code);
    return w.header().uid;
  });
  w.close(4002);
  assert.deepEqual([...tried, w.client.name, w.client.status], ['Bob', 'Bob', 'Bob', 'Bob-2', 'connecting']);
});
