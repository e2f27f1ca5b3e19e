// SPDX-License-Identifier: MPL-2.0
//
// The JavaScript and Python libraries of 0.3.0 wrote these positions after the message `two` of
// `../../19bd7851/files/history.db`. The tests beside that file check which messages follow.

import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import test from 'node:test';

import { Client } from '../../../../javascript/mles.js';

for (const file of ['position.json', 'position-python.json']) {
  test(`a client resumes at ${file} of 0.3.0, and drops the copy of a known message`, () => {
    const position = readFileSync(new URL(file, import.meta.url), 'utf8');
    const { since, sent, start } = JSON.parse(position);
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
    const options = { name: 'a', channel: 'family', position, WebSocket };
    const client = new Client('wss://localhost', options);
    const received = [];
    client.addEventListener('message', ({ data }) => received.push(data));
    client.connect();
    socket.onopen();
    const [sender] = sent.split('.');
    const entries = ['copy', 'new'].map((text, index) => {
      const [at, sent] = ['4f1c09ab77e2', sender].map((id) => `${id}.${index + 1}`);
      return `${JSON.stringify({ uid: 'Anna', ts: start + 1e9, at, sent })}\n${text}`;
    });
    for (const data of [header.entries, '{"accepted":0}\n', ...entries, header.live]) {
      socket.onmessage({ data });
    }
    client.close();
    assert.equal(header.since, since);
    assert.deepEqual(received, ['new']);
  });
}
