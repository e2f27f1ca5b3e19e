// SPDX-License-Identifier: MPL-2.0
//
// A server with entries.
import assert from 'node:assert/strict';
import test from 'node:test';

import { A, B, answer, entry, finish, joins, lose, receipt, settled, states, withEntries, world } from './testing.js';

test('E1.3, E1.4, E4.1: a message has its sender, time and id; unknown members are ignored', () => {
  const w = withEntries();
  const got = [];
  w.client.addEventListener('message', ({ data, uid, time, id }) => got.push({ data, uid, time, id }));
  w.get(entry(`${A}.1`, 'two\nlines', { colour: {} }), entry(`${A}.2`, '', { uid: 'Zoë' }));
  w.get(Uint8Array.from([...Buffer.from(entry(`${A}.3`, '', { uid: 'Zoë' })), 255, 10]).buffer);
  const time = Date.parse('2025-12-24T06:00:00.123Z');
  assert.deepEqual(got, [
    { data: 'two\nlines', uid: 'bob', time, id: `${A}.1` }, { data: '', uid: 'Zoë', time, id: `${A}.2` },
    { data: Uint8Array.of(255, 10), uid: 'Zoë', time, id: `${A}.3` },
  ]);
  assert.equal(got[2].data.buffer.byteLength, 2); // programs pass the buffer on
  assert.deepEqual([w.client.hasEntries, [...w.client.names]], [true, ['alice', 'bob', 'Zoë']]);
});

test("J3.8: a join is only that of the envelope's uid", () => {
  const w = withEntries();
  w.get(entry(`${A}.1`, joins('bob')), entry(`${A}.2`, joins('carol')));
  assert.deepEqual([w.log, w.client.names.has('carol')], [['+bob', joins('carol')], false]);
});

test('E4.1: duplicates are dropped by their id and by the last 1,000 values of `sent`, not by their payload', () => {
  const sent = (number) => ({ sent: `2382f52bdb718d10.${number}` });
  const w = withEntries(entry(`${A}.9`, 'ok', sent(2)));
  w.get(entry(`${A}.9`, 'same id'), entry(`${A}.8`, 'lower'), entry(`${B}.1`, 'sent twice', sent(2)));
  w.get(entry(`${A}.10`, 'ok'), entry(`${B}.2`, 'late', sent(1)));
  assert.deepEqual(w.log, ['ok', 'late']);
  for (let n = 3; n < 1002; n += 1) w.get(entry(`${B}.${n}`, '', sent(n)));
  w.log.length = 0;
  w.get(entry(`${A}.11`, 'remembered', sent(1)), entry(`${A}.12`, 'forgotten', sent(2)));
  assert.deepEqual(w.log, ['forgotten']);
});

test('E4.2, E4.5: the worked session of the specification', () => {
  const w = withEntries(entry(`${B}.57`, 'old'));
  const { entries: token, since } = w.header();
  const messages = ['one', 'two', 'three', 'four'].map((text) => w.client.send(text));
  w.get(receipt(`${A}.811`, 1), receipt(`${A}.812`, 2));
  assert.deepEqual([since, w.client.unsure, messages[1].time], [undefined, messages.slice(2), 1766556000123]);
  lose(w, 4005);
  w.client.send('five');
  assert.deepEqual([w.header().entries, w.header().since, w.header().sent], [token, `${A}.812 ${B}.57`, 2]);
  w.pass(7000);
  w.get(token);
  assert.deepEqual([w.said(), states(messages)], [[], ['sent', 'sent', 'checking', 'checking']]);
  w.get('{"accepted":3}\n');
  assert.deepEqual(w.said(), ['four', 'five']);
  w.get(entry(`${A}.813`, 'Hello!'), receipt(`${A}.814`, 3));
  w.mark();
  w.get(receipt(`${A}.816`, 4), receipt(`${A}.817`, 5));
  assert.deepEqual(w.accepted, [`one ${A}.811`, `two ${A}.812`, `three ${A}.814`, `four ${A}.816`, `five ${A}.817`]);
  assert.deepEqual([w.log, w.client.unsure, states(messages)], [['?Hello!'], [], ['sent', 'sent', 'sent', 'sent']]);
});

test('E4.2: no message is sent before K, however long the server is silent', () => {
  const w = world();
  w.client.send('one');
  w.client.connect();
  w.open();
  w.pass(7999);
  assert.deepEqual([w.client.status, w.said()], ['joined', []]);
  lose(w);
  w.client.send('two');
  w.get(w.header().entries);
  w.pass(7999);
  assert.deepEqual(w.said(), []);
  w.get('{"accepted":0}\n');
  assert.deepEqual(w.said(), ['one', 'two']);
});

test('E4.2: on a server without entries, messages wait for its first frame, or for 8 s', () => {
  for (const go of [(w) => w.get('bob: hello'), (w) => w.mark(), (w) => w.pass(6000)]) {
    const w = world();
    w.client.send('one');
    w.client.connect();
    w.open();
    w.pass(2000);
    assert.deepEqual(w.said(), []);
    go(w);
    assert.deepEqual(w.said(), ['one']);
  }
});

test('only a receipt shows that a message has arrived, whatever else is received', () => {
  const w = withEntries();
  const message = w.client.send('one');
  w.pass(6000);
  w.get(entry(`${A}.1`, 'hello'));
  w.client.check();
  w.pass(2000);
  assert.deepEqual([message.state, w.client.unsure], ['checking', [message]]);
});

test('E2.2, E3.5: the history has evicted an own message, and perhaps others', () => {
  const w = world();
  w.client.connect();
  w.open();
  w.get(w.header().entries, '{"accepted":0}\n');
  lose(w);
  answer(w, { accepted: 0, gap: true }); // no gap before the first history
  w.client.send('one');
  lose(w);
  assert.equal(w.header().since, '');
  answer(w, { accepted: 1, gap: true }, entry(`${A}.500`, 'new'));
  assert.deepEqual([w.log, w.accepted, w.said()], [['gap', '?new'], ['one undefined'], []]);
});

test('E2.2: the user learns of a gap before the replay, which may be interrupted after a receipt', () => {
  const w = withEntries(entry(`${A}.1`, 'old'));
  w.client.send('one');
  lose(w);
  w.get(w.header().entries, '{"accepted":1,"gap":true}\n', receipt(`${A}.500`, 1));
  lose(w);
  answer(w, 1, entry(`${A}.501`, 'new'));
  assert.deepEqual([w.header().since, w.log], [`${A}.500`, ['gap', '?new']]);
});

test('what a crashed server has lost is sent again, and is not reported again', () => {
  const w = withEntries();
  const messages = ['stored', 'kept', 'lost', 'unconfirmed'].map((text) => w.client.send(text));
  w.get(receipt(`${A}.1`, 1));
  w.pass(9000);
  w.get(receipt(`${A}.2`, 2));
  w.pass(1000);
  w.get(receipt(`${A}.3`, 3));
  const changed = new Set();
  w.client.addEventListener('sending', ({ message }) => changed.add(message.data));
  w.pass(30_000); // the server was not heard in this time, so it may have stored nothing
  w.client.connect();
  w.open();
  assert.deepEqual([w.header().sent, w.client.unsure], [1, [messages[3]]]);
  answer(w, 2);
  assert.deepEqual([w.said(), w.client.unsent, w.client.unsure], [['lost', 'unconfirmed'], [], [messages[3]]]);
  lose(w); // it crashes again, and loses what it has just confirmed by K
  answer(w, 1);
  assert.deepEqual(w.said(), ['kept', 'lost', 'unconfirmed']);
  w.get(receipt(`${B}.1`, 2), receipt(`${B}.2`, 3), receipt(`${B}.3`, 4));
  assert.deepEqual(w.accepted, [`stored ${A}.1`, `kept ${A}.2`, `lost ${A}.3`, `unconfirmed ${B}.3`]);
  assert.deepEqual([[...changed], messages[2].id, w.client.unsure], [['unconfirmed'], `${B}.2`, []]);
});

test('accepted messages are kept up to 16 MiB, and not beyond a close frame or a server without entries', () => {
  const sentAfter = (code, ...frames) => {
    const w = withEntries();
    for (const frame of frames) w.client.send(frame);
    w.get(receipt(`${A}.1`, frames.length));
    lose(w, code);
    return w;
  };
  const large = new Uint8Array(6 * 2 ** 20);
  assert.equal(sentAfter(1006, large, large, large).header().sent, 1);
  assert.equal(sentAfter(1012, 'one', 'two').header().sent, 2);
  const w = sentAfter(1006, 'one');
  w.mark();
  assert.deepEqual([w.said(), w.client.unsure, w.accepted.length], [[], [], 1]);
});

test('finish() sends again what a server has lost that crashed before it answered the close frame', async () => {
  const w = withEntries();
  w.client.send('one');
  w.get(receipt(`${A}.1`, 1));
  finish(w);
  lose(w);
  answer(w, 0);
  assert.deepEqual([w.said(), w.sockets[1].closed], [['one'], undefined]);
  w.get(receipt(`${B}.1`, 1));
  w.sockets[1].onclose({ code: 1000, reason: '', wasClean: true });
  await settled();
  assert.deepEqual([w.end, w.accepted], ['done', [`one ${A}.1`]]);
});

test('the progress of a message counts what the WebSocket has not sent yet', () => {
  const w = withEntries();
  const messages = [100, 50, 10].map((size) => w.client.send(new Uint8Array(size)));
  const progress = () => messages.map((message) => w.client.progressOf(message));
  w.sockets[0].bufferedAmount = 40;
  assert.deepEqual(progress(), [100, 20, 0]);
  w.get(receipt(`${A}.1`, 1));
  w.close(1006);
  assert.deepEqual(progress(), [100, 0, 0]);
});

test('E4.3: a receipt from another server that is ahead skips no message', () => {
  const w = withEntries();
  w.client.send('one');
  w.get(receipt(`${B}.7`, 2));
  const two = w.client.send('two');
  w.get(receipt(`${A}.1`, 1));
  assert.deepEqual([w.said(), two.accepted], [['one', 'two'], false]);
  w.get(receipt(`${A}.2`, 2));
  assert.deepEqual(w.accepted, ['one undefined', `two ${A}.2`]);
});

test('E4.2: a message that is too large, or of a refused session, uses no number', () => {
  const w = withEntries();
  const messages = ['one', 'x'.repeat(5000), 'two'].map((text) => w.client.send(text));
  lose(w, 1009);
  answer(w, 1, receipt(`${A}.1`, 1));
  w.get(receipt(`${A}.2`, 2));
  assert.deepEqual([w.said(), states(messages), w.accepted], [['two'], ['sent', 'large', 'sent'], [`one ${A}.1`, `two ${A}.2`]]);

  const refused = world();
  refused.client.send('one');
  refused.client.connect();
  refused.open();
  refused.pass(1000);
  refused.close(4003);
  refused.redial();
  answer(refused, 0);
  refused.get(receipt(`${A}.1`, 1));
  assert.deepEqual([refused.said(), refused.client.unsure], [['one'], []]);
});

test('E4.4: to a server without entries and back, each message is given and sent once', () => {
  const w = withEntries(entry(`${A}.1`, 'hello'));
  const tokens = [w.header().entries];
  const messages = ['arrived', 'lost'].map((text) => w.client.send(text));
  w.close(1006);
  w.again('hello', 'arrived', 'plain');
  assert.deepEqual([w.log, w.said(), w.client.hasEntries], [['?plain'], ['lost'], false]);
  const history = ['hello', 'arrived', 'plain', 'lost', 'hello'].map((text, at) => entry(`${A}.${at + 1}`, text));
  lose(w);
  w.get(w.header().entries, '{"accepted":0}\n', ...history); // the comparison is interrupted before the mark
  lose(w);
  assert.deepEqual([w.header().since, w.header().sent, tokens.includes(w.header().entries)], [undefined, 0, false]);
  answer(w, 0, ...history);
  assert.deepEqual([w.log, w.said(), states(messages)], [['?plain', '?hello'], [], ['sent', 'sent']]);
  lose(w);
  assert.equal(w.header().since, `${A}.5`);
  answer(w, 0, entry(`${A}.6`, 'plain')); // no more comparing
  assert.equal(w.log.at(-1), '?plain');
});

test('E4.4: each client has a token of its own, and a new one when the user decides what is sent again', () => {
  const w = withEntries();
  const { entries: token } = w.header();
  assert.notEqual(withEntries().header().entries, token);
  const message = w.client.send('one');
  w.close(1002);
  assert.deepEqual([w.client.status, message.state], ['closed', 'doubt']);
  w.client.resend(message);
  w.client.connect();
  w.open();
  assert.notEqual(w.header().entries, token);
  answer(w, 0);
  assert.deepEqual(w.said(), ['one']);
});

test('E4.5, H2.1: a full header leaves out the servers that were silent for the longest time, and then entries', () => {
  const ids = Array.from({ length: 400 }, (_, n) => `${String(n).padStart(12, '0')}.1`);
  const w = withEntries(...ids.map((id) => entry(id, '')), entry('000000000000.2', ''));
  lose(w);
  const [since, { length }] = [w.header().since.split(' '), w.sockets[1].sent[0]];
  assert.ok(length <= 4096 && length + ` ${ids[0]}`.length > 4096, `${length}`);
  assert.deepEqual(since, ['000000000000.2', ...ids.reverse().slice(0, since.length - 1)]);
  const long = world({ name: 'x'.repeat(4020) });
  long.begin();
  assert.deepEqual(Object.keys(long.header()), ['uid', 'channel', 'live']);
});

test('H2.1: the header has `push` if there is room, and `since` makes way for it', () => {
  const w = withEntries(...Array.from({ length: 400 }, (_, n) => entry(`${String(n).padStart(12, '0')}.1`, '')));
  for (const [length, fits] of [[3000, true], [4000, false]]) {
    w.client.push = { endpoint: 'e'.repeat(length), for: 'none' };
    lose(w);
    assert.deepEqual([w.client.fitsPush, w.header().push], [fits, fits ? w.client.push : undefined]);
    assert.ok(w.sockets.at(-1).sent[0].length <= 4096 && w.header().since !== '');
  }
});

test("E1.2: with the package 'ws', the client asks only a server that has entries", () => {
  for (const field of ['1', undefined]) {
    const w = world();
    w.client.connect();
    w.sockets[0].upgraded({ headers: { 'mles-live': '1', 'mles-entries': field } });
    w.open();
    assert.equal('entries' in w.header(), field === '1');
  }
});

test('after 8 s of silence the client continues without entries, and a later token is not taken for a message', () => {
  const w = world();
  w.client.connect();
  w.open();
  w.pass(8000);
  assert.deepEqual(w.lives, [0]);
  w.get(w.header().entries, '{"accepted":0}\n');
  w.redial();
  w.pass(20_000); // now it waits longer
  answer(w, 0, entry(`${A}.1`, 'hello'));
  assert.deepEqual(w.log, ['?hello']);
});

test('after a malformed envelope the client connects without entries, and loses nothing', () => {
  const id = `${A}.2`;
  for (const frame of [
    '', 'two', '\ntwo', 'null\n', '7\n', '{\n', '{"accepted":1}\n', Uint8Array.of(255, 10).buffer, Uint8Array.of(123, 125).buffer,
    entry('x.2', ''), entry([id], ''), entry(`${A}.9999999999999999`, ''), entry(id, '', { uid: 7 }), entry(id, '', { ts: 1e30 }),
    entry(id, '', { accepted: '1' }),
  ]) {
    const w = withEntries(entry(`${A}.1`, 'one'));
    w.client.send('mine');
    w.get(frame);
    assert.match(w.detail.text, /malformed/, `${frame}`);
    w.again('one', 'two');
    assert.deepEqual([w.header().entries, w.log, w.said()], [undefined, ['?two'], ['mine']]);
  }
});

test('a K that is impossible or does not come is a malformed envelope', () => {
  for (const frame of ['{"accepted":0}\n', '{"accepted":3}\n', '{"accepted":1.5}\n', receipt(`${A}.2`, 2), 'hello', null]) {
    const w = withEntries();
    w.client.send('one');
    w.client.send('two');
    w.get(receipt(`${A}.1`, 1));
    lose(w, 1012);
    w.get(w.header().entries);
    if (frame === null) w.pass(120_000);
    else w.get(frame);
    assert.match(w.detail.text, /malformed/, frame);
  }
});

test('E3.1: finish() waits for the receipts', async () => {
  const w = withEntries();
  w.client.send('one');
  lose(w);
  finish(w);
  answer(w, 0);
  assert.deepEqual([w.said(), w.sockets[1].closed], [['one'], undefined]);
  w.get(receipt(`${A}.1`, 1));
  assert.equal(w.sockets[1].closed, true);
  w.close(1000);
  await settled();
  assert.deepEqual([w.end, w.accepted, w.timers.size], ['done', [`one ${A}.1`], 0]);
});

/** The server sends no receipt, and echoes the close frame that follows. */
function echoClose(w) {
  const socket = w.sockets.at(-1); // a probe follows during the wait
  w.pass(15_000);
  assert.equal(socket.closed, true);
  socket.onclose({ code: 1000, reason: '', wasClean: true });
}

test('E3.2: after a close without a receipt, finish() asks the next connection', async () => {
  const w = withEntries();
  w.client.send('one');
  finish(w);
  echoClose(w);
  await settled();
  assert.deepEqual([w.end, w.accepted], [undefined, []]);
  w.redial();
  answer(w, 1, receipt(`${A}.1`, 1));
  w.close(1000);
  await settled();
  assert.deepEqual([w.end, w.said(), w.accepted], ['done', [], [`one ${A}.1`]]);
});

test('finish() fails if the server only echoes close frames', async () => {
  for (const [rights, connections] of [['read', 1], [undefined, 3]]) {
    const w = world();
    const message = w.client.send('one');
    finish(w);
    w.open();
    for (let count = 1; count <= connections; count += 1) {
      if (count > 1) w.redial();
      answer(w, { accepted: 0, rights });
      echoClose(w);
    }
    await settled();
    assert.deepEqual([w.end, message.accepted], [['The server does not confirm the last messages.', 1000], false]);
  }
});

test('P9, P10, E4.1, E4.2, E4.5: through random losses of the connection, each message arrives once and in order', () => {
  for (let seed = 1; seed <= 100; seed += 1) {
    let state = seed;
    const below = (n) => Math.floor(((state = (Math.imul(state, 1664525) + 1013904223) >>> 0) / 2 ** 32) * n);
    const word = () => ['yes', 'no', ''][below(3)]; // so few that payloads tell nothing
    const [w, history, mine, given] = [world(), [], [], []];
    w.client.addEventListener('message', ({ id, data }) => given.push([id, data]));
    let [server, taken, outbox] = [A, 0, null]; // frames that the server has read of this connection; null before the header
    const own = () => history.filter(({ accepted }) => accepted);
    const frameOf = ({ id, text, accepted }) => (accepted ? receipt(id, accepted) : entry(id, text));
    const accept = (text, accepted) => {
      history.push({ id: `${server}.${history.length + 1}`, text, accepted });
      outbox?.push(frameOf(history.at(-1)));
    };
    const read = () => {
      const frame = w.sockets.at(-1).sent[taken];
      if (frame === undefined) return;
      taken += 1;
      if (outbox !== null) return frame.length > 100 ? cut(1009) : accept(frame, own().length + 1);
      const { entries, since = '', live } = JSON.parse(frame);
      const highest = new Map(below(4) === 0 ? [] : since.split(' ').map((id) => id.split('.'))); // a server may ignore it
      const replay = history.filter(({ id }) => Number(id.slice(13)) > Number(highest.get(id.slice(0, 12)) ?? 0));
      outbox = [entries, `{"accepted":${own().length}}\n`, ...replay.map(frameOf), live];
    };
    const write = () => outbox?.length > 0 && w.get(outbox.shift());
    const cut = (code) => {
      [server, taken, outbox] = [[A, B][below(2)], 0, null];
      lose(w, code);
    };
    const steps = [
      read, read, read, write, write, write, write, () => accept(word()), () => below(2) === 0 && cut(1006),
      () => mine.push(w.client.send(below(10) === 0 ? 'x'.repeat(101 + below(9)) : word())),
    ];
    w.client.connect();
    w.open();
    for (let n = 0; n < 200; n += 1) steps[below(steps.length)]();
    for (let n = 0; n < 1000; n += 1) [read, write][n % 2]();
    const pairs = (entries) => entries.map(({ id, text, data }) => [id, text ?? data]);
    assert.deepEqual(given, pairs(history.filter(({ accepted }) => !accepted)), `seed ${seed}`);
    assert.deepEqual(pairs(mine.filter(({ size }) => size <= 100)), pairs(own()), `seed ${seed}`);
    assert.deepEqual([w.client.unsent, w.client.unsure], [[], []], `seed ${seed}`);
  }
});
