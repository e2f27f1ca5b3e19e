// SPDX-License-Identifier: MPL-2.0
//
// One name on several devices (spec/devices.md).
import assert from 'node:assert/strict';
import test from 'node:test';

import { Keys, PrivateClient, newChannelSecret } from './private.js';
import { A, answer, entry, receipt, withEntries, world } from './testing.js';

const PERSON = '0123456789abcdef';
const SECRET = 'AAECAwQFBgcICQoLDA0ODxAREhMUFRYXGBkaGxwdHh8';

function joined(options, ...history) {
  const w = world(options);
  w.client.connect();
  w.open();
  answer(w, { accepted: 0, start: 0, keep: 'off' }, ...history);
  return w;
}

test('Y1.1: the fields are off by default, and an invalid value is an error', () => {
  assert.equal('device' in joined().header(), false);
  const { device, person } = joined({ device: 'a', person: PERSON }).header();
  assert.deepEqual([device, person], ['a', PERSON]);
  for (const options of [{ device: '' }, { device: 7 }, { device: 'a', person: 'short' }]) {
    assert.throws(() => world(options), TypeError);
  }
});

test('after 4002, a bound name tries one new device, and then the next name', () => {
  const w = world({ url: 'wss://example.org/#key=k&name=Bob', device: 'copied' });
  w.client.connect();
  const headers = [0, 1, 2].map(() => {
    w.open();
    const { uid, device } = w.header();
    w.close(4002);
    return [uid, device === 'copied'];
  });
  assert.deepEqual(headers, [
    ['Bob', true],
    ['Bob', false],
    ['Bob-2', false],
  ]);
});

test('Y2.2: a report has the ids that the client has received, and leaves the session alone', async () => {
  const w = joined({ device: 'a', person: PERSON }, entry(`${A}.7`, 'hello'));
  const reported = w.client.reportSeen();
  w.open();
  const { watch, seen, person, entries } = w.header();
  assert.deepEqual([watch, seen, person], [0, `${A}.7`, PERSON]);
  w.get(entries, '{"accepted":0}\n');
  await reported;
  assert.deepEqual(
    w.sockets.map(({ closed }) => closed),
    [undefined, true],
  );
});

test('Y2.3: owners come from the answer, and a report without an answer fails', async () => {
  const w = joined();
  const owners = w.client.ownersOf(['Bob-2', 'Kim']);
  w.open();
  w.get('{"accepted":0,"owners":{"Bob-2":"Bob"}}\n');
  assert.deepEqual([...(await owners)], [['Bob-2', 'Bob']]);
  const unanswered = w.client.ownersOf(['Kim']);
  w.close(1006);
  await assert.rejects(unanswered, /not answered/);
  await assert.rejects(withEntries().client.ownersOf(['Kim']), /supports reports/);
});

test('Y1.8, Y5.1: the person and the personal channel come from the secret', async () => {
  const options = { name: 'me', device: 'a', isPersonal: true, WebSocket: class {} };
  const client = new PrivateClient(`wss://example.org/#secret=${SECRET}`, options);
  await client.ready;
  // The value of `person` comes from Python's `hmac`.
  assert.deepEqual(
    [client.person, client.channel],
    ['eXpk4SRHMC3MpZezSP3R2A', '~pZhxyBw61LxBTgUD508ZWw'],
  );
});

test('Y4.2: a pairing link is not the link of a channel', () => {
  const open = () =>
    new PrivateClient(`wss://example.org/#secret=${SECRET}&person=1`, { name: 'me' });
  assert.throws(open, /pairs a device/);
});

test('Y3.6: a new channel has a reserved name', async () => {
  assert.match((await Keys.of(await newChannelSecret())).channel, /^_0/);
});

test('A8.5: finish() waits as long as receipts keep coming', async () => {
  const w = withEntries();
  for (const text of ['1', '2', '3', '4']) w.client.send(text);
  const finished = w.client.finish();
  for (const number of [1, 2, 3, 4]) {
    w.pass(9_000);
    assert.equal(w.sockets[0].closed, undefined);
    w.sockets[0].onmessage({ data: receipt(`${A}.${number}`, number) });
  }
  w.sockets[0].onclose({ code: 1000, reason: '', wasClean: true });
  await finished;
});
