// SPDX-License-Identifier: MPL-2.0
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { createServer } from 'node:http';
import test from 'node:test';
import { inspect } from 'node:util';

import {
  Client, ReplayMatcher, authOf, explainClose, faultOf, fingerprint, headerOf, parseAnnouncement, parseLink, recognise,
  retryDelay, siphash24,
} from './mles.js';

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

// --- A conversation, with time and server in the hands of the test ---

/** A Client with what it tells in `log`, and the sockets that it opened. */
function world({ url = 'wss://example.org', ...options } = {}) {
  let now = 0;
  const timers = new Set();
  const sockets = [];
  const w = { sockets, statuses: [], log: [], lives: [], accepted: [], detail: null, slept: 0, reach: async () => true };
  const clock = {
    now: () => now,
    date: () => now + w.slept,
    reach: (url) => w.reach(url),
    after: (ms, run) => {
      const timer = { at: now + ms, run };
      timers.add(timer);
      return () => timers.delete(timer);
    },
    random: () => 1,
  };
  class WebSocket {
    sent = [];
    constructor(...given) { this.given = given; sockets.push(this); }
    on(_, upgraded) { this.upgraded = upgraded; }
    send(frame) { this.sent.push(frame); }
    close() { this.closed = true; }
  }
  const client = new Client(url, { name: 'alice', channel: 'c', WebSocket, clock, ...options });
  const sign = { history: '<', missed: '?', live: '' };
  client.addEventListener('status', (event) => { w.statuses.push(event.status); w.detail = event; });
  client.addEventListener('message', ({ data, when }) => w.log.push(`${sign[when]}${data}`));
  client.addEventListener('join', ({ name, when }) => w.log.push(`${sign[when]}+${name}`));
  client.addEventListener('gap', () => w.log.push('gap'));
  client.addEventListener('accepted', ({ message }) => w.accepted.push(`${message.data} ${message.id}`));
  client.addEventListener('live', ({ count }) => w.lives.push(count));
  const socket = () => sockets.at(-1);
  return Object.assign(w, {
    client,
    timers,
    pass(ms) {
      const until = now + ms;
      for (;;) {
        const [next] = [...timers].filter(({ at }) => at <= until).sort((a, b) => a.at - b.at);
        if (next === undefined) break;
        timers.delete(next);
        now = next.at;
        next.run();
      }
      now = until;
    },
    open: () => socket().onopen(),
    get: (...frames) => frames.forEach((data) => socket().onmessage({ data })),
    mark: () => socket().onmessage({ data: JSON.parse(socket().sent[0]).live }),
    close: (code, reason = '') => socket().onclose({ code, reason, wasClean: code !== 1006 }),
    header: () => JSON.parse(socket().sent[0]),
    said: () => socket().sent.slice(1),
    /** Connects, and gets this history and the mark. */
    begin(...history) {
      client.connect();
      w.open();
      w.get(...history);
      w.mark();
      w.log.length = 0;
    },
    /** The client connects again by itself. */
    redial() {
      for (const { length } = sockets; sockets.length === length;) w.pass(100);
      w.open();
    },
    /** The client connects again by itself, and gets this history and the mark. */
    again(...history) {
      w.redial();
      w.get(...history);
      w.mark();
    },
  });
}
const joins = (uid) => `{"uid":"${uid}","channel":"c"}`;
const states = (messages) => messages.map(({ state }) => state);

test('J2.7: the mark ends the history, however busy the channel is', () => {
  const w = world({ key: 'k' });
  w.client.connect();
  assert.equal(w.client.status, 'connecting');
  assert.deepEqual(w.sockets[0].given, ['wss://example.org', 'mles-websocket']);
  w.open();
  const { live, entries, ...header } = JSON.parse(w.sockets[0].sent[0]);
  assert.deepEqual(header, { uid: 'alice', channel: 'c', auth: authOf('alice', 'c', 'k'), sent: 0 });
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
  assert.equal(textOf('wss://a', { message: 'self-signed certificate' }), 'The server cannot be reached: self-signed certificate.');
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

// --- Connections that are dead, though no browser says so ---

test('a silent connection is tested; a dead one is replaced within 75 s, and nothing is lost', () => {
  const w = world();
  w.begin('bob: hello');
  w.pass(59_000);
  const message = w.client.send('alice: one');
  w.pass(1000);
  assert.equal(w.sockets.length, 2);
  w.open();
  const [header, probe] = w.sockets.map(({ sent }) => JSON.parse(sent[0]));
  assert.deepEqual([probe.uid, probe.channel], [header.uid, header.channel]);
  w.pass(5000); // the server waits for a sign of life of the older one
  assert.deepEqual([w.client.status, message.state, w.client.unsure], ['joined', 'checking', [message]]);
  w.get('bob: hello', 'bob: are you there?');
  assert.equal(message.state, 'checking');
  w.mark();
  assert.deepEqual(w.log, ['?bob: are you there?']);
  assert.deepEqual([w.statuses.slice(-2), w.sockets.map(({ closed }) => closed)], [['connecting', 'joined'], [true, undefined]]);
  assert.deepEqual(w.said(), ['alice: one']);
});

test('a connection that is alive stays, and what was sent on it has arrived', () => {
  const w = world();
  w.begin('bob: hello');
  const messages = [w.client.send('alice: one')];
  w.pass(10_000); // sooner than without a message
  assert.equal(w.sockets.length, 2);
  w.pass(2000); // a slow network
  w.open();
  w.pass(1);
  assert.deepEqual(states([...messages, w.client.send('alice: meanwhile')]), ['checking', 'checking']);
  w.pass(100);
  w.close(4002);
  assert.deepEqual([w.statuses, states(w.client.unsure)], [['connecting', 'joined'], ['sent']]);
  messages.push(w.client.send('alice: two'));
  w.pass(59_000);
  assert.equal(w.sockets.length, 2);
  w.sockets[0].onclose({ code: 1006, reason: '', wasClean: false });
  assert.deepEqual(states(messages), ['sent', 'checking']);
});

test('a frame is a sign of life', () => {
  const w = world();
  w.begin();
  w.client.check();
  w.client.check();
  assert.equal(w.sockets.length, 2);
  w.sockets[0].onmessage({ data: 'bob: hello' });
  w.open(); // too late
  assert.deepEqual([w.client.status, w.sockets[1].closed, w.sockets[1].sent], ['joined', true, []]);
});

test('a connection is kept while the server is full, and given up when nothing answers', async () => {
  const probe = (reach) => {
    const w = world();
    w.begin();
    w.reach = reach;
    w.client.check();
    return w;
  };
  const settled = () => new Promise(setImmediate);
  for (const [isThere, status] of [[true, 'joined'], [false, 'connecting']]) {
    const w = probe(async () => isThere);
    w.close(1006); // the WebSocket does not open
    await settled();
    assert.equal(w.client.status, status);
  }
  let w = probe(() => new Promise(() => {}));
  w.pass(15_000 + 14_999);
  await settled();
  assert.equal(w.client.status, 'joined');
  w.pass(1);
  await settled();
  assert.equal(w.client.status, 'connecting');
  // A frame is a sign of life.
  let answer;
  w = probe(() => new Promise((resolve) => { answer = resolve; }));
  w.close(1006);
  w.sockets[0].onmessage({ data: 'bob: hello' });
  answer(false);
  await settled();
  assert.deepEqual([w.client.status, w.sockets.length], ['joined', 2]);
});

test('where the server takes no second connection, the client does not go off each minute', async () => {
  const w = world();
  w.begin();
  w.reach = async () => false;
  for (const silence of [60_000, 120_000, 240_000]) {
    const { length } = w.sockets;
    w.pass(silence - 1);
    assert.equal(w.sockets.length, length);
    w.pass(10_000);
    w.close(1006);
    await new Promise(setImmediate);
    assert.deepEqual([w.client.status, w.sockets.length], ['connecting', length + 2]);
    w.open();
    w.mark();
  }
});

test('whether anything answers at the address of a WebSocket', async () => {
  const asked = [];
  const server = createServer((request, response) => {
    asked.push(request.url);
    response.end();
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const w = world({ url: `ws://127.0.0.1:${server.address().port}/chat/?a=b`, clock: { after: () => () => {} } });
  const test = () => {
    w.client.check();
    w.close(1006);
  };
  w.begin();
  test();
  await once(server, 'request');
  assert.deepEqual(asked, ['/chat/healthz']);
  w.sockets[0].onmessage({ data: 'bob: hello' }); // ends the test
  server.closeAllConnections();
  await once(server.close(), 'close');
  const changed = once(w.client, 'status');
  test();
  const [{ status }] = await changed;
  assert.deepEqual([status, w.sockets.length], ['connecting', 4]);
});

test('after a connection was lost, the next one is tested each minute again', async () => {
  const w = world();
  w.begin();
  w.reach = async () => false;
  w.pass(70_000);
  w.close(1006);
  await new Promise(setImmediate); // the next test is in two minutes
  w.open();
  w.mark();
  w.close(1006);
  w.again();
  const { length } = w.sockets;
  w.pass(70_000);
  assert.equal(w.sockets.length, length + 1);
});

test('J2.7: what is sent during a history hides no message that looks the same', () => {
  const w = world();
  w.begin('one', 'two');
  w.close(1006);
  w.client.send('ok');
  w.pass(2000);
  w.open();
  w.get('one', 'two', 'ok');
  assert.deepEqual(w.said(), ['ok']);
  w.mark();
  assert.deepEqual(w.log, ['?ok']);
});

test('J2.7: a server that hangs in the middle of a history does not repeat the rest', () => {
  const w = world();
  w.begin('bob: one', 'bob: two', 'bob: three');
  w.close(1006);
  w.pass(2000);
  w.open();
  w.get('bob: one');
  w.pass(30_000);
  w.get('bob: two', 'bob: three', 'bob: four');
  w.mark();
  assert.deepEqual(w.log, ['?bob: four']);
});

test('J2.7: a history that is cut off, or long, gives what it has', () => {
  const w = world();
  w.begin('bob: one');
  w.close(1006);
  w.pass(2000);
  w.open();
  w.get('bob: late', 'bob: one', 'bob: two');
  assert.deepEqual(w.log, []);
  w.close(1006);
  assert.deepEqual(w.log, ['?bob: late', '?bob: two']);
  w.pass(4000);
  w.open();
  w.get('bob: one', 'bob: two', 'x'.repeat(1024 * 1024), 'bob: three');
  assert.deepEqual([w.log.length, w.log.at(-1)], [4, '?bob: three']);
});

test('an address that has failed is asked for in another way: Firefox delays it', () => {
  for (const [url, again] of [['wss://a', 'wss://a?try=1'], ['wss://a/b/?c=d', 'wss://a/b/?c=d&try=1']]) {
    const w = world({ url });
    w.begin();
    w.close(1006);
    w.client.connect();
    assert.deepEqual(w.sockets.map(({ given }) => given[0]), [url, again]);
  }
});

test('where a name leads to several servers, the client does not go from one to the next each minute', () => {
  const w = world();
  w.begin();
  for (const silence of [60_000, 120_000, 240_000]) {
    const { length } = w.sockets;
    w.pass(silence - 1);
    assert.equal(w.sockets.length, length);
    w.pass(10_000);
    assert.equal(w.sockets.length, length + 1);
    w.open();
    w.mark(); // at once
  }
});

test('after a sleep the client connects again', () => {
  const w = world();
  w.begin('bob: hello');
  w.slept = 60_000; // a page that is hidden has its timers so late
  w.pass(10_000);
  assert.equal(w.sockets.length, 1);
  w.slept += 100_000;
  w.pass(10_000);
  assert.deepEqual([w.client.status, w.sockets.length, w.sockets[0].closed], ['connecting', 2, true]);
});

test('the client connects again with the network, and tests the connection of a page that was hidden', (t) => {
  const [page, document] = [new EventTarget(), new EventTarget()];
  globalThis.addEventListener = page.addEventListener.bind(page);
  globalThis.document = document;
  t.after(() => {
    delete globalThis.addEventListener;
    delete globalThis.document;
  });
  const w = world();
  const look = (hidden) => {
    document.hidden = hidden;
    document.dispatchEvent(new Event('visibilitychange'));
  };
  w.begin();
  look(true);
  w.slept += 20_000;
  look(false);
  assert.equal(w.sockets.length, 1);
  look(true);
  w.pass(200_000); // nobody looks: there is time
  assert.equal(w.sockets.length, 1);
  look(false);
  assert.equal(w.sockets.length, 2);
  w.open();
  w.close(4002);
  look(true);
  w.slept += 20_001;
  look(false);
  assert.deepEqual([w.sockets.length, w.client.status], [3, 'joined']);
  page.dispatchEvent(new Event('online'));
  assert.deepEqual([w.sockets.length, w.client.status], [4, 'connecting']);
  w.open();
  w.mark();
  w.close(1012);
  look(true);
  look(false); // at once, not after the delay
  assert.deepEqual([w.sockets.length, w.client.status], [5, 'connecting']);
  w.client.close();
  page.dispatchEvent(new Event('online'));
  assert.equal(w.sockets.length, 5);
});

test('the client tests its connection when the device has lost its network or has another one', (t) => {
  const [page, network] = [new EventTarget(), Object.assign(new EventTarget(), { type: 'wifi' })];
  const { navigator } = globalThis;
  const set = (value) => Object.defineProperty(globalThis, 'navigator', { value, configurable: true });
  set({ connection: network });
  globalThis.addEventListener = page.addEventListener.bind(page);
  t.after(() => {
    set(navigator);
    delete globalThis.addEventListener;
  });
  const w = world();
  w.begin();
  const tests = () => {
    const { length } = w.sockets;
    if (length > 1) {
      w.open();
      w.close(4002);
    }
    return length - 1;
  };
  network.dispatchEvent(new Event('change')); // of its speed
  assert.equal(tests(), 0);
  network.type = 'cellular';
  network.dispatchEvent(new Event('change'));
  assert.equal(tests(), 1);
  page.dispatchEvent(new Event('offline'));
  assert.deepEqual([tests(), w.client.status], [2, 'joined']);
});

// --- The end ---

/** What becomes of finish(), in `w.end`. */
function finish(w) {
  w.client.finish().then(() => { w.end = 'done'; }, ({ message, code }) => { w.end = [message, code]; });
}
const settled = () => new Promise(setImmediate);

test('X1.4: finish() sends everything, and waits for the answer to the close frame', async () => {
  const w = world();
  w.client.send('alice: one');
  finish(w); // connects
  w.open();
  assert.deepEqual([w.said(), w.sockets[0].closed], [[], undefined]);
  w.mark();
  assert.deepEqual([w.said(), w.sockets[0].closed], [['alice: one'], true]);
  w.client.send('alice: two'); // too late for this connection
  await settled();
  assert.equal(w.end, undefined);
  w.close(1000);
  w.open();
  w.mark();
  assert.deepEqual(w.said(), ['alice: two']);
  w.close(1000);
  await settled();
  assert.deepEqual([w.end, w.client.status, w.timers.size, w.sockets.length], ['done', 'idle', 0, 2]);
  finish(w);
  await settled();
  assert.deepEqual([w.end, w.sockets.length], ['done', 2]);
});

test('finish() sends again what a lost connection has lost', async () => {
  const w = world();
  w.begin('bob: hello');
  w.client.send('alice: one');
  finish(w);
  w.close(1006);
  w.again('bob: hello', 'bob: hi');
  assert.deepEqual(w.said(), ['alice: one']);
  w.close(1000);
  await settled();
  assert.equal(w.end, 'done');
});

test('finish() tells what has not arrived', async () => {
  let w = world();
  w.client.send('alice: one');
  finish(w);
  w.open();
  w.close(4001);
  await settled();
  assert.deepEqual([w.end, w.client.status], [['The key is missing or wrong.', 4001], 'refused']);

  w = world();
  w.begin('bob: hello');
  w.client.send('alice: one');
  finish(w);
  w.close(1012); // and the history is gone
  w.again();
  w.close(1000);
  await settled();
  assert.match(w.end[0], /may not have arrived, or were too large: 1\.$/);

  w = world();
  w.begin('bob: hello');
  w.client.send('alice: one');
  finish(w);
  for (const _ of [1, 2]) {
    w.pass(15_000); // no answer
    w.again('bob: hello', 'alice: one');
  }
  w.pass(15_000);
  await settled();
  assert.deepEqual([w.end[0], w.client.status], ['The server does not confirm the last messages.', 'closed']);

  w = world();
  w.client.send('alice: one');
  finish(w);
  w.client.close();
  await settled();
  assert.match(w.end[0], /before everything had arrived/);
});

test('after close() nothing more happens', () => {
  const w = world();
  w.begin('bob: hello');
  const { length } = w.statuses;
  w.client.close();
  w.get('bob: bye');
  w.pass(100_000);
  assert.deepEqual([w.log, w.statuses.length, w.sockets.length, w.timers.size], [[], length, 1, 0]);
});

test('a listener may close the client when the connection is lost', () => {
  for (const lose of [(w) => w.close(1006), (w) => w.client.connect()]) {
    const w = world();
    w.begin('bob: hello');
    w.client.send('alice: one');
    w.client.addEventListener('sending', () => w.client.close());
    lose(w);
    assert.deepEqual([w.client.status, w.timers.size, w.sockets.length], ['idle', 0, 1]);
  }
});

test('a listener may close the client', () => {
  for (const type of ['status', 'message', 'live']) {
    const w = world();
    w.client.addEventListener(type, ({ status }) => { if (type !== 'status' || status === 'joined') w.client.close(); });
    w.client.connect();
    w.open();
    w.get('bob: hello');
    w.mark();
    assert.deepEqual([w.client.status, w.timers.size, w.sockets.length], ['idle', 0, 1], type);
  }
});

// --- Entries ---

const [A, B] = ['4f1c09ab77e2', '9a0be2c41d70']; // two servers
const entry = (at, payload, more = {}) => `${JSON.stringify({ uid: 'bob', ts: 1766556000123456, at, ...more })}\n${payload}`;
const receipt = (at, accepted) => entry(at, '', { uid: 'alice', accepted });

/** A server with entries answers the header: the token, K, this replay and the mark. */
function answer(w, k, ...replay) {
  w.get(w.header().entries, `${JSON.stringify(typeof k === 'number' ? { accepted: k } : k)}\n`, ...replay);
  w.mark();
}

/** A client on a server with entries, which has this history. */
function withEntries(...history) {
  const w = world();
  w.client.connect();
  w.open();
  answer(w, 0, ...history);
  w.log.length = 0;
  return w;
}

/** The connection is lost, and the client has sent its next header. */
function lose(w, code = 1006) {
  w.close(code);
  w.redial();
}

test('E1.3, E1.4, E4.1: a message has its sender, time and id; unknown members are ignored', () => {
  const w = withEntries();
  const got = [];
  w.client.addEventListener('message', ({ data, uid, time, id }) => got.push({ data, uid, time, id }));
  w.get(entry(`${A}.1`, 'two\nlines', { colour: {} }), entry(`${A}.2`, '', { uid: 'Zoë' }));
  w.get(Uint8Array.from([...Buffer.from(entry(`${A}.3`, '', { uid: 'Zoë' })), 255, 10]).buffer);
  const time = Date.parse('2025-12-24T06:00:00.123Z');
  assert.deepEqual(got, [
    { data: 'two\nlines', uid: 'bob', time, id: `${A}.1` }, { data: '', uid: 'Zoë', time, id: `${A}.2` },
    { data: Uint8Array.of(255, 10), uid: 'Zoë', time, id: `${A}.3` },
  ]);
  assert.equal(got[2].data.buffer.byteLength, 2); // programs pass the buffer on
  assert.deepEqual([w.client.hasEntries, [...w.client.names]], [true, ['alice', 'bob', 'Zoë']]);
});

test("J3.8: a join is only that of the envelope's uid", () => {
  const w = withEntries();
  w.get(entry(`${A}.1`, joins('bob')), entry(`${A}.2`, joins('carol')));
  assert.deepEqual([w.log, w.client.names.has('carol')], [['+bob', joins('carol')], false]);
});

test('E4.1: duplicates are dropped by their id and by the last 1,000 values of `sent`, not by their payload', () => {
  const sent = (number) => ({ sent: `2382f52bdb718d10.${number}` });
  const w = withEntries(entry(`${A}.9`, 'ok', sent(2)));
  w.get(entry(`${A}.9`, 'same id'), entry(`${A}.8`, 'lower'), entry(`${B}.1`, 'sent twice', sent(2)));
  w.get(entry(`${A}.10`, 'ok'), entry(`${B}.2`, 'late', sent(1)));
  assert.deepEqual(w.log, ['ok', 'late']);
  for (let n = 3; n < 1002; n += 1) w.get(entry(`${B}.${n}`, '', sent(n)));
  w.log.length = 0;
  w.get(entry(`${A}.11`, 'remembered', sent(1)), entry(`${A}.12`, 'forgotten', sent(2)));
  assert.deepEqual(w.log, ['forgotten']);
});

test('E4.2, E4.5: the worked session of the specification', () => {
  const w = withEntries(entry(`${B}.57`, 'old'));
  const { entries: token, since } = w.header();
  const messages = ['one', 'two', 'three', 'four'].map((text) => w.client.send(text));
  w.get(receipt(`${A}.811`, 1), receipt(`${A}.812`, 2));
  assert.deepEqual([since, w.client.unsure, messages[1].time], [undefined, messages.slice(2), 1766556000123]);
  lose(w, 4005);
  w.client.send('five');
  assert.deepEqual([w.header().entries, w.header().since, w.header().sent], [token, `${A}.812 ${B}.57`, 2]);
  w.pass(7000);
  w.get(token);
  assert.deepEqual([w.said(), states(messages)], [[], ['sent', 'sent', 'checking', 'checking']]);
  w.get('{"accepted":3}\n');
  assert.deepEqual(w.said(), ['four', 'five']);
  w.get(entry(`${A}.813`, 'Hello!'), receipt(`${A}.814`, 3));
  w.mark();
  w.get(receipt(`${A}.816`, 4), receipt(`${A}.817`, 5));
  assert.deepEqual(w.accepted, [`one ${A}.811`, `two ${A}.812`, `three ${A}.814`, `four ${A}.816`, `five ${A}.817`]);
  assert.deepEqual([w.log, w.client.unsure, states(messages)], [['?Hello!'], [], ['sent', 'sent', 'sent', 'sent']]);
});

test('E4.2: no message is sent before K, however long the server is silent', () => {
  const w = world();
  w.client.send('one');
  w.client.connect();
  w.open();
  w.pass(7999);
  assert.deepEqual([w.client.status, w.said()], ['joined', []]);
  lose(w);
  w.client.send('two');
  w.get(w.header().entries);
  w.pass(7999);
  assert.deepEqual(w.said(), []);
  w.get('{"accepted":0}\n');
  assert.deepEqual(w.said(), ['one', 'two']);
});

test('E4.2: on a server without entries, messages wait for its first frame, or for 8 s', () => {
  for (const go of [(w) => w.get('bob: hello'), (w) => w.mark(), (w) => w.pass(6000)]) {
    const w = world();
    w.client.send('one');
    w.client.connect();
    w.open();
    w.pass(2000);
    assert.deepEqual(w.said(), []);
    go(w);
    assert.deepEqual(w.said(), ['one']);
  }
});

test('only a receipt shows that a message has arrived, whatever else is received', () => {
  const w = withEntries();
  const message = w.client.send('one');
  w.pass(6000);
  w.get(entry(`${A}.1`, 'hello'));
  w.client.check();
  w.pass(2000);
  assert.deepEqual([message.state, w.client.unsure], ['checking', [message]]);
});

test('E2.2, E3.5: the history has evicted an own message, and perhaps others', () => {
  const w = world();
  w.client.connect();
  w.open();
  w.get(w.header().entries, '{"accepted":0}\n');
  lose(w);
  answer(w, { accepted: 0, gap: true }); // no gap before the first history
  w.client.send('one');
  lose(w);
  assert.equal(w.header().since, '');
  answer(w, { accepted: 1, gap: true }, entry(`${A}.500`, 'new'));
  assert.deepEqual([w.log, w.accepted, w.said()], [['gap', '?new'], ['one undefined'], []]);
});

test('E2.2: the user learns of a gap before the replay, which may be interrupted after a receipt', () => {
  const w = withEntries(entry(`${A}.1`, 'old'));
  w.client.send('one');
  lose(w);
  w.get(w.header().entries, '{"accepted":1,"gap":true}\n', receipt(`${A}.500`, 1));
  lose(w);
  answer(w, 1, entry(`${A}.501`, 'new'));
  assert.deepEqual([w.header().since, w.log], [`${A}.500`, ['gap', '?new']]);
});

test('what a crashed server has lost is sent again, and is not reported again', () => {
  const w = withEntries();
  const messages = ['stored', 'kept', 'lost', 'unconfirmed'].map((text) => w.client.send(text));
  w.get(receipt(`${A}.1`, 1));
  w.pass(9000);
  w.get(receipt(`${A}.2`, 2));
  w.pass(1000);
  w.get(receipt(`${A}.3`, 3));
  const changed = new Set();
  w.client.addEventListener('sending', ({ message }) => changed.add(message.data));
  w.pass(30_000); // the server was not heard in this time, so it may have stored nothing
  w.client.connect();
  w.open();
  assert.deepEqual([w.header().sent, w.client.unsure], [1, [messages[3]]]);
  answer(w, 2);
  assert.deepEqual([w.said(), w.client.unsent, w.client.unsure], [['lost', 'unconfirmed'], [], [messages[3]]]);
  lose(w); // it crashes again, and loses what it has just confirmed by K
  answer(w, 1);
  assert.deepEqual(w.said(), ['kept', 'lost', 'unconfirmed']);
  w.get(receipt(`${B}.1`, 2), receipt(`${B}.2`, 3), receipt(`${B}.3`, 4));
  assert.deepEqual(w.accepted, [`stored ${A}.1`, `kept ${A}.2`, `lost ${A}.3`, `unconfirmed ${B}.3`]);
  assert.deepEqual([[...changed], messages[2].id, w.client.unsure], [['unconfirmed'], `${B}.2`, []]);
});

test('accepted messages are kept up to 16 MiB, and not beyond a close frame or a server without entries', () => {
  const sentAfter = (code, ...frames) => {
    const w = withEntries();
    for (const frame of frames) w.client.send(frame);
    w.get(receipt(`${A}.1`, frames.length));
    lose(w, code);
    return w;
  };
  const large = new Uint8Array(6 * 2 ** 20);
  assert.equal(sentAfter(1006, large, large, large).header().sent, 1);
  assert.equal(sentAfter(1012, 'one', 'two').header().sent, 2);
  const w = sentAfter(1006, 'one');
  w.mark();
  assert.deepEqual([w.said(), w.client.unsure, w.accepted.length], [[], [], 1]);
});

test('finish() sends again what a server has lost that crashed before it answered the close frame', async () => {
  const w = withEntries();
  w.client.send('one');
  w.get(receipt(`${A}.1`, 1));
  finish(w);
  lose(w);
  answer(w, 0);
  assert.deepEqual([w.said(), w.sockets[1].closed], [['one'], undefined]);
  w.get(receipt(`${B}.1`, 1));
  w.sockets[1].onclose({ code: 1000, reason: '', wasClean: true });
  await settled();
  assert.deepEqual([w.end, w.accepted], ['done', [`one ${A}.1`]]);
});

test('the progress of a message counts what the WebSocket has not sent yet', () => {
  const w = withEntries();
  const messages = [100, 50, 10].map((size) => w.client.send(new Uint8Array(size)));
  const progress = () => messages.map((message) => w.client.progressOf(message));
  w.sockets[0].bufferedAmount = 40;
  assert.deepEqual(progress(), [100, 20, 0]);
  w.get(receipt(`${A}.1`, 1));
  w.close(1006);
  assert.deepEqual(progress(), [100, 0, 0]);
});

test('E4.3: a receipt from another server that is ahead skips no message', () => {
  const w = withEntries();
  w.client.send('one');
  w.get(receipt(`${B}.7`, 2));
  const two = w.client.send('two');
  w.get(receipt(`${A}.1`, 1));
  assert.deepEqual([w.said(), two.accepted], [['one', 'two'], false]);
  w.get(receipt(`${A}.2`, 2));
  assert.deepEqual(w.accepted, ['one undefined', `two ${A}.2`]);
});

test('E4.2: a message that is too large, or of a refused session, uses no number', () => {
  const w = withEntries();
  const messages = ['one', 'x'.repeat(5000), 'two'].map((text) => w.client.send(text));
  lose(w, 1009);
  answer(w, 1, receipt(`${A}.1`, 1));
  w.get(receipt(`${A}.2`, 2));
  assert.deepEqual([w.said(), states(messages), w.accepted], [['two'], ['sent', 'large', 'sent'], [`one ${A}.1`, `two ${A}.2`]]);

  const refused = world();
  refused.client.send('one');
  refused.client.connect();
  refused.open();
  refused.pass(1000);
  refused.close(4003);
  refused.redial();
  answer(refused, 0);
  refused.get(receipt(`${A}.1`, 1));
  assert.deepEqual([refused.said(), refused.client.unsure], [['one'], []]);
});

test('E4.4: to a server without entries and back, each message is given and sent once', () => {
  const w = withEntries(entry(`${A}.1`, 'hello'));
  const tokens = [w.header().entries];
  const messages = ['arrived', 'lost'].map((text) => w.client.send(text));
  w.close(1006);
  w.again('hello', 'arrived', 'plain');
  assert.deepEqual([w.log, w.said(), w.client.hasEntries], [['?plain'], ['lost'], false]);
  const history = ['hello', 'arrived', 'plain', 'lost', 'hello'].map((text, at) => entry(`${A}.${at + 1}`, text));
  lose(w);
  w.get(w.header().entries, '{"accepted":0}\n', ...history); // the comparison is interrupted before the mark
  lose(w);
  assert.deepEqual([w.header().since, w.header().sent, tokens.includes(w.header().entries)], [undefined, 0, false]);
  answer(w, 0, ...history);
  assert.deepEqual([w.log, w.said(), states(messages)], [['?plain', '?hello'], [], ['sent', 'sent']]);
  lose(w);
  assert.equal(w.header().since, `${A}.5`);
  answer(w, 0, entry(`${A}.6`, 'plain')); // no more comparing
  assert.equal(w.log.at(-1), '?plain');
});

test('E4.4: each client has a token of its own, and a new one when the user decides what is sent again', () => {
  const w = withEntries();
  const { entries: token } = w.header();
  assert.notEqual(withEntries().header().entries, token);
  const message = w.client.send('one');
  w.close(1002);
  assert.deepEqual([w.client.status, message.state], ['closed', 'doubt']);
  w.client.resend(message);
  w.client.connect();
  w.open();
  assert.notEqual(w.header().entries, token);
  answer(w, 0);
  assert.deepEqual(w.said(), ['one']);
});

test('E4.5, H2.1: a full header leaves out the servers that were silent for the longest time, and then entries', () => {
  const ids = Array.from({ length: 400 }, (_, n) => `${String(n).padStart(12, '0')}.1`);
  const w = withEntries(...ids.map((id) => entry(id, '')), entry('000000000000.2', ''));
  lose(w);
  const [since, { length }] = [w.header().since.split(' '), w.sockets[1].sent[0]];
  assert.ok(length <= 4096 && length + ` ${ids[0]}`.length > 4096, `${length}`);
  assert.deepEqual(since, ['000000000000.2', ...ids.reverse().slice(0, since.length - 1)]);
  const long = world({ name: 'x'.repeat(4020) });
  long.begin();
  assert.deepEqual(Object.keys(long.header()), ['uid', 'channel', 'live']);
});

test('H2.1: the header has `push` if there is room, and `since` makes way for it', () => {
  const w = withEntries(...Array.from({ length: 400 }, (_, n) => entry(`${String(n).padStart(12, '0')}.1`, '')));
  for (const [length, fits] of [[3000, true], [4000, false]]) {
    w.client.push = { endpoint: 'e'.repeat(length), for: 'none' };
    lose(w);
    assert.deepEqual([w.client.fitsPush, w.header().push], [fits, fits ? w.client.push : undefined]);
    assert.ok(w.sockets.at(-1).sent[0].length <= 4096 && w.header().since !== '');
  }
});

test("E1.2: with the package 'ws', the client asks only a server that has entries", () => {
  for (const field of ['1', undefined]) {
    const w = world();
    w.client.connect();
    w.sockets[0].upgraded({ headers: { 'mles-live': '1', 'mles-entries': field } });
    w.open();
    assert.equal('entries' in w.header(), field === '1');
  }
});

test('after 8 s of silence the client continues without entries, and a later token is not taken for a message', () => {
  const w = world();
  w.client.connect();
  w.open();
  w.pass(8000);
  assert.deepEqual(w.lives, [0]);
  w.get(w.header().entries, '{"accepted":0}\n');
  w.redial();
  w.pass(20_000); // now it waits longer
  answer(w, 0, entry(`${A}.1`, 'hello'));
  assert.deepEqual(w.log, ['?hello']);
});

test('after a malformed envelope the client connects without entries, and loses nothing', () => {
  const id = `${A}.2`;
  for (const frame of [
    '', 'two', '\ntwo', 'null\n', '7\n', '{\n', '{"accepted":1}\n', Uint8Array.of(255, 10).buffer, Uint8Array.of(123, 125).buffer,
    entry('x.2', ''), entry([id], ''), entry(`${A}.9999999999999999`, ''), entry(id, '', { uid: 7 }), entry(id, '', { ts: 1e30 }),
    entry(id, '', { accepted: '1' }),
  ]) {
    const w = withEntries(entry(`${A}.1`, 'one'));
    w.client.send('mine');
    w.get(frame);
    assert.match(w.detail.text, /malformed/, `${frame}`);
    w.again('one', 'two');
    assert.deepEqual([w.header().entries, w.log, w.said()], [undefined, ['?two'], ['mine']]);
  }
});

test('a K that is impossible or does not come is a malformed envelope', () => {
  for (const frame of ['{"accepted":0}\n', '{"accepted":3}\n', '{"accepted":1.5}\n', receipt(`${A}.2`, 2), 'hello', null]) {
    const w = withEntries();
    w.client.send('one');
    w.client.send('two');
    w.get(receipt(`${A}.1`, 1));
    lose(w, 1012);
    w.get(w.header().entries);
    if (frame === null) w.pass(60_000);
    else w.get(frame);
    assert.match(w.detail.text, /malformed/, frame);
  }
});

test('E3.1, X1.4: finish() waits for the receipts, and without them for the answer to the close frame', async () => {
  for (const [go, id] of [[(w) => w.get(receipt(`${A}.1`, 1)), `${A}.1`], [(w) => w.pass(15_000), undefined]]) {
    const w = withEntries();
    w.client.send('one');
    lose(w);
    finish(w);
    answer(w, 0);
    assert.deepEqual([w.said(), w.sockets[1].closed], [['one'], undefined]);
    go(w);
    assert.equal(w.sockets[1].closed, true);
    w.sockets[1].onclose({ code: 1000, reason: '', wasClean: true });
    await settled();
    assert.deepEqual([w.end, w.accepted, w.timers.size], ['done', [`one ${id}`], 0]);
  }
});

test('P9, P10, E4.1, E4.2, E4.5: through random losses of the connection, each message arrives once and in order', () => {
  for (let seed = 1; seed <= 100; seed += 1) {
    let state = seed;
    const below = (n) => Math.floor(((state = (Math.imul(state, 1664525) + 1013904223) >>> 0) / 2 ** 32) * n);
    const word = () => ['yes', 'no', ''][below(3)]; // so few that payloads tell nothing
    const [w, history, mine, given] = [world(), [], [], []];
    w.client.addEventListener('message', ({ id, data }) => given.push([id, data]));
    let [server, taken, outbox] = [A, 0, null]; // frames that the server has read of this connection; null before the header
    const own = () => history.filter(({ accepted }) => accepted);
    const frameOf = ({ id, text, accepted }) => (accepted ? receipt(id, accepted) : entry(id, text));
    const accept = (text, accepted) => {
      history.push({ id: `${server}.${history.length + 1}`, text, accepted });
      outbox?.push(frameOf(history.at(-1)));
    };
    const read = () => {
      const frame = w.sockets.at(-1).sent[taken];
      if (frame === undefined) return;
      taken += 1;
      if (outbox !== null) return frame.length > 100 ? cut(1009) : accept(frame, own().length + 1);
      const { entries, since = '', live } = JSON.parse(frame);
      const highest = new Map(below(4) === 0 ? [] : since.split(' ').map((id) => id.split('.'))); // a server may ignore it
      const replay = history.filter(({ id }) => Number(id.slice(13)) > Number(highest.get(id.slice(0, 12)) ?? 0));
      outbox = [entries, `{"accepted":${own().length}}\n`, ...replay.map(frameOf), live];
    };
    const write = () => outbox?.length > 0 && w.get(outbox.shift());
    const cut = (code) => {
      [server, taken, outbox] = [[A, B][below(2)], 0, null];
      lose(w, code);
    };
    const steps = [
      read, read, read, write, write, write, write, () => accept(word()), () => below(2) === 0 && cut(1006),
      () => mine.push(w.client.send(below(10) === 0 ? 'x'.repeat(101 + below(9)) : word())),
    ];
    w.client.connect();
    w.open();
    for (let n = 0; n < 200; n += 1) steps[below(steps.length)]();
    for (let n = 0; n < 1000; n += 1) [read, write][n % 2]();
    const pairs = (entries) => entries.map(({ id, text, data }) => [id, text ?? data]);
    assert.deepEqual(given, pairs(history.filter(({ accepted }) => !accepted)), `seed ${seed}`);
    assert.deepEqual(pairs(mine.filter(({ size }) => size <= 100)), pairs(own()), `seed ${seed}`);
    assert.deepEqual([w.client.unsent, w.client.unsure], [[], []], `seed ${seed}`);
  }
});

// --- Keys and invitations ---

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
