// SPDX-License-Identifier: MPL-2.0
//
// Connections that are dead, though no browser says so.
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer } from 'node:http';
import test from 'node:test';

import { A, answer, entry, settled, states, world } from './testing.js';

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
  w.client.abort();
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

test("with 'ws', a message that arrives slowly keeps its connection, and the server hears from the client", (t) => {
  const [w, stream] = [world(), { bytesRead: 0 }];
  w.client.connect();
  const [socket] = w.sockets;
  socket.ping = t.mock.fn();
  socket.upgraded({ headers: { 'mles-live': '1', 'mles-entries': '1' }, socket: stream });
  w.open();
  answer(w, 0);
  w.client.send('its receipt waits behind the message');
  for (let look = 0; look < 14; look += 1) {
    stream.bytesRead += 1_250_000;
    w.pass(10_000);
  }
  assert.deepEqual([w.sockets.length, socket.ping.mock.callCount()], [1, 2]);
  w.pass(60_000);
  assert.equal(w.sockets.length, 2);
});

test("with 'ws', a replay that receives no bytes is tested after a minute each time", () => {
  const w = world();
  w.client.connect();
  for (const count of [2, 3, 4]) {
    w.sockets.at(-1).upgraded({ headers: { 'mles-live': '1', 'mles-entries': '1' }, socket: { bytesRead: 0 } });
    w.open();
    w.pass(5000);
    w.get(w.header().entries, '{"accepted":0}\n');
    w.pass(69_999);
    assert.equal(w.sockets.length, count);
  }
});

test('each probe that interrupts a replay doubles the time for the next replay, which stays history', () => {
  const w = world();
  const beginReplay = () => {
    w.open();
    w.pass(5000);
    w.get(w.header().entries, '{"accepted":0}\n');
  };
  const expectProbeAfter = (ms) => {
    const { length } = w.sockets;
    w.pass(ms - 1);
    assert.equal(w.sockets.length, length);
    w.pass(10_000);
    assert.equal(w.sockets.length, length + 1);
  };
  w.client.connect();
  for (const ms of [60_000, 120_000]) {
    beginReplay();
    expectProbeAfter(ms);
  }
  beginReplay();
  w.pass(230_000);
  w.get(entry(`${A}.1`, 'large'));
  w.mark();
  assert.deepEqual(w.log, ['<large']);
  expectProbeAfter(60_000);
});
