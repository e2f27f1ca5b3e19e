// SPDX-License-Identifier: MPL-2.0
import assert from 'node:assert/strict';
import { EventEmitter } from 'node:events';
import test from 'node:test';

import { Client, messagesUrl } from './mles.js';
import { A, B, answer, entry, lose, receipt, withEntries, world } from './testing.js';

const TS = 1766556000123456;

function record(w, type) {
  const events = [];
  w.client.addEventListener(type, (event) => events.push(event));
  return events;
}

test('every header limits the replay, and a large message arrives as a stub (V1.1, V1.3)', () => {
  const w = world({ replayLimit: 50, stubs: 100 });
  const stubs = record(w, 'stub');
  w.client.connect();
  w.open();
  assert.deepEqual([w.header().last, w.header().stubs], [50, 100]);
  const replay = [entry(`${A}.1`, '', { size: 400, kind: 'binary' }), entry(`${A}.2`, '')];
  answer(w, { accepted: 0, start: 5, keep: '1y' }, ...replay);
  const [{ size, kind, expired, envelope }] = stubs;
  assert.deepEqual(
    [size, kind, expired, envelope],
    [400, 'binary', false, { id: `${A}.1`, ts: TS }],
  );
  assert.deepEqual(w.log, ['<']);
  lose(w);
  const { last, start, since } = w.header();
  assert.deepEqual([last, start, since], [50, 5, `${A}.2`]);
});

test('stubs need a limit, because the server would otherwise choose one silently', () => {
  const options = { name: 'a', channel: 'c', WebSocket: class {} };
  assert.throws(() => new Client('wss://a.org', { ...options, stubs: 1 }), /replayLimit/);
  assert.throws(() => new Client('wss://a.org', { ...options, replayLimit: -1 }), /whole number/);
});

test('a message that a crashed server accepts again reports its new id', () => {
  const w = withEntries();
  const [accepted, again] = [record(w, 'accepted'), record(w, 'reaccepted')];
  w.client.send('one');
  w.get(receipt(`${A}.1`, 1));
  lose(w);
  answer(w, 0);
  w.get(receipt(`${B}.1`, 1));
  const ids = (events) => events.map(({ envelope }) => envelope.id);
  assert.deepEqual([ids(accepted), ids(again)], [[`${A}.1`], [`${B}.1`]]);
});

test('the HTTP address of a channel', () => {
  assert.equal(messagesUrl('wss://a.org/chat/', 'a/b'), 'https://a.org/chat/mles/a%2Fb/messages');
  assert.equal(messagesUrl('wss://a.org', '..'), null);
});

test('a message that is leaving is neither probed nor given up, until it stalls', () => {
  const w = withEntries();
  const [socket] = w.sockets;
  socket.bufferedAmount = w.client.send(new Uint8Array(200_000)).size;
  w.client.finish().catch(() => {});
  for (let count = 0; count < 60; count += 1) {
    socket.bufferedAmount -= 2000;
    w.pass(5000);
  }
  assert.deepEqual([w.sockets.length, socket.closed], [1, undefined]);
  w.pass(20_000);
  w.open(); // the server accepts the probe, so the connection is dead
  answer(w, 0);
  assert.equal(socket.closed, true);
});

test("a subclass of 'ws' keeps its options, and takes the largest message unless it has a limit", () => {
  const limitWith = (ownOptions) => {
    let socket;
    class WebSocket extends EventEmitter {
      constructor(url, protocol, options = ownOptions) {
        super();
        socket = Object.assign(this, { options });
      }
      terminate() {}
    }
    world({ WebSocket }).client.connect();
    assert.equal(socket.options, ownOptions);
    socket._receiver = { _maxPayload: ownOptions.maxPayload ?? 100 * 2 ** 20 };
    socket.emit('open');
    return socket._receiver._maxPayload;
  };
  assert.equal(limitWith({ maxPayload: 1000 }), 1000);
  assert.ok(limitWith({ ca: 'own' }) > 2 ** 30);
});
