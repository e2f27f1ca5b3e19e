// SPDX-License-Identifier: MPL-2.0
//
// The JavaScript library of 0.2.0 wrote `position.json` and `cursor`, connected to a scripted server.

import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import test from 'node:test';

import { Feed } from '../../../../javascript/feed.js';
import { Client } from '../../../../javascript/mles.js';

/** @param {string} file */
const read = (file) => readFileSync(new URL(file, import.meta.url), 'utf8');

/** @param {(WebSocket: Function) => Client | Feed} create */
function firstHeader(create) {
  let socket, header;
  class WebSocket {
    constructor() {
      socket = this;
    }
    send(frame) {
      header = JSON.parse(frame);
    }
    close() {}
  }
  const reader = create(WebSocket);
  reader.connect();
  socket.onopen();
  reader.close();
  return header;
}

test('a client resumes at a position of 0.2.0', () => {
  const options = { name: 'a', channel: 'c', position: read('position.json') };
  const { since, start, notices } = firstHeader(
    (WebSocket) => new Client('wss://localhost', { ...options, WebSocket }),
  );
  assert.deepEqual(
    [since, start, notices],
    ['9a0be2c41d70.7 4f1c09ab77e2.812', 1766556000000000, '00c0ffee'],
  );
});

test('a feed resumes at a cursor of 0.2.0', () => {
  const { cursor } = firstHeader(
    (WebSocket) => new Feed('wss://localhost', 'c', { cursor: read('cursor'), WebSocket }),
  );
  assert.equal(cursor, '8EddKPmctmDK');
});
