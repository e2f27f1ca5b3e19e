// SPDX-License-Identifier: MPL-2.0
//
// Sends one large message over HTTP, exactly once (spec/http.md, Q6).

import { authorizationOf, retryDelay } from '../mles.js';
import { Watchdog } from './archive.js';
import { privateIdOf } from './entry.js';

/**
 * @typedef {object} Ticket What a later page needs to continue an upload.
 * @property {string} token
 * @property {string} session The session ID of a private message (D3.1).
 * @property {string} [sent] Identifies the message's entry.
 * @property {string} [id] Of a private message.
 * @property {boolean} [isCancelled]
 *
 * @typedef {{ headers: Record<string, string>, signal: AbortSignal }} Request
 * @typedef {(url: string, request: Request, body: Uint8Array, progress: (bytes: number) => void) => Promise<Response>} Post
 *
 * @typedef {object} Route
 * @property {() => { url: string, key: string } | null} address Null if HTTP cannot reach the channel.
 * @property {typeof fetch} fetch
 * @property {Post} post
 * @property {(bytes: number) => boolean} isTooLarge
 * @property {import('./archive.js').GetKeys} [keys]
 *
 * @typedef {'accepted' | 'unstored' | 'cancelled' | 'blocked' | 'unknown'} Result After `blocked`,
 *   the message has certainly not arrived. After `unknown`, it may have.
 * @typedef {{ status: number, wait?: number, state?: string, sent?: string, id?: string }} Reply
 */

/** A browser reports no progress while the network's buffers drain. */
const DRAIN_MS = 300_000;
/** Broken uploads to a reachable server, after which a proxy is the likely cause. */
const BREAKS_MAX = 3;

/** @param {Reply} reply */
const isTemporary = ({ status }) => [0, 408, 409, 429].includes(status) || status >= 500;

export class Upload {
  /** @type {number | null} The bytes that have left, or null between two attempts. */
  progress = null;
  /** @type {string | undefined} The server's ID, if the response has arrived. */
  entryId;

  #ticket;
  #route;
  #changed;
  #isStopped = false;
  /** Ends the present request or pause. */
  #interrupt = () => {};

  /**
   * @param {import('./outbox.js').Item} item
   * @param {Ticket} ticket
   * @param {Route} route
   * @param {() => void} changed An attempt has begun or ended.
   */
  constructor(item, ticket, route, changed) {
    this.item = item;
    this.#ticket = ticket;
    this.#route = route;
    this.#changed = changed;
  }

  /** Continues at once, because the user has cancelled, or the network is back. */
  wake() {
    if (this.progress === null || this.#ticket.isCancelled) this.#interrupt();
  }

  stop() {
    this.#isStopped = true;
    this.#interrupt();
  }

  /** @returns {Promise<Result>} */
  async run() {
    const ticket = this.#ticket;
    const body = await this.#body();
    for (let [tries, breaks] = [0, 0]; !this.#isStopped; tries += 1) {
      const { isCancelled } = ticket;
      const isBlocked = breaks >= BREAKS_MAX;
      let reply = await this.#ask(isCancelled || isBlocked ? 'DELETE' : 'GET');
      if (this.#isStopped) break;
      ticket.sent ??= reply.sent;
      if (reply.state === 'accepted') return 'accepted';
      if (reply.state === 'cancelled')
        return isBlocked && !ticket.isCancelled ? 'blocked' : 'cancelled';
      if (reply.state !== 'open') {
        if (!isTemporary(reply)) return this.item.wasTried ? 'unknown' : 'blocked';
        if (!isBlocked) breaks = 0;
      } else if (!ticket.isCancelled) {
        reply = await this.#post(body);
        this.entryId = reply.id;
        if (reply.id !== undefined) return reply.status === 200 ? 'accepted' : 'unstored';
        if (!reply.wait) breaks += isTemporary(reply) ? 1 : BREAKS_MAX;
      }
      if (isTemporary(reply) && isCancelled === ticket.isCancelled && !this.#isStopped) {
        await this.#pause(reply.wait || retryDelay(tries, Math.random()));
      }
    }
    return 'unknown';
  }

  /** The same fields give the same encrypted bytes (D1.2). */
  async #body() {
    const { name, data, time: clock } = this.item;
    const keys = await this.#route.keys?.();
    if (keys === undefined) return /** @type {Uint8Array} */ (data);
    const sealed = await keys.seal({ session: this.#ticket.session, number: 0, clock, name, data });
    this.#ticket.id = privateIdOf(sealed);
    return sealed;
  }

  /** @param {number} ms */
  #pause(ms) {
    return new Promise((resolve) => {
      const timer = setTimeout(resolve, ms);
      this.#interrupt = () => resolve(clearTimeout(timer));
    });
  }

  /** @param {string} method */
  #ask(method) {
    const { fetch } = this.#route;
    return this.#exchange((url, request) =>
      fetch(url, { ...request, method, redirect: 'manual', cache: 'no-store' }),
    );
  }

  /** @param {Uint8Array} body */
  async #post(body) {
    this.progress = 0;
    this.#changed();
    const reply = await this.#exchange((url, request, watchdog) =>
      this.#route.post(url, request, body, (bytes) => {
        this.progress = Math.min(bytes, this.item.entry.size);
        watchdog.restart(bytes < body.length ? undefined : DRAIN_MS);
      }),
    );
    this.progress = null;
    this.#changed();
    return reply;
  }

  /**
   * @param {(url: string, request: Request, watchdog: Watchdog) => Promise<Response>} send
   * @returns {Promise<Reply>} The status is 0 without a complete response.
   */
  async #exchange(send) {
    const address = this.#route.address();
    if (address === null) return { status: 404 };
    const { url, key } = address;
    const headers = {
      'Mles-Token': this.#ticket.token,
      ...(key !== '' && { Authorization: authorizationOf(key) }),
    };
    const watchdog = new Watchdog();
    this.#interrupt = () => watchdog.abort();
    try {
      const response = await send(url, { headers, signal: watchdog.signal }, watchdog);
      const text = await response.text();
      const status = response.type === 'opaqueredirect' ? 302 : response.status;
      const wait = 1000 * Number(response.headers.get('Retry-After'));
      return { ...(response.ok && text.startsWith('{') && JSON.parse(text)), status, wait };
    } catch {
      return { status: 0 };
    } finally {
      watchdog.stop();
    }
  }
}
