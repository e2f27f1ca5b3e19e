// SPDX-License-Identifier: MPL-2.0
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import test from 'node:test';

import { feed } from './feed.js';
import { siphash24 } from './mles.js';

const cursorOf = (number) => `${number}`.padStart(12, '0');
const line = (envelope, payload = '') => `${JSON.stringify(envelope)}\n${payload}`;
const entry = (number, payload, more = {}) => {
  const fields = { uid: 'pump', ts: 1798081200000999, at: `4f1c09ab77e2.${number}` };
  return line({ ...fields, channel: 'house.pump', cursor: cursorOf(number), ...more }, payload);
};

/** A feed whose clock and server the test controls. */
function world({ link = 'wss://example.org', channels = ['house.*'], ...options } = {}) {
  let now = 0;
  const [timers, sockets, log, statuses] = [new Set(), [], [], []];
  const after = (ms, run) => {
    const timer = { at: now + ms, run };
    timers.add(timer);
    return () => timers.delete(timer);
  };
  class WebSocket {
    constructor() {
      sockets.push(this);
    }
    on = (_, upgraded) => (this.upgraded = upgraded);
    send = (frame) => (this.header = JSON.parse(frame));
    close = () => (this.isClosed = true);
    get = (...frames) => frames.forEach((data) => this.onmessage?.({ data }));
  }
  const clock = { now: () => now, after, random: () => 1 };
  const opened = feed(link, channels, { last: 1, WebSocket, clock, ...options });
  opened.addEventListener('message', ({ data, when }) => log.push(`${when} ${data}`));
  for (const type of ['gap', 'live']) opened.addEventListener(type, () => log.push(type));
  opened.addEventListener('status', (event) => statuses.push(event));
  const socket = () => sockets.at(-1);
  const w = {
    ...{ feed: opened, timers, sockets, log, statuses, socket },
    /** Runs the next timer, and returns how long that took. */
    wait() {
      const [timer] = timers;
      const ms = timer.at - now;
      timers.delete(timer);
      now = timer.at;
      timer.run();
      return ms;
    },
    open() {
      socket().onopen();
      return socket().header;
    },
    confirm: (newest, more) =>
      socket().get(w.open().entries, line({ feed: true, cursor: cursorOf(newest), ...more })),
    mark: () => socket().get(socket().header.live),
    close: (code, reason = '') => socket().onclose({ code, reason }),
  };
  return w;
}

test('the header has the list, and an auth with a zero byte after the uid (Z1.1, Z1.2)', () => {
  const link = 'https://example.org/mles/#key=secret&name=dash';
  const { uid, channel, auth, watch, cursor, ...rest } = world({
    link,
    name: 'other',
    channels: ['house.*', '5%,*x'],
  }).open();
  const list = 'house.*,5%25%2C%2Ax';
  assert.deepEqual([uid, channel, watch, cursor, rest.feed], ['dash', list, 1, undefined, true]);
  assert.equal(BigInt(`0x${auth}`), siphash24(Buffer.from(`dash\0${list}secret`)));
  assert.equal(world({ channels: 'a%2A,b*' }).open().channel, 'a%2A,b*');
});

test('invalid arguments throw', () => {
  for (const options of [
    { channels: [] },
    { channels: 'a,,b' },
    { channels: Array.from({ length: 65 }, (_, at) => `c${at}`) },
    { channels: ['x'.repeat(3950)] },
    { last: -1 },
    { cursor: 'short' },
    { link: `https://example.org/#secret=${'A'.repeat(43)}` },
  ]) {
    assert.throws(() => world(options), TypeError, JSON.stringify(options));
  }
});

test('a message has its channel, sender and time, and binary data stays binary (Z2.2)', () => {
  const w = world();
  const events = [];
  w.feed.addEventListener('message', (event) => events.push(event));
  w.confirm(1);
  w.socket().get(Uint8Array.from([...Buffer.from(entry(1, '')), 255, 10]).buffer);
  const [{ channel, uid, id, time, data }] = events;
  assert.deepEqual(
    [channel, uid, id, time, data],
    ['house.pump', 'pump', '4f1c09ab77e2.1', 1798081200000, Uint8Array.of(255, 10)],
  );
});

test('a feed resumes at the last message, or at the confirmation after the mark (Z3.3)', () => {
  const w = world();
  const reconnect = (newest) => {
    w.close(1006);
    w.wait();
    w.confirm(newest);
    return [w.socket().header.cursor, w.socket().header.watch];
  };
  w.confirm(9);
  assert.deepEqual(reconnect(9), [undefined, 1]);
  w.socket().get(entry(3, 'a'));
  assert.deepEqual(reconnect(9), [cursorOf(3), 10_000]);
  w.mark();
  assert.deepEqual(reconnect(10), [cursorOf(9), 10_000]);
  w.socket().get(entry(10, 'b'));
  w.mark();
  w.socket().get(entry(11, 'c'));
  assert.deepEqual(reconnect(11), [cursorOf(11), 10_000]);
  assert.deepEqual(w.log, ['history a', 'live', 'missed b', 'live', 'live c']);
});

const vectors = new URL('../spec/vectors/feeds.json', import.meta.url);

for (const { id, input, expect } of JSON.parse(readFileSync(vectors, 'utf8'))) {
  test(id, () => {
    const w = world();
    const [messages, cursors] = [[], []];
    w.feed.addEventListener('message', ({ data }) => messages.push(data));
    for (const frames of input.sessions) {
      if (cursors.length > 0) {
        w.close(1006);
        w.wait();
      }
      const { entries: token, live: mark, cursor } = w.open();
      assert.equal(cursor, cursors.at(-1) ?? undefined);
      w.socket().get(...frames.map((frame) => ({ token, mark })[frame] ?? frame));
      cursors.push(w.feed.cursor ?? null);
    }
    assert.deepEqual({ messages, cursors }, expect);
  });
}

test('a stored cursor overrides last', () => {
  const w = world({ cursor: cursorOf(7) });
  w.confirm(8);
  w.socket().get(entry(8, 'a'));
  const { cursor, watch } = w.socket().header;
  assert.deepEqual([cursor, watch, w.log], [cursorOf(7), 10_000, ['missed a']]);
});

test('a repeated message is dropped, unless its channel differs (Z3.3, E4.1)', () => {
  const w = world();
  const sent = '0123456789abcdef.1';
  w.confirm(1);
  w.socket().get(entry(1, 'a'), entry(1, 'again'), entry(1, 'b', { channel: 'house.hall' }));
  w.socket().get(entry(2, 'c', { sent }), entry(3, 'resent', { sent }));
  assert.deepEqual(w.log, ['history a', 'history b', 'history c']);
  assert.equal(w.feed.cursor, cursorOf(3));
});

test('gaps and deletions are reported (Z2.4, Z3.2)', () => {
  const w = world();
  w.feed.addEventListener('deleted', ({ channel, includes }) =>
    w.log.push([channel, [1, 2, 3, 4].filter((it) => includes(`4f1c09ab77e2.${it}`))]),
  );
  w.confirm(1, { gap: true });
  w.mark();
  const deleted = [
    { server: '4f1c09ab77e2', low: 2, high: 3 },
    { server: '9a0be2c41d70', low: 4, high: 4 },
  ];
  w.socket().get(line({ channel: 'house.pump', deleted }), line({ gap: true }));
  assert.deepEqual(w.log, ['gap', 'live', ['house.pump', [2, 3]], 'gap']);
});

test('without the confirmation, the feed fails and names an old server (Z3.3)', () => {
  for (const answer of [
    ({ entries }) => [entries, line({ accepted: 0 }), entry(1, 'a')],
    () => ['bob: hello'],
    ({ live }) => [live],
  ]) {
    const w = world();
    w.socket().get(...answer(w.open()));
    assert.deepEqual([w.feed.status, w.log, w.timers.size], ['closed', [], 0]);
    assert.match(w.statuses.at(-1).text, /too old/);
  }
});

test('a refusal is never retried, and names an old server only before a confirmation', () => {
  for (const [code, isConfirmed, namesOld] of [
    [4000, false, false],
    [4001, false, true],
    [4001, true, false],
  ]) {
    const w = world({ key: 'secret' });
    if (isConfirmed) w.confirm(1);
    else w.open();
    w.close(code);
    const { status, text } = w.statuses.at(-1);
    assert.deepEqual([status, w.timers.size, /too old/.test(text)], ['refused', 0, namesOld]);
  }
});

test('the delay doubles up to 30 s, and starts again after a connection has lasted', () => {
  const w = world();
  const fail = () => {
    w.close(1006);
    return w.wait();
  };
  assert.deepEqual(
    Array.from({ length: 7 }, fail),
    [1000, 2000, 4000, 8000, 16_000, 30_000, 30_000],
  );
  w.confirm(1);
  w.wait();
  assert.equal(fail(), 1000);
  const once = world({ retryFirst: false });
  once.close(1006);
  assert.deepEqual([once.feed.status, once.timers.size], ['closed', 0]);
});

test('a silent connection is replaced without a change of status, and nothing is lost', () => {
  const w = world();
  w.confirm(1);
  w.mark();
  assert.equal(w.wait(), 60_000);
  const [old] = w.sockets;
  old.get(entry(2, 'a'));
  w.confirm(3);
  w.socket().get(entry(2, 'a'), entry(3, 'b'));
  w.mark();
  assert.deepEqual(w.log, ['live', 'live a', 'missed b']);
  assert.deepEqual([old.isClosed, w.statuses.map(({ status }) => status)], [true, ['joined']]);
});

test('a dead connection is noticed within 80 s', () => {
  const w = world();
  w.confirm(1);
  w.mark();
  assert.equal(w.wait() + w.wait(), 80_000);
  assert.deepEqual([w.feed.status, w.feed.live], ['waiting', false]);
  assert.ok(w.sockets.every(({ isClosed }) => isClosed));
});

test('no event and no timer follows close(), even from within a listener', () => {
  const w = world();
  w.feed.addEventListener('status', () => w.feed.close());
  w.confirm(1, { gap: true });
  w.socket().get(entry(1, 'a'));
  assert.deepEqual([w.feed.status, w.log, w.timers.size], ['idle', [], 0]);
});

test("with 'ws', a message that arrives slowly keeps its connection", (t) => {
  const [w, stream, ping] = [world(), { bytesRead: 0 }, t.mock.fn()];
  w.socket().ping = ping;
  w.socket().upgraded({ headers: { 'mles-live': '1' }, socket: stream });
  w.confirm(1);
  stream.bytesRead += 7_500_000;
  w.wait();
  assert.deepEqual([w.sockets.length, ping.mock.callCount()], [1, 1]);
  w.wait();
  assert.equal(w.sockets.length, 2);
});

test('each replay that falls silent doubles the time for the next replay', () => {
  const w = world();
  for (const ms of [60_000, 120_000, 240_000]) {
    w.confirm(1);
    assert.equal(w.wait(), ms);
  }
  w.confirm(1);
  w.mark();
  assert.equal(w.wait(), 60_000);
});

test('A12.1: a feed without a name changes to the name of its key, once', async () => {
  const w = world({ key: 'k' });
  w.open();
  w.close(4001, 'this key may not list channels');
  assert.equal(w.open().query, '');
  w.socket().get('{"rules":[],"name":"Bob"}');
  await new Promise(setImmediate);
  assert.equal(w.open().uid, 'Bob');
  w.close(4001, 'this key may not list channels');
  assert.equal(w.feed.status, 'refused');
});
