// SPDX-License-Identifier: MPL-2.0
//
// The pin of a link, against servers whose certificates and pins come from openssl.
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import https from 'node:https';
import { tmpdir } from 'node:os';
import test from 'node:test';
import tls from 'node:tls';

import { Feed } from './feed.js';
import { CLOCK, Client, describeKey, parseLink } from './mles.js';
import { PrivateClient } from './private.js';
import { A, answer, world } from './testing.js';

const KEY = 'abcdefghijklmnopqrstuvwxyz';
const SECRET = 'AAECAwQFBgcICQoLDA0ODxAREhMUFRYXGBkaGxwdHh8';
const OTHER_PIN = 'A'.repeat(43);

/** A self-signed server that answers every request with 204, and records what it receives. */
async function serve(t, name = 'DNS:elsewhere.example') {
  const cwd = mkdtempSync(`${tmpdir()}/mles-`);
  t.after(() => rmSync(cwd, { recursive: true }));
  const openssl = (line) => execFileSync('openssl', line.split(' '), { cwd, stdio: 'pipe' });
  openssl('genpkey -algorithm EC -pkeyopt ec_paramgen_curve:P-256 -out key');
  openssl('pkey -in key -pubout -outform DER -out public');
  const pin = openssl('dgst -sha256 -binary public').toString('base64url');
  const cert = openssl(`req -x509 -key key -subj /CN=test -addext subjectAltName=${name}`);

  const received = [];
  const server = tls.createServer({ cert, key: readFileSync(`${cwd}/key`) }, (socket) => {
    socket.on('error', () => {});
    socket.on('data', (data) => {
      received.push(String(data));
      socket.end('HTTP/1.1 204 No Content\r\n\r\n');
    });
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  t.after(() => server.close());
  /** Returns everything that has arrived, after all connections have ended. */
  const end = () => once(server.close(), 'close').then(() => received.join(''));
  return { url: `wss://127.0.0.1:${server.address().port}/`, pin, cert, end };
}

/** Makes its request as the package 'ws' does, and closes after the response. */
class WebSocket {
  constructor(url, _, options) {
    https
      .get(url.replace('wss:', 'https:'), options, (response) => response.resume())
      .on('error', (error) => this.onerror(error))
      .on('close', () => this.onclose?.({ code: 1006, reason: '' }));
  }
  close() {}
}

/** Returns why the first connection has failed. */
async function attempt(client) {
  client.connect();
  for (;;) {
    const [{ status, text }] = await once(client, 'status');
    if (status === 'closed') return text;
  }
}

const options = { name: 'a', retryFirst: false, WebSocket };
const USERS = {
  Client: (link) => attempt(new Client(`${link}&channel=c`, options)),
  PrivateClient: (link) => attempt(new PrivateClient(`${link}&secret=${SECRET}`, options)),
  Feed: (link) => attempt(new Feed(link, 'c', options)),
  describeKey: (link) => describeKey(`${link}&key=k`, options).catch(({ message }) => message),
};

for (const [name, use] of Object.entries(USERS)) {
  test(`${name} accepts the pinned key, whatever the certificate's name`, async (t) => {
    const { url, pin, end } = await serve(t);
    await use(`${url}#pin=${pin}`);
    assert.match(await end(), /^GET \/ /);
  });

  test(`${name} sends nothing to another key`, async (t) => {
    const { url, end } = await serve(t);
    assert.match(await use(`${url}#pin=${OTHER_PIN}`), /does not match the pin/);
    assert.equal(await end(), '');
  });
}

test('a trusted certificate needs no matching pin, but the right name', async (t) => {
  for (const name of ['IP:127.0.0.1', 'DNS:elsewhere.example']) {
    const { url, cert, end } = await serve(t, name);
    class Trusting extends WebSocket {
      constructor(url, protocol, options) {
        super(url, protocol, { ...options, ca: cert });
      }
    }
    const link = `${url}#channel=c&pin=${OTHER_PIN}`;
    await attempt(new Client(link, { ...options, WebSocket: Trusting }));
    assert.equal((await end()) !== '', name === 'IP:127.0.0.1');
  }
});

test('HTTP requests check the pin', async (t) => {
  const { url, pin, end } = await serve(t);
  const remove = (pin) => {
    const w = world({ url: `${url}#pin=${pin}` });
    w.client.connect();
    w.open();
    answer(w, { accepted: 0, start: 0, keep: 'off' });
    return w.client.delete(`${A}.1`);
  };
  await assert.rejects(remove(OTHER_PIN), ({ cause }) => /match the pin/.test(cause.message));
  assert.equal(await CLOCK.reach(url, OTHER_PIN), false);
  assert.equal(await remove(pin), 'deleted');
  assert.equal(await CLOCK.reach(url, pin), true);
  assert.deepEqual((await end()).match(/^[A-Z]+(?= \/)/gm), ['DELETE', 'GET']);
});

test('a client that retries a certificate error warns once', async (t) => {
  const { url } = await serve(t);
  const clock = { random: () => -0.99 }; // shortens the backoff
  const retrying = { name: 'a', WebSocket, clock };
  for (const client of [new Client(`${url}#channel=c`, retrying), new Feed(url, 'c', retrying)]) {
    const warn = t.mock.method(console, 'warn', () => {});
    client.connect();
    for (let failures = 0; failures < 2;) {
      const [{ status }] = await once(client, 'status');
      if (status === 'waiting') failures += 1;
    }
    client.close();
    assert.equal(warn.mock.callCount(), 1);
    assert.match(warn.mock.calls[0].arguments[0], /self-signed certificate.* pin=/);
    warn.mock.restore();
  }
});

test('a damaged pin is an error, except in a browser', (t) => {
  const link = `wss://h/#channel=c&pin=${OTHER_PIN.slice(1)}`;
  assert.throws(() => new Client(link, options), /copy the whole link/);
  assert.throws(() => new Feed('wss://h/#pin=', 'c', options), /copy the whole link/);
  t.mock.method(process, 'getBuiltinModule', () => undefined);
  assert.equal(new Client(link, options).channel, 'c');
});

test('changed links keep the pin', () => {
  for (const link of [
    `https://h/#channel=c&pin=${OTHER_PIN}.`,
    `See <https://h/#pin=${OTHER_PIN}&secret=${SECRET}>`,
    `https://h/%23pin%3D${OTHER_PIN}%26key%3D${KEY}`,
  ]) {
    const { address, pin } = parseLink(link);
    assert.deepEqual([address, pin], ['https://h/', OTHER_PIN]);
  }
});
