// SPDX-License-Identifier: MPL-2.0
//
// finish() and close().
import assert from 'node:assert/strict';
import test from 'node:test';

import { finish, lose, settled, withEntries, world } from './testing.js';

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

test('only a message that waits can be cancelled, and finish() does not wait for it', async () => {
  const w = world();
  const [one, two] = ['one', 'two'].map((text) => w.client.send(text));
  assert.deepEqual([w.client.cancel(one), w.client.cancel(one)], [true, false]);
  w.begin();
  assert.deepEqual([w.said(), w.client.cancel(two)], [['two'], false]);

  const offline = world();
  const message = offline.client.send('one');
  finish(offline);
  offline.client.cancel(message);
  await settled();
  assert.equal(offline.end, 'done');
});

test('M4.6: finish() keeps a connection that is alive until the server has read a large message', () => {
  const w = withEntries();
  const refuseProbeAfter = (ms) => {
    if (w.sockets.length === 1 || w.sockets.at(-1).sent.length > 0) w.redial();
    else w.open();
    w.pass(ms);
    w.close(4002);
  };
  w.client.send(new Uint8Array(100_000));
  finish(w);
  for (let count = 0; count < 10; count += 1) {
    refuseProbeAfter(5_000); // J1.4: alive, but without a pong
    assert.equal(w.sockets[0].closed, undefined);
  }
  refuseProbeAfter(10);
  w.pass(15_000);
  assert.equal(w.sockets[0].closed, true);
});
