// SPDX-License-Identifier: MPL-2.0
//
// Reads many channels over one connection (spec/feeds.md). feed.d.ts documents the interface.

import {
  CLOCK,
  Download,
  SECRET_AS_CHANNEL,
  addressOf,
  authOf,
  couldBeSecret,
  describeKey,
  explainClose,
  faultOf,
  isPrivateLink,
  newToken,
  openSocket,
  parseLink,
  pinOf,
  retryDelay,
  splitFrame,
  warnOfCertificate,
  warnOfUnknown,
  whyUnreachable,
} from './mles.js';

/**
 * @typedef {import('./feed.js').FeedOptions} FeedOptions
 *
 * @typedef {object} Connection
 * @property {WebSocket} socket
 * @property {string} token
 * @property {string} mark The text that ends the replay.
 * @property {'dialing' | 'asking' | 'replay' | 'live'} stage `asking` lasts until the confirmation.
 * @property {string} [newest] The cursor of the confirmation.
 * @property {Download} [download]
 * @property {number} [confirmedAt]
 * @property {boolean} [isRenewal] It replaces a silent connection, without a change of status.
 */

const OPTIONS = ['name', 'key', 'last', 'cursor', 'retryFirst', 'WebSocket', 'clock'];
const PATTERNS_MAX = 64;
const HEADER_MAX = 4096; // bytes (H2.1)
const REPLAY_MAX = 10_000; // messages (Z2.3)
/** Each message has up to two keys, and a replay may repeat all its messages. */
const SEEN_MAX = 2 * REPLAY_MAX;
/** From dialing to the confirmation. */
const CONFIRM_MS = 20_000;
/** A WebSocket cannot send pings, so a new connection replaces one that is silent for so long. */
const SILENCE_MS = 60_000;
const SILENCE_MAX_MS = 60 * 60_000;
/** After a connection has lasted so long, the backoff starts again. */
const STABLE_MS = 10_000;
/** A timer can fire slightly early. */
const TIMER_SLACK_MS = 1000;
const CURSOR = /^[0-9A-Za-z]{12}$/;
/** The close reasons that a bound key gets under another name. */
const WRONG_NAME = /^this key (is for another name|may not list)/;
const MAY_BE_OLD = 'The server may be too old to support feeds.';

/** @type {(value: unknown) => value is string} */
const isCursor = (value) => typeof value === 'string' && CURSOR.test(value);

/** @param {string | readonly string[]} channels */
function listOf(channels) {
  const encode = (/** @type {string} */ pattern) =>
    pattern.replace(/[%,]|\*(?!$)/g, (it) => `%${it.charCodeAt(0).toString(16).toUpperCase()}`);
  const patterns = typeof channels === 'string' ? channels.split(/\s*,\s*/) : channels.map(encode);
  if (patterns.length === 0 || patterns.length > PATTERNS_MAX || patterns.includes('')) {
    throw new TypeError(`A feed needs 1 to ${PATTERNS_MAX} channels or prefixes.`);
  }
  if (patterns.some((pattern) => couldBeSecret(pattern.replace(/\*$/, '')))) {
    throw new TypeError(SECRET_AS_CHANNEL);
  }
  return patterns.join(',');
}

export class Feed extends EventTarget {
  /** @type {import('./mles.js').Status} */
  status = 'idle';
  live = false;
  /** @type {string | undefined} */
  cursor;

  #key;
  /** The name is only the default, and the server has not been asked for that of the key. */
  #mayAskName;
  #last;
  #retryFirst;
  #WebSocket;
  #pin;
  #clock;
  /** @type {Connection | null} */
  #connection = null;
  /** @type {Connection | null} Keeps delivering until its replacement is confirmed. */
  #silent = null;
  /** @type {Set<string>} */
  #seen = new Set();
  #wasConfirmed = false;
  /** The messages from before the first connection are delivered. */
  #hasHistory;
  #tries = 0;
  /** Why the last connection has ended. */
  #problem = '';
  /** Grows while replays fall silent, because a large message may need longer. */
  #silence = SILENCE_MS;
  #cancelTimer = () => {};
  #onOnline = () => this.connect();

  /**
   * @param {string | URL} link
   * @param {string | readonly string[]} channels
   * @param {FeedOptions & { clock?: Partial<typeof CLOCK> }} [options]
   */
  constructor(link, channels, options = {}) {
    super();
    if (isPrivateLink(String(link))) throw new TypeError('A feed cannot read a private channel.');
    warnOfUnknown(options, OPTIONS);
    const found = parseLink(String(link));
    const { key = found.key, last = REPLAY_MAX, cursor = undefined, retryFirst = true } = options;
    const boundName = key !== '' && key === found.key ? found.name : '';
    this.name = boundName || (options.name ?? (found.name || 'feed'));
    this.list = listOf(channels);
    this.url = addressOf(found.address);
    this.cursor = cursor ?? undefined;
    this.#hasHistory = this.cursor !== undefined;
    this.#key = key;
    this.#pin = pinOf(found);
    this.#mayAskName = key !== '' && options.name === undefined && found.name === '';
    this.#last = last;
    this.#retryFirst = retryFirst;
    this.#WebSocket = options.WebSocket ?? globalThis.WebSocket;
    this.#clock = { ...CLOCK, ...options.clock };
    const problem = this.#findProblem();
    if (problem !== '') throw new TypeError(problem);
  }

  #findProblem() {
    if (typeof this.#WebSocket !== 'function') {
      return "There is no WebSocket here: pass the class of the package 'ws' as the option `WebSocket`.";
    }
    if (!Number.isSafeInteger(this.#last) || this.#last < 0) {
      return 'The option `last` must be a whole number.';
    }
    if (this.cursor !== undefined && !isCursor(this.cursor)) {
      return 'The cursor is damaged: pass the unchanged text of `feed.cursor`.';
    }
    const longest = this.#header(newToken(), newToken(), '0'.repeat(12));
    if (new TextEncoder().encode(longest).length > HEADER_MAX) {
      return 'The list of channels is too long.';
    }
    return faultOf({ name: this.name, channel: this.list, key: this.#key });
  }

  connect() {
    this.#drop();
    globalThis.addEventListener?.('online', this.#onOnline);
    this.#dial();
    this.#setStatus('connecting');
  }

  close() {
    this.#drop();
    globalThis.removeEventListener?.('online', this.#onOnline);
    this.status = 'idle';
  }

  /**
   * @param {string} token
   * @param {string} mark
   * @param {string | undefined} cursor
   */
  #header(token, mark, cursor) {
    return JSON.stringify({
      uid: this.name,
      channel: this.list,
      auth: this.#key === '' ? undefined : authOf(`${this.name}\0`, this.list, this.#key), // Z1.2
      feed: true,
      watch: cursor === undefined && !this.#hasHistory ? this.#last : REPLAY_MAX,
      cursor,
      entries: token,
      live: mark,
    });
  }

  #dial(isRenewal = false) {
    const socket = openSocket(this.#WebSocket, this.url, this.#pin);
    /** @type {Connection} */
    const connection = {
      socket,
      token: newToken(),
      mark: newToken(),
      stage: 'dialing',
      isRenewal,
    };
    let cause = '';
    this.#connection = connection;
    socket.binaryType = 'arraybuffer';
    socket.on?.('upgrade', (/** @type {unknown} */ response) => {
      connection.download = new Download(socket, response, this.#clock);
    });
    socket.onopen = () => {
      connection.stage = 'asking';
      socket.send(this.#header(connection.token, connection.mark, this.cursor));
    };
    socket.onmessage = (/** @type {MessageEvent} */ { data }) =>
      this.#receive(connection, typeof data === 'string' ? data : new Uint8Array(data));
    socket.onerror = (/** @type {{ message?: string }} */ error) => (cause = error.message ?? '');
    socket.onclose = (/** @type {CloseEvent} */ { code, reason }) => {
      if (connection === this.#connection) this.#closed(connection, code, reason, cause);
    };
    this.#after(CONFIRM_MS, () => this.#closed(connection, 1006, '', cause));
  }

  /**
   * @param {Connection} connection
   * @param {string | Uint8Array} frame
   */
  #receive(connection, frame) {
    if (frame === connection.token) return;
    const [envelope, data] = splitFrame(frame);
    if (connection.stage === 'asking') return this.#confirm(connection, envelope);
    if (frame === connection.mark) this.#silence = SILENCE_MS;
    if (connection === this.#connection) this.#watchSilence(connection);
    if (frame === connection.mark) {
      connection.stage = 'live';
      this.cursor = connection.newest ?? this.cursor;
      this.#hasHistory = true;
      if (this.live) return;
      this.live = true;
      this.#emit('live', {});
    } else if (envelope.gap === true && envelope.uid === undefined) {
      this.#emit('gap', {});
    } else if (Array.isArray(envelope.deleted)) {
      this.#deleted(envelope.channel, envelope.deleted);
    } else if (typeof envelope.at === 'string' && typeof envelope.channel === 'string') {
      this.#message(connection, envelope, data);
    }
  }

  /**
   * Takes the first frame after the token, which must be the confirmation (Z3.3).
   *
   * @param {Connection} connection
   * @param {Record<string, any>} envelope
   */
  #confirm(connection, { feed: isFeed, cursor, gap }) {
    if (isFeed !== true) {
      return this.#giveUp('closed', { text: `The feed was not confirmed. ${MAY_BE_OLD}` });
    }
    hangUp(this.#silent);
    this.#silent = null;
    connection.stage = 'replay';
    connection.newest = isCursor(cursor) ? cursor : undefined;
    connection.confirmedAt = this.#clock.now();
    this.#wasConfirmed = true;
    this.#watchSilence(connection);
    if (!connection.isRenewal) this.#setStatus('joined');
    if (gap === true && connection === this.#connection) this.#emit('gap', {});
  }

  /**
   * @param {Connection} connection
   * @param {Record<string, any>} envelope
   * @param {string | Uint8Array | undefined} data
   */
  #message({ stage }, { channel, cursor, uid, ts, at: id, sent }, data) {
    if (isCursor(cursor)) this.cursor = cursor;
    // After a crash of the server, a sender repeats a message under a new id (E4.1).
    const keys = [id, ...(typeof sent === 'string' ? [sent] : [])].map((it) => `${it} ${channel}`);
    if (keys.some((key) => this.#seen.has(key))) return;
    for (const key of keys) this.#seen.add(key);
    if (this.#seen.size > 2 * SEEN_MAX) this.#seen = new Set([...this.#seen].slice(-SEEN_MAX));
    const when = stage === 'live' ? 'live' : this.#hasHistory ? 'missed' : 'history';
    this.#emit('message', { channel, cursor, data, uid, id, time: Math.floor(ts / 1000), when });
  }

  /**
   * @param {string} channel
   * @param {import('./mles.js').Range[]} ranges
   */
  #deleted(channel, ranges) {
    const includes = (/** @type {string} */ id) => {
      const [server, digits] = id.split('.');
      const number = Number(digits);
      return ranges.some((it) => it.server === server && it.low <= number && number <= it.high);
    };
    this.#emit('deleted', { channel, ranges, includes });
  }

  /** @param {Connection} connection */
  #watchSilence(connection) {
    const { download } = connection;
    download?.reset();
    const look = () => {
      if (download?.keepAlive()) {
        return this.#after(Math.max(SILENCE_MS, download.pingIn + TIMER_SLACK_MS), look);
      }
      if (connection.stage === 'replay')
        this.#silence = Math.min(SILENCE_MAX_MS, 2 * this.#silence);
      [this.#silent, this.#tries] = [connection, 0];
      this.#dial(true);
    };
    this.#after(download === undefined ? this.#silence : SILENCE_MS, look);
  }

  /**
   * @param {Connection} connection
   * @param {number} code
   * @param {string} reason
   * @param {string} cause Why the WebSocket has failed, if its class tells.
   */
  #closed({ stage, confirmedAt = Infinity }, code, reason, cause) {
    const opened = stage !== 'dialing';
    const { retry, text: explanation } = explainClose(code, opened, reason);
    // An old server refuses the `auth` of a feed, or stays silent.
    const mayBeOld = !this.#wasConfirmed && opened && (code === 4001 || code === 1006);
    const sentence = opened ? explanation : whyUnreachable(this.url, cause, this.#pin);
    const details = {
      code,
      reason,
      opened,
      text: `${sentence}${mayBeOld ? ` ${MAY_BE_OLD}` : ''}`,
    };
    if (code === 4000) {
      return this.#giveUp('refused', {
        ...details,
        text: 'The server does not accept this name or list of channels.',
      });
    }
    if (code === 4001 && this.#mayAskName && WRONG_NAME.test(reason)) return this.#askName(details);
    if (code === 4001) return this.#giveUp('refused', details);
    if (!retry || !(this.#retryFirst || this.#wasConfirmed)) return this.#giveUp('closed', details);
    warnOfCertificate(details.text, this.#problem);
    this.#problem = details.text;
    this.#drop();
    if (this.#clock.now() - confirmedAt >= STABLE_MS) this.#tries = 0;
    const retryIn = retryDelay(this.#tries, this.#clock.random());
    this.#tries += 1;
    this.#after(retryIn, () => this.connect());
    this.#setStatus('waiting', { ...details, retryIn });
  }

  /**
   * Connects again under the name that the key is bound to (A12.1).
   *
   * @param {object} refusal What to report if there is no such name.
   */
  async #askName(refusal) {
    const connection = this.#connection;
    this.#cancelTimer();
    const options = { key: this.#key, WebSocket: this.#WebSocket, clock: this.#clock };
    const link = this.#pin === '' ? this.url : `${this.url}#pin=${this.#pin}`;
    const description = await describeKey(link, options).catch(() => undefined);
    if (connection === null || connection !== this.#connection) return;
    if (description === undefined) return void this.#closed(connection, 1006, '', '');
    this.#mayAskName = false;
    if (description?.name === undefined) return this.#giveUp('refused', refusal);
    this.name = description.name;
    this.connect();
  }

  /**
   * @param {'closed' | 'refused'} status
   * @param {object} details
   */
  #giveUp(status, details) {
    this.close();
    this.#setStatus(status, details);
  }

  #drop() {
    this.#cancelTimer();
    hangUp(this.#connection);
    hangUp(this.#silent);
    [this.#connection, this.#silent, this.live] = [null, null, false];
  }

  /**
   * Replaces the only timer.
   *
   * @param {number} ms
   * @param {() => void} run
   */
  #after(ms, run) {
    this.#cancelTimer();
    this.#cancelTimer = this.#clock.after(ms, run);
  }

  /** @param {import('./mles.js').Status} status */
  #setStatus(status, details = {}) {
    this.status = status;
    this.#emit('status', { status, ...details });
  }

  /**
   * @param {string} type
   * @param {object} fields
   */
  #emit(type, fields) {
    this.dispatchEvent(Object.assign(new Event(type), fields));
  }
}

/** @param {Connection | null} connection */
function hangUp(connection) {
  if (connection === null) return;
  const { socket } = connection;
  socket.onopen = socket.onmessage = socket.onclose = null;
  socket.close(1000);
}

/**
 * @param {string | URL} link
 * @param {string | readonly string[]} channels
 * @param {FeedOptions} [options]
 */
export function feed(link, channels, options) {
  const opened = new Feed(link, channels, options);
  opened.connect();
  return opened;
}
