// SPDX-License-Identifier: MPL-2.0
//
// finish(), close() and abort().
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import test from 'node:test';

import { A, answer, entry, finish, lose, receipt, settled, withEntries, world } from './testing.js';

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
  assert.match(w.end[0], /may not have arrived, were too large, or were refused: 1\.$/);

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
  w.client.abort();
  await settled();
  assert.match(w.end[0], /before everything had arrived/);
});

test('after abort() nothing more happens', () => {
  const w = world();
  w.begin('bob: hello');
  const { length } = w.statuses;
  w.client.abort();
  w.get('bob: bye');
  w.pass(100_000);
  assert.deepEqual([w.log, w.statuses.length, w.sockets.length, w.timers.size], [[], length, 1, 0]);
});

test('a listener may close the client when the connection is lost', () => {
  for (const lose of [(w) => w.close(1006), (w) => w.client.connect()]) {
    const w = world();
    w.begin('bob: hello');
    w.client.send('alice: one');
    w.client.addEventListener('sending', () => w.client.abort());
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

test('close() first sends what waits, and delivers nothing more', async () => {
  const w = world();
  w.client.connect();
  w.client.send('one');
  const closed = w.client.close();
  assert.equal(w.client.status, 'idle');
  lose(w);
  answer(w, 0, entry(`${A}.1`, 'old'));
  w.get(receipt(`${A}.2`, 1));
  w.close(1000);
  await closed;
  assert.deepEqual([w.said(), w.accepted, w.log, w.statuses], [['one'], [`one ${A}.2`], [], ['connecting']]);
  assert.deepEqual([w.timers.size, w.atExit()], [0, null]);
});

test('close() leaves at once if everything is confirmed', async () => {
  const w = withEntries();
  w.client.send('one');
  w.get(receipt(`${A}.1`, 1));
  const closed = w.client.close();
  assert.deepEqual([w.sockets[0].closed, w.timers.size], [true, 0]);
  await closed;
});

test('close() gives up after 30 s without a server', async () => {
  const w = world();
  w.client.send('one');
  const closed = w.client.close();
  w.pass(29_999);
  assert.notEqual(w.timers.size, 0);
  w.pass(1);
  await assert.rejects(closed, /not sent, or may not have arrived: 1\. The server cannot be reached/);
  assert.deepEqual([w.client.status, w.timers.size], ['idle', 0]);
});

test('close() reports a refusal, unless finish() has reported it', async () => {
  for (const method of ['close', 'finish']) {
    const w = world();
    w.client.send('one');
    const left = w.client[method]();
    w.open();
    w.close(4001);
    await assert.rejects(left, { code: 4001 });
    await w.client.close();
    assert.deepEqual([w.client.status, w.sockets.length, w.timers.size], ['idle', 1, 0]);
  }
});

test('connect() fetches the messages that close() has skipped', async () => {
  const w = withEntries(entry(`${A}.1`, 'old'));
  w.client.send('one');
  const closed = w.client.close();
  w.get(entry(`${A}.2`, 'skipped'));
  w.client.connect();
  await assert.rejects(closed, { name: 'AbortError' });
  w.open();
  assert.equal(w.header().since, `${A}.1`);
  answer(w, 1, entry(`${A}.2`, 'skipped'), receipt(`${A}.3`, 1));
  assert.deepEqual([w.log, w.client.status, w.sockets[1].closed], [['?skipped'], 'joined', undefined]);
});

test('connect() also fetches them from a server without entries', async () => {
  const w = world();
  w.begin('bob: old');
  w.client.send('alice: one');
  const closed = w.client.close();
  w.get('bob: skipped');
  w.close(1000);
  await closed;
  w.client.connect();
  w.open();
  w.get('bob: old', 'bob: skipped', 'alice: one');
  w.mark();
  assert.deepEqual(w.log, ['?bob: skipped']);
});

for (const [name, create] of Object.entries({
  Client: "new Client('wss://example.org#channel=c', options)",
  PrivateClient: 'new PrivateClient(`wss://example.org#secret=${newSecret()}`, options)',
})) {
  for (const [ending, status, errors, output = ''] of [
    ['', 1, /^mles: Messages that were not sent.*: 1\. Await finish/],
    ['process.exit(0)', 1, /^mles: Messages that .*: 1\./],
    ['client.close(); setTimeout(() => console.log("alive"))', 1, /^mles: Error: The key is missing/, 'alive\n'],
    ['await client.close()', 1, /Error: The key is missing/],
    ['try { await client.close(); } catch {}', 0, /^$/],
    ['client.abort()', 0, /^$/],
    ['client.close(); client.abort()', 0, /^$/],
  ]) {
    test(`a script that cannot send with a ${name} has status ${status} after '${ending}'`, () => {
      const script = `
        import { Client } from '${new URL('mles.js', import.meta.url)}';
        import { PrivateClient, newSecret } from '${new URL('private.js', import.meta.url)}';
        class WebSocket {
          constructor() { queueMicrotask(() => this.onclose({ code: 4001, reason: '' })); }
          close() {}
        }
        const options = { name: 'alice', WebSocket };
        const client = ${create};
        client.send('one');
        ${ending}`;
      const result = spawnSync(process.execPath, ['--input-type=module', '-e', script], { encoding: 'utf8', timeout: 30_000 });
      assert.match(result.stderr, errors);
      assert.deepEqual([result.status, result.stdout], [status, output]);
    });
  }
}
