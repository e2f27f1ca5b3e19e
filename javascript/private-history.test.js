// SPDX-License-Identifier: MPL-2.0
//
// Positions, catching up and deletion on a private channel.
import assert from 'node:assert/strict';
import { once } from 'node:events';
import test from 'node:test';

import { Keys, PrivateClient, newSecret } from './private.js';
import { A, receipt } from './testing.js';

const SECRET = newSecret();
const keys = await Keys.of(SECRET);
const fromBob = (number, data) =>
  keys.seal({ session: '00000000000000b0', number, clock: 1, name: 'bob', data });

function entry(number, sealed) {
  const envelope = JSON.stringify({ uid: 'x', ts: number, at: `${A}.${number}` });
  return new Uint8Array(Buffer.concat([Buffer.from(`${envelope}\n`), sealed])).buffer;
}

const deletion = (number) =>
  `${JSON.stringify({ deleted: [{ server: A, low: number, high: number }], state: '' })}\n`;

/** A client, and a server with an archive. `replay(header)` returns the frames of a replay. */
function start(t, replay, { stored, ...options } = {}) {
  const w = { headers: [], deleted: [] };
  class WebSocket {
    constructor() {
      w.give = (...frames) => frames.forEach((data) => this.onmessage({ data }));
      queueMicrotask(() => this.onopen());
    }

    send(frame) {
      if (typeof frame !== 'string') return;
      const header = JSON.parse(frame);
      w.headers.push(header);
      const answer = `${JSON.stringify({ accepted: 0, start: 0, keep: '1y', stored })}\n`;
      queueMicrotask(() => w.give(header.entries, answer, ...replay(header), header.live));
    }

    close(code) {
      queueMicrotask(() => this.onclose({ code, reason: '', wasClean: true }));
    }
  }
  const fetch = async (url) => {
    w.deleted.push(url.split('/').slice(-3).join('/'));
    return new Response(null, { status: 204 });
  };
  const link = `https://example.org/#secret=${SECRET}`;
  w.client = new PrivateClient(link, { name: 'alice', WebSocket, fetch, ...options });
  t.after(() => w.client.abort());
  w.client.connect();
  return w;
}

test('the position does not run ahead of the messages that wait for decryption', async (t) => {
  const frames = [entry(1, await fromBob(0, 'one')), entry(2, await fromBob(1, 'two'))];
  const { client } = start(t, () => frames);
  const positions = [];
  client.addEventListener('message', () => positions.push(client.position));
  await once(client, 'live');
  assert.deepEqual(
    positions.map((text) => JSON.parse(text).since),
    [`${A}.1`, `${A}.2`],
  );
  const next = start(t, () => [], { position: positions[0] });
  await once(next.client, 'live');
  assert.deepEqual([next.headers[0].since, next.client.keep], [`${A}.1`, '1y']);
});

test('the position of another channel is never sent', async (t) => {
  const { client, headers } = start(t, () => [], { position: '{"channel":"c","since":""}' });
  const [{ status, text }] = await once(client, 'status');
  assert.deepEqual([status, text], ['closed', 'The position belongs to another channel.']);
  await assert.rejects(client.finish(), /another channel/);
  assert.deepEqual(headers, []);
});

test('a catch-up pauses while 32 MiB wait for decryption, and loses nothing', async (t) => {
  const frames = [];
  for (let n = 1; n <= 5; n += 1)
    frames.push(entry(n, await fromBob(n, new Uint8Array(9e6).fill(n))));
  const { client, headers } = start(t, ({ since = '.0' }) => frames.slice(since.split('.')[1]));
  const [given, statuses] = [[], new Set()];
  client.addEventListener('message', ({ data }) => given.push(data[0]));
  client.addEventListener('status', ({ status }) => statuses.add(status));
  await once(client, 'live');
  assert.deepEqual(given, [1, 2, 3, 4, 5]);
  assert.deepEqual(
    headers.map(({ since }) => since),
    [undefined, `${A}.4`],
  );
  assert.deepEqual([...statuses], ['connecting', 'joined']);
});

test('deletion uses the ids of entries, and a deleted copy does not delete the message', async (t) => {
  const sealed = await fromBob(0, 'one');
  const { id } = await keys.open(sealed);
  const w = start(t, () => [entry(1, sealed), entry(2, sealed)]);
  const { client } = w;
  await once(client, 'live');
  const own = client.send('mine');
  await once(client, 'sending');
  const accepted = once(client, 'accepted');
  w.give(receipt(`${A}.3`, 1));
  await accepted;
  assert.deepEqual([await client.delete(id), await client.delete(own)], ['deleted', 'deleted']);
  assert.deepEqual(
    w.deleted,
    [1, 2, 3].map((n) => `${keys.channel}/messages/${A}.${n}`),
  );
  await assert.rejects(client.delete('0'.repeat(32)), { reason: 'failed' });
  const found = [];
  client.addEventListener('deleted', ({ includes }) =>
    found.push([id, own, own.id].filter(includes)),
  );
  w.give(deletion(2), deletion(1), deletion(3));
  assert.deepEqual(found, [[], [id], [own, own.id]]);
});

test('close() fires `unstored` even while a message waits for decryption', async (t) => {
  const w = start(t, () => [], { stored: true });
  const unstored = [];
  w.client.addEventListener('unstored', ({ message }) => unstored.push(message.data));
  await once(w.client, 'live');
  const own = w.client.send('mine');
  while (own.state !== 'sent') await once(w.client, 'sending');
  w.give(receipt(`${A}.1`, 1));
  const { position } = w.client;
  w.give(entry(2, await fromBob(0, 'later')));
  w.client.abort();
  assert.deepEqual([unstored, w.client.position], [['mine'], position]);
  w.client.connect();
  assert.equal((await once(w.client, 'message'))[0].data, 'later');
  assert.deepEqual(unstored, ['mine']);
});

for (const method of ['finish', 'close']) {
  test(`${method}() fails if a private message is not stored`, async (t) => {
    const w = start(t, () => [], { stored: true });
    await once(w.client, 'live');
    const own = w.client.send('mine');
    const left = w.client[method]();
    while (own.state !== 'sent') await once(w.client, 'sending');
    const unstored = once(w.client, 'unstored');
    w.give(receipt(`${A}.1`, 1), '{"unstored":1}\n');
    await assert.rejects(left, { name: 'NotStoredError', count: 1 });
    assert.equal((await unstored)[0].message, own);
  });
}
