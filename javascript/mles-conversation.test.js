// SPDX-License-Identifier: MPL-2.0
//
// Joining, the history, reconnects and sending, without entries.
import assert from 'node:assert/strict';
import test from 'node:test';

import { Client, authOf, explainClose } from './mles.js';
import { joins, states, world } from './testing.js';

test('J2.7: the mark ends the history, however busy the channel is', () => {
  const w = world({ key: 'k' });
  w.client.connect();
  assert.equal(w.client.status, 'connecting');
  assert.deepEqual(w.sockets[0].given, ['wss://example.org', 'mles-websocket']);
  w.open();
  const { live, entries, ...header } = JSON.parse(w.sockets[0].sent[0]);
  assert.deepEqual(header, { uid: 'alice', channel: 'c', auth: authOf('alice', 'c', 'k'), sent: 0, notices: '', refusals: header.refusals, stored: true });
  for (const secret of [live, entries]) assert.match(secret, /^[0-9a-f]{32}$/);
  w.get(joins('bob'), 'bob: hello');
  assert.deepEqual([w.client.status, w.client.live], ['joined', false]);
  w.pass(3000); // a slow line
  w.get('bob: are you there?');
  w.mark();
  w.get('bob: well?', joins('carol'), live);
  assert.deepEqual(w.log, ['<+bob', '<bob: hello', '<bob: are you there?', 'bob: well?', '+carol', live]);
  assert.deepEqual([w.lives, w.client.live], [[3], true]);
  w.client.send('alice: yes');
  assert.deepEqual(w.said(), ['alice: yes']);
  assert.equal(w.timers.size, 1); // which looks after the connection
});

test('J2.7: the mark says that the client has joined, also on an empty channel', () => {
  const w = world();
  w.client.connect();
  w.open();
  w.client.send('alice: hi');
  assert.deepEqual([w.client.status, w.said()], ['connecting', []]);
  w.mark();
  assert.deepEqual([w.client.status, w.said(), w.lives], ['joined', ['alice: hi'], [0]]);
});

test('J1.5: where a mark is certain to come, nothing else means that the client has joined', () => {
  const w = world({ marked: true });
  w.client.connect();
  w.open();
  w.client.send('alice: hi');
  w.pass(5000); // the server looks for an older session of this name
  assert.deepEqual([w.client.status, w.said()], ['connecting', []]);
  w.mark();
  assert.deepEqual([w.client.status, w.said()], ['joined', ['alice: hi']]);
});

test('a server that is silent for a second lets the client in, but its history may still come', () => {
  const w = world();
  w.client.connect();
  w.sockets[0].upgraded({ headers: {} }); // no entries, so there is no K to wait for
  w.open();
  const message = w.client.send('alice: hi');
  w.pass(999);
  assert.deepEqual([w.client.status, w.said()], ['connecting', []]);
  w.pass(1);
  assert.deepEqual([w.client.status, w.said()], ['joined', ['alice: hi']]);
  w.close(4002); // an older session of this name is alive
  const slow = world();
  slow.client.connect();
  slow.open();
  slow.pass(5000); // the server looked for an older session of this name (J1.5)
  slow.get('bob: hello');
  assert.deepEqual([slow.log, slow.lives], [['<bob: hello'], []]);
  slow.mark();
  assert.deepEqual(slow.lives, [1]);
  const refused = world();
  refused.client.connect();
  refused.pass(3000); // a slow line
  refused.open();
  refused.pass(2999);
  assert.equal(refused.client.status, 'connecting');
  const second = refused.client.send('alice: hi');
  refused.pass(1);
  refused.close(4002); // that session is alive
  assert.deepEqual([refused.client.status, message.state, second.state], ['refused', 'pending', 'pending']);
});

test("J2.8: the package 'ws' shows whether the server marks the end of the history", () => {
  for (const [mark, lives] of [[undefined, [1]], ['1', []]]) {
    const w = world();
    w.client.connect();
    w.sockets[0].upgraded({ headers: { 'mles-live': mark } });
    w.open();
    w.get('bob: hello');
    w.pass(250);
    assert.deepEqual(w.lives, lives);
  }
});

test('each connection has a mark of its own', () => {
  const w = world();
  w.begin('bob: hello');
  w.close(1012);
  w.again('bob: hello');
  const marks = w.sockets.map(({ sent }) => JSON.parse(sent[0]).live);
  assert.equal(new Set(marks).size, 2);
});

test('without marks, the first pause ends the history', () => {
  const w = world({ marked: false });
  w.client.connect();
  w.open();
  w.get('bob: one');
  w.pass(249);
  w.get('bob: two');
  w.pass(249);
  assert.deepEqual(w.lives, []);
  w.pass(1);
  assert.deepEqual(w.lives, [2]);
  w.get('bob: three');
  assert.deepEqual(w.log, ['<bob: one', '<bob: two', 'bob: three']);
});

test('without marks, the history takes at most 2 s, on a busy channel and on an empty one', () => {
  const busy = world({ marked: false });
  busy.client.connect();
  busy.open();
  for (let n = 0; n < 30; n += 1) {
    busy.get(`${n}`);
    busy.pass(100);
  }
  assert.deepEqual(busy.log.slice(19, 22), ['<19', '20', '21']);
  const empty = world({ marked: false });
  empty.client.connect();
  empty.open();
  empty.pass(1999);
  assert.deepEqual(empty.lives, []);
  empty.pass(1);
  assert.deepEqual([empty.client.status, empty.lives], ['joined', [0]]);
});

test('a server that should send a mark and does not is found out', () => {
  const w = world();
  w.client.connect();
  w.open();
  w.get('bob: one');
  w.pass(10_000);
  assert.deepEqual(w.lives, [1]);
  w.close(1012);
  w.pass(1000);
  w.open();
  w.get('bob: one', 'bob: two');
  w.pass(250);
  assert.deepEqual(w.lives, [1, 2]);
  w.mark(); // it does after all
  assert.deepEqual([w.log, w.lives], [['<bob: one', '?bob: two'], [1, 2]]);
});

test('a refusal is not tried again', () => {
  for (const [code, text] of [[4000, /name or channel/], [4001, /key/], [4002, /this name/]]) {
    const w = world();
    w.client.connect();
    w.open();
    w.close(code, 'because');
    w.pass(100_000);
    assert.equal(w.client.status, 'refused');
    assert.match(w.detail.text, text);
    assert.deepEqual([w.detail.code, w.detail.reason, w.sockets.length], [code, 'because', 1]);
  }
});

test('a server that cannot be reached is tried again, unless that is not wanted', () => {
  const w = world();
  w.client.connect();
  w.close(1006);
  assert.deepEqual([w.client.status, w.detail.retryIn], ['waiting', 1000]);
  w.pass(1000);
  w.pass(15_000); // the WebSocket does not open
  assert.equal(w.client.status, 'waiting');
  const once = world({ retryFirst: false });
  once.client.connect();
  once.close(1006);
  assert.equal(once.client.status, 'closed');
  once.pass(100_000);
  assert.equal(once.sockets.length, 1);
});

test('the cause of a failure is told where it is known', (t) => {
  const textOf = (url, error) => {
    const w = world({ url });
    w.client.connect();
    w.sockets[0].onerror(error);
    w.close(1006);
    return w.detail.text;
  };
  t.after(() => { delete globalThis.location; });
  assert.match(textOf('wss://a', { message: 'self-signed certificate' }), /^The server cannot be reached: self-signed certificate\. .* pin=/);
  assert.equal(textOf('wss://a', {}), 'The server cannot be reached, or its certificate is not trusted.');
  globalThis.location = new URL('https://b/');
  assert.match(textOf('wss://localhost:8077/x', {}), /certificate is not trusted: open https:\/\/localhost:8077 in a tab first\.$/);
  assert.equal(textOf('wss://b/x', {}), explainClose(1006, false).text);
});

test('addresses as people write them', (t) => {
  for (const [given, url] of [
    ['mles.example', 'wss://mles.example'], ['localhost:8077/x', 'wss://localhost:8077/x'], ['https://a', 'wss://a'],
    ['[::1]:8077', 'wss://[::1]:8077'], ['ws://a', 'ws://a'], ['wss://a.b', 'wss://a.b'],
  ]) assert.equal(world({ url: given }).client.url, url);
  for (const url of ['', '/chat.x', 'localhost:port']) assert.throws(() => world({ url }), /Invalid URL/);
  globalThis.location = new URL('https://b/');
  t.after(() => { delete globalThis.location; });
  for (const url of ['/chat.x', './a.b']) assert.equal(world({ url }).client.url, url);
  assert.throws(() => new Client('mles.example'), /name is missing/);
});

test('a lost connection is made again, with a growing delay', () => {
  const w = world();
  w.begin();
  for (const delay of [1000, 2000, 4000, 8000, 16_000, 30_000, 30_000]) {
    w.close(1006);
    assert.equal(w.client.status, 'waiting');
    const { length } = w.sockets;
    w.pass(delay - 1);
    assert.equal(w.sockets.length, length);
    w.pass(1);
    assert.equal(w.sockets.length, length + 1);
  }
  w.open();
  w.mark();
  w.pass(10_001); // it lasted
  w.close(1012);
  w.pass(1000);
  assert.equal(w.sockets.length, 9);
});

test('J2.6: what is replayed after a lost connection is given once', () => {
  const w = world();
  w.begin(joins('bob'), 'bob: ok', 'bob: one');
  w.client.send('alice: mine');
  w.get('bob: ok', 'bob: two');
  w.log.length = 0;
  w.close(4008);
  // The server accepted the own message before bob's; bob went on, and joined again.
  w.again('bob: one', 'alice: mine', 'bob: ok', 'bob: two', 'bob: ok', joins('bob'), joins('alice'), joins('carol'));
  assert.deepEqual(w.log, ['?bob: ok', '?+carol']);
  w.get('bob: ok', 'bob: one', joins('bob'));
  assert.deepEqual(w.log.slice(2), ['bob: ok', 'bob: one', '+bob']);
});

test('J2.6: binary messages are recognised too', () => {
  const w = world();
  const frame = () => Uint8Array.from([1, 2, 3]).buffer;
  w.begin(frame());
  w.close(4005);
  w.again(frame());
  assert.deepEqual(w.log, []);
});

test('J2.6, M3.12: the history has lost images, and still has older texts', () => {
  const w = world();
  const image = (byte) => new Uint8Array(1000).fill(byte).buffer;
  w.begin('bob: ok', image(1), 'bob: hi', 'bob: ok', image(2), 'bob: hi');
  w.close(4005);
  w.again('bob: ok', 'bob: hi', 'bob: ok', image(2), 'bob: hi', 'bob: ok');
  assert.deepEqual(w.log, ['?bob: ok']);
});

test('what is written without a connection is sent when there is one', () => {
  const w = world();
  w.begin('bob: hello');
  w.close(1012);
  const messages = ['alice: one', 'alice: two'].map((text) => w.client.send(text));
  assert.deepEqual([states(messages), w.client.unsent], [['pending', 'pending'], messages]);
  w.pass(1000);
  w.open();
  assert.deepEqual(w.said(), []);
  w.mark();
  assert.deepEqual(w.said(), ['alice: one', 'alice: two']);
  assert.deepEqual([states(messages), w.client.unsent], [['sent', 'sent'], []]);
});

test('what the replay shows to be lost is sent again, before what was written since', () => {
  const w = world();
  w.begin('bob: hello');
  const messages = [w.client.send('alice: one')];
  w.pass(9000);
  messages.push(w.client.send('alice: two'));
  w.close(1006);
  messages.push(w.client.send('alice: three'));
  assert.deepEqual(states(messages), ['checking', 'checking', 'pending']);
  assert.deepEqual(w.client.unsure, messages.slice(0, 2));
  w.pass(1000);
  w.open();
  w.get('bob: hello', 'alice: one', 'bob: where are you?');
  assert.deepEqual(w.said(), []);
  w.mark();
  assert.deepEqual(w.said(), ['alice: two', 'alice: three']);
  assert.deepEqual(states(messages), ['sent', 'sent', 'sent']);
});

test('what the replay cannot tell about is left to the user', () => {
  const w = world();
  w.begin('bob: hello');
  const messages = [w.client.send('alice: long ago')];
  w.pass(3000);
  messages.push(w.client.send('alice: just now'));
  w.pass(100);
  w.close(1012); // and the history is gone
  w.again();
  assert.deepEqual(states(messages), ['sent', 'doubt']);
  assert.deepEqual(w.said(), []);
  w.client.resend(messages[1]);
  assert.deepEqual(w.said(), ['alice: just now']);
  w.close(1006);
  w.again('alice: just now'); // once
  assert.deepEqual(states(messages), ['sent', 'sent']);
  assert.deepEqual(w.said(), []);
});

test('a message of an earlier client is looked for in the history', () => {
  for (const [history, state] of [[['bob: hello', 'alice: one', 'bob: hi'], 'sent'], [['bob: hello'], 'doubt']]) {
    const w = world();
    const message = w.client.recover('alice: one');
    assert.equal(message.state, 'checking');
    w.client.connect();
    w.open();
    w.get(...history);
    w.mark();
    assert.deepEqual([message.state, w.log, w.said()], [state, history.map((text) => `<${text}`), []]);
    w.close(1012);
    w.again(...history);
    assert.equal(w.log.length, history.length);
  }
});

test('what was heard since shows that a message arrived', () => {
  const w = world();
  w.begin('bob: hello');
  const message = w.client.send('alice: one');
  w.pass(6000);
  w.get('bob: two');
  w.pass(6000);
  w.close(1006);
  assert.equal(message.state, 'sent');
});

test('what a session sent that was refused has reached nobody', () => {
  const w = world();
  w.begin('bob: hello');
  w.close(1006);
  const message = w.client.send('alice: one');
  for (const delay of [1000, 2000]) {
    w.pass(delay);
    w.open();
    w.close(4002); // once or twice this is the session that was lost
    assert.deepEqual([w.client.status, message.state], ['waiting', 'pending']);
  }
  w.pass(4000);
  w.open();
  w.close(4002);
  assert.deepEqual([w.client.status, message.state], ['refused', 'pending']);
  w.client.connect(); // asked for
  w.open();
  w.mark();
  assert.deepEqual(w.said(), ['alice: one']);
});

test('a message that is too large for the server is not sent again', () => {
  const w = world();
  w.begin('bob: hello');
  w.client.send('alice: small');
  const large = w.client.send(new Uint8Array(5000));
  w.close(1009);
  assert.deepEqual([w.client.status, large.state, w.client.maxBytes], ['waiting', 'large', 4999]);
  w.again('bob: hello');
  assert.deepEqual(w.said(), ['alice: small']);
});

test('X2.4: after 1009, a client that has no message to omit does not reconnect', () => {
  const w = world();
  w.begin('bob: hello');
  w.close(1009);
  assert.equal(w.client.status, 'closed');
});

test('what has not left this machine is in doubt, whatever was received since', () => {
  const w = world();
  w.begin('bob: hello');
  const messages = [w.client.send('alice: one'), w.client.send(new Uint8Array(5000))];
  w.sockets[0].bufferedAmount = 1;
  w.pass(6000);
  w.get('bob: two');
  messages.push(w.client.send('alice: two'));
  w.sockets[0].bufferedAmount = 5010;
  w.close(1012);
  assert.deepEqual(states(messages), ['sent', 'checking', 'checking']);
});

test('what can be sent', () => {
  const w = world();
  w.begin();
  w.client.send(new Uint8Array([1, 2, 3]).subarray(1));
  w.client.send(new Uint16Array([513]).buffer);
  assert.deepEqual(w.said().map((data) => [...data]), [[2, 3], [1, 2]]);
  assert.throws(() => w.client.send({ text: 'hi' }), TypeError);
  assert.throws(() => w.client.send(), TypeError);
});

test('an interrupted client comes back', () => {
  const w = world();
  w.begin('bob: hello');
  w.client.interrupt();
  assert.equal(w.client.status, 'waiting');
  w.client.connect();
  w.open();
  w.get('bob: hello', 'bob: bye');
  w.mark();
  assert.deepEqual(w.log, ['?bob: bye']);
});
