// SPDX-License-Identifier: MPL-2.0
//
// Deletion notices, and deleting over HTTP (spec/history.md).
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer } from 'node:http';
import test from 'node:test';

import { A, B, answer, lose, receipt, world } from './testing.js';

const ANSWER = { accepted: 0, start: 0, keep: 'off' };
const STATE = '5be1c0d2a7f3e914';

/** A joined client. Its HTTP requests are in `requests`, and get `status`. */
function joined(options = {}, given = ANSWER) {
  const fetch = async (url, { headers }) => {
    w.requests.push({ url, ...headers });
    return new Response(null, { status: w.status });
  };
  const w = Object.assign(world({ fetch, ...options }), { requests: [], status: 204 });
  w.client.connect();
  w.open();
  answer(w, given);
  return w;
}

test('V3.3: a notice becomes an event, and its state goes into the next header', () => {
  const w = joined();
  const own = w.client.send('one');
  const events = [];
  w.client.addEventListener('deleted', (event) => events.push(event));
  const deleted = [{ server: A, low: 9, high: 11 }];
  w.get(receipt(`${A}.10`, 1), '{"deleted":[],"state":""}\n');
  w.get(`${JSON.stringify({ deleted, state: STATE })}\n`);
  assert.deepEqual(
    events.map(({ ranges }) => ranges),
    [deleted],
  );
  const targets = [`${A}.8`, `${A}.9`, `${A}.11`, `${A}.12`, `${B}.10`, own, undefined];
  assert.deepEqual(targets.filter(events[0].includes), [`${A}.9`, `${A}.11`, own]);
  lose(w);
  assert.equal(w.header().notices, STATE);
});

test('a malformed notice ends the connection', () => {
  for (const notice of [{ deleted: 1 }, { deleted: [null] }, { state: 'x'.repeat(5000) }]) {
    const w = joined();
    w.get(`${JSON.stringify(notice)}\n`);
    assert.match(w.detail.text, /malformed/);
  }
});

test('V6.5: each status has its result', async () => {
  const w = joined();
  const results = { 204: 'deleted', 202: 'unstored', 410: 'expired' };
  for (const [status, result] of Object.entries(results)) {
    w.status = Number(status);
    assert.equal(await w.client.delete(`${A}.1`), result);
  }
  const reasons = { 403: 'forbidden', 404: 'unknown', 405: 'unsupported', 429: 'limited' };
  for (const [status, reason] of Object.entries({ ...reasons, 200: 'failed', 503: 'failed' })) {
    w.status = Number(status);
    await assert.rejects(w.client.delete(`${A}.1`), { reason, status: w.status });
  }
});

test('V6.5: the address follows that of the WebSocket, and the key is in a header', async () => {
  for (const [url, root] of [
    ['wss://example.org:8077', 'https://example.org:8077'],
    ['https://example.org/mles/#channel=x', 'https://example.org'],
    ['ws://example.org/chat/mles/?a=b', 'http://example.org/chat'],
    ['wss://example.org/chat', 'https://example.org/chat'],
  ]) {
    const w = joined({ url, channel: 'a/b?', key: 'k' });
    await w.client.delete(`${A}.1`);
    const expected = { url: `${root}/mles/a%2Fb%3F/messages/${A}.1`, Authorization: 'Bearer k' };
    assert.deepEqual(w.requests, [{ ...expected, 'Mles-Token': w.header().entries }]);
  }
  const w = joined({ key: 'schlüssel 🔑' });
  await w.client.delete(`${A}.1`);
  const basic = Buffer.from(':schlüssel 🔑').toString('base64');
  assert.equal(w.requests[0].Authorization, `Basic ${basic}`);
});

test('V3.2: an own message is deleted with the token that has sent it', async () => {
  const w = joined();
  const [message, token] = [w.client.send('one'), w.header().entries];
  w.get(receipt(`${A}.1`, 1));
  w.client.send('two');
  w.close(1002);
  w.client.connect();
  w.open();
  answer(w, ANSWER);
  assert.notEqual(w.header().entries, token);
  await w.client.delete(message);
  const url = `https://example.org/mles/c/messages/${A}.1`;
  assert.deepEqual(w.requests, [{ url, 'Mles-Token': token }]);

  const later = joined();
  await later.client.delete({ id: message.id, token: w.client.tokenOf(message) });
  assert.deepEqual(later.requests, w.requests);
});

test('a request that cannot succeed is not sent', async () => {
  const [older, w] = [joined({}, 0), joined()];
  const unnameable = ['..', ' c', 'e\u0301'].map((channel) => joined({ channel }));
  for (const { client } of [older, ...unnameable]) {
    await assert.rejects(client.delete(`${A}.1`), { reason: 'unsupported' });
  }
  await assert.rejects(world().client.delete(`${A}.1`), /not joined/);
  await assert.rejects(w.client.delete(w.client.send('one')), { reason: 'failed' });
  for (const target of ['../..', undefined, {}]) {
    await assert.rejects(w.client.delete(target), TypeError);
  }
  assert.deepEqual(
    [older, w, ...unnameable].flatMap(({ requests }) => requests),
    [],
  );
});

test('the real request follows no redirect, and gives up after 30 s', async (t) => {
  const server = createServer().listen(0, '127.0.0.1');
  t.after(() => server.close().closeAllConnections());
  await once(server, 'listening');
  const w = joined({ url: `ws://127.0.0.1:${server.address().port}`, fetch: undefined });
  const deleteWith = async (respond) => {
    const result = w.client.delete(`${A}.1`).catch(({ reason }) => reason);
    const [request, response] = await once(server, 'request');
    assert.deepEqual([request.method, request.url], ['DELETE', `/mles/c/messages/${A}.1`]);
    respond(response);
    return result;
  };
  assert.equal(await deleteWith((response) => response.writeHead(204).end()), 'deleted');
  assert.equal(await deleteWith((it) => it.writeHead(307, { Location: '/' }).end()), 'failed');
  assert.equal(await deleteWith(() => w.pass(30_000)), 'failed');
});
