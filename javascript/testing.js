// SPDX-License-Identifier: MPL-2.0
//
// For the tests of mles.js: a client whose clock and server are controlled by the test.

import { Client } from './mles.js';

/** A Client with what it tells in `log`, and the sockets that it opened. */
export function world({ url = 'wss://example.org', ...options } = {}) {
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
    atExit: (check) => {
      w.atExit = check;
      return () => { w.atExit = () => null; };
    },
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
export const joins = (uid) => `{"uid":"${uid}","channel":"c"}`;
export const states = (messages) => messages.map(({ state }) => state);

/** What becomes of finish(), in `w.end`. */
export function finish(w) {
  w.client.finish().then(() => { w.end = 'done'; }, ({ message, code }) => { w.end = [message, code]; });
}
export const settled = () => new Promise(setImmediate);

export const [A, B] = ['4f1c09ab77e2', '9a0be2c41d70']; // two servers
export const entry = (at, payload, more = {}) => `${JSON.stringify({ uid: 'bob', ts: 1766556000123456, at, ...more })}\n${payload}`;
export const receipt = (at, accepted) => entry(at, '', { uid: 'alice', accepted });

/** A server with entries answers the header: the token, K, this replay and the mark. */
export function answer(w, k, ...replay) {
  w.get(w.header().entries, `${JSON.stringify(typeof k === 'number' ? { accepted: k } : k)}\n`, ...replay);
  w.mark();
}

/** A client on a server with entries, which has this history. */
export function withEntries(...history) {
  const w = world();
  w.client.connect();
  w.open();
  answer(w, 0, ...history);
  w.log.length = 0;
  return w;
}

/** The connection is lost, and the client has sent its next header. */
export function lose(w, code = 1006) {
  w.close(code);
  w.redial();
}
