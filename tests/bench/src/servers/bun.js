// SPDX-License-Identifier: MPL-2.0

/**
 * @file The least that Bun must do to serve the benchmark's Mles clients, with the publish/subscribe
 * of its built-in uWebSockets. It has no history, limits or checks.
 *
 * Usage: bun bun.js PORT CERTIFICATE KEY
 */

/* global Bun */

/** @typedef {{ channel: string | null }} Session The channel is null until the header arrives. */

const [port, certificate, key] = process.argv.slice(2);

/**
 * Upgrades a request. Bun confirms the client's subprotocol by itself.
 * @param {Request} request
 * @param {import('bun').Server<Session>} server
 * @returns {Response | undefined}
 */
function upgrade(request, server) {
  const isUpgraded = server.upgrade(request, { data: { channel: null } });
  return isUpgraded ? undefined : new Response(null, { status: 426 });
}

/**
 * Joins the channel that the first frame names, and sends later frames to the other members.
 * @param {import('bun').ServerWebSocket<Session>} socket
 * @param {string | Buffer} frame
 */
function receive(socket, frame) {
  const session = socket.data;
  if (session.channel === null) {
    session.channel = String(JSON.parse(frame.toString()).channel);
    socket.subscribe(session.channel);
  } else {
    socket.publish(session.channel, frame);
  }
}

Bun.serve({
  hostname: '127.0.0.1',
  port: Number(port),
  development: false,
  tls: { cert: Bun.file(certificate), key: Bun.file(key) },
  fetch: upgrade,
  websocket: {
    message: receive,
    perMessageDeflate: false,
    idleTimeout: 0,
    sendPings: false,
    // Bun drops messages beyond this limit.
    backpressureLimit: 2 ** 30,
  },
});
