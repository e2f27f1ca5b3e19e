// SPDX-License-Identifier: MPL-2.0
import assert from 'node:assert/strict';
import test from 'node:test';

import { siphash24 } from './mles.js';
import { answer, world } from './testing.js';

function asking() {
  const w = world({ name: undefined, key: 'k' });
  w.client.send('hello');
  w.client.connect();
  w.open();
  return w;
}

test('A12.1: a client without a name asks until it learns the name of its key', () => {
  const w = asking();
  w.close(1006);
  w.redial();
  const auth = siphash24(Buffer.from('\0ck')).toString(16).padStart(16, '0');
  assert.deepEqual([w.header(), w.said()], [{ query: 'c', auth }, []]);
  w.get('{"rules":[],"name":"Bob"}');
  w.open();
  answer(w, 0);
  assert.deepEqual([w.header().uid, w.said()], ['Bob', ['hello']]);
});

test('a client without a name also uses the bound name on an open channel', () => {
  const w = asking();
  w.get('{"rules":[{"name":"Bob","permissions":["read"],"channels":["club"],"prefixes":[]}]}');
  w.open();
  assert.equal(w.header().uid, 'Bob');
});

test('a free key, a malformed reply and an old server all ask for a name', () => {
  for (const reply of ['{"rules":[]}', '{"rules":[],"name":7}', 'null', undefined]) {
    const w = asking();
    if (reply === undefined) w.close(4000);
    else w.get(reply);
    assert.deepEqual([w.client.status, w.timers.size], ['refused', 0]);
    assert.match(w.detail.text, /name is missing/);
  }
});

test('A11.2: a notice changes the tag and the permissions', () => {
  const w = world({ key: 'k', watchKey: true });
  const [{ client }, seen] = [w, []];
  client.addEventListener('access', () =>
    seen.push(`${client.access} ${client.rights} ${client.moderate}`),
  );
  client.connect();
  w.open();
  assert.equal(w.header().access, true);
  answer(w, { accepted: 0, access: 'a' }, '{"access":"b","rights":"read","moderate":true}\n');
  assert.deepEqual([seen, w.lives], [['a read+write false', 'b read true'], [0]]);
});
