// SPDX-License-Identifier: MPL-2.0
//
// Links that were changed on their way.
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import test from 'node:test';

import { Feed } from './feed.js';
import { Client, describeKey, isPrivateLink, parseLink } from './mles.js';
import { PrivateClient, parsePrivateLink } from './private.js';

const KEY = 'abcdefghijklmnopqrstuvwxyz';
const SECRET = 'AAECAwQFBgcICQoLDA0ODxAREhMUFRYXGBkaGxwdHh8';

/** Reads a link into the form that the vectors use. */
function resultOf(link) {
  let parts;
  try {
    parts = isPrivateLink(link) ? parsePrivateLink(link) : parseLink(link);
  } catch (error) {
    assert.ok(error instanceof TypeError);
    return { is: 'refused' };
  }
  const fields = ['channel', 'key', 'name', 'title', 'secret'].map((it) => [it, parts[it] || null]);
  return { address: parts.address, ...Object.fromEntries(fields), read: parts.isReadOnly };
}

test('the vectors of links', () => {
  const cases = JSON.parse(readFileSync(new URL('../spec/vectors/links.json', import.meta.url)));
  assert.ok(cases.length > 0);
  for (const { id, input, expect } of cases) assert.deepEqual(resultOf(input.link), expect, id);
});

test('a hand-made key keeps the punctuation at its end', () => {
  for (const mark of `.,;:!?)]>"'*/`) {
    assert.equal(parseLink(`https://h/#channel=c&key=hunter2${mark}`).key, `hunter2${mark}`);
  }
  assert.equal(parseLink('<https://h/#channel=c&key=hunter2!>').key, 'hunter2!');
  assert.equal(parseLink(`https://h/#key=${KEY}%21`).key, `${KEY}!`);
});

test('a handwritten link keeps a lone mark at its end', () => {
  assert.equal(parseLink("https://h/#channel=rock'").channel, "rock'");
  assert.equal(parseLink('https://h/#channel=c&name=<a>').name, '<a>');
});

test('a private client keeps the dot at the end of a bound name', () => {
  const link = `https://h/#secret=${SECRET}&key=${KEY}&name=Alice%20M%2E`;
  assert.equal(new PrivateClient(link, { WebSocket: class {} }).name, 'Alice M.');
});

test('a secret is not the name of a channel', async () => {
  const options = { name: 'a', key: KEY, WebSocket: class {} };
  const refusal = /looks like the secret/;
  assert.throws(() => new Client('wss://h', { ...options, channel: `${SECRET}\n` }), refusal);
  assert.throws(() => new Client(`wss://h/#channel=${SECRET}`, options), refusal);
  assert.throws(() => new Feed('wss://h', `a, ${SECRET}*`, options), refusal);
  await assert.rejects(describeKey(`wss://h/#channel=${SECRET}`, options), refusal);
  for (const channel of [SECRET.toLowerCase(), `${SECRET.slice(0, -1)}9`]) {
    assert.equal(new Client('wss://h', { ...options, channel }).channel, channel);
  }
});

test('a long tail is removed', () => {
  assert.equal(parseLink(`https://h/#key=${KEY}${'.'.repeat(10_000)}`).key, KEY);
});
