// SPDX-License-Identifier: MPL-2.0
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import test from 'node:test';

import { PrivateClient } from '../../javascript/private.js';
import { Sharing } from './sharing.js';
import { EMPTY, SNAPSHOT_BYTES_MAX, merge, newsOf, parseSnapshot } from './snapshot.js';

const vectors = new URL('../../spec/vectors/snapshots.json', import.meta.url);

for (const { id, input, expect } of JSON.parse(readFileSync(vectors, 'utf8'))) {
  test(id, async () => {
    if ('secret' in input) {
      const options = { name: 'me', isPersonal: true, WebSocket: class {} };
      const client = new PrivateClient(`wss://example.org/#secret=${input.secret}`, options);
      await client.ready;
      assert.equal(client.channel, expect.channel);
    } else if ('leave' in input) {
      const sharing = new Sharing({ state: input.state });
      sharing.leave({ channel: input.leave });
      assert.deepEqual(sharing.state, expect);
    } else {
      const text = JSON.stringify(input.snapshot).padEnd(input.length ?? 0);
      const snapshot = parseSnapshot(text) ?? EMPTY;
      assert.deepEqual(merge(input.state, snapshot), expect);
      assert.deepEqual(merge(snapshot, input.state), expect);
    }
  });
}

test('Y5.4: a damaged or oversized snapshot is refused as a whole', () => {
  const withJoin = (join) => JSON.stringify({ joins: { a: join }, left: {} });
  const nested = JSON.parse(`${'['.repeat(50)}${']'.repeat(50)}`);
  for (const text of [
    new Uint8Array(3),
    'null',
    '{"joins":[],"left":{}}',
    withJoin({ channel: 'c' }).slice(0, -1),
    withJoin({ channel: '' }),
    withJoin({ secret: 'short' }),
    withJoin({ channel: 'c', name: 'Bob' }),
    withJoin({ channel: 'c', read: { server: [1, 'x'] } }),
    withJoin({ channel: 'c', deep: [1, nested] }),
    withJoin({ channel: 'c', title: [1, 'ä'.repeat(SNAPSHOT_BYTES_MAX / 2)] }),
  ]) {
    assert.equal(parseSnapshot(text), null, String(text).slice(0, 60));
  }
});

test('ids that are names of built-in properties are ordinary ids', () => {
  const text = '{"joins":{"__proto__":{"channel":"a"},"constructor":{"channel":"b"}},"left":{}}';
  assert.equal(JSON.stringify(parseSnapshot(text)), text);
});

test('Y5.3: the 500 latest leaves are kept', () => {
  const left = Object.fromEntries(Array.from({ length: 600 }, (_, at) => [`id${at}`, at]));
  const counters = Object.values(merge(EMPTY, { joins: {}, left }).left);
  assert.deepEqual([counters.length, Math.min(...counters)], [500, 100]);
});

test('Y5.5: read marks are told apart from changes of the list', () => {
  const state = (join) => merge(EMPTY, { joins: { a: { channel: 'c', ...join } }, left: {} });
  const shared = state({ read: { s: [5, 1] } });
  assert.equal(newsOf(state({ read: { s: [4, 1] } }), shared), 'nothing');
  assert.equal(newsOf(state({ read: { s: [6, 2] } }), shared), 'marks');
  assert.equal(newsOf(state({ name: [2, 'Bob'] }), shared), 'list');
});
