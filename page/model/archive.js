// SPDX-License-Identifier: MPL-2.0
//
// Reads a channel's history from the server over HTTP (spec/history.md, V6).

import { authorizationOf } from '../mles.js';
import {
  INLINE_BYTES_MAX,
  PRIVATE_INLINE_BYTES_MAX,
  newEntry,
  privateIdOf,
  serverIdOf,
} from './entry.js';

/**
 * @typedef {import('./entry.js').Entry} Entry
 * @typedef {import('./entry.js').Payload} Payload
 * @typedef {{ entries: Entry[], next: string | null, endsWithGap?: boolean }} Page `next` selects
 *   the next older page.
 * @typedef {() => Promise<import('../private.js').Keys>} GetKeys
 * @typedef {{ envelope: import('./entry.js').Envelope, uid: string, size: number }} Stub
 *
 * @typedef {object} Text A message without the details of an entry.
 * @property {string} id
 * @property {string | undefined} serverId
 * @property {string | undefined} uid
 * @property {number} time The server's time in milliseconds.
 * @property {Payload | null} data
 * @property {boolean} followsGap
 */

const PAGE_SIZE = 100;
const TEXT_PAGE_SIZE = 1000;
const STALL_MS = 60_000;
/** Pages without a readable message that one call skips. */
const EMPTY_PAGES_MAX = 20;
const PROBES_MAX = 60;
/** The end of a payload, which contains the name and the caption of a file (spec/chat.md). */
const TRAILER_BYTES = 1024 + 12_288;

/** Aborts a request that makes no progress. */
export class Watchdog extends AbortController {
  #timer = 0;

  constructor(ms = STALL_MS) {
    super();
    this.restart(ms);
  }

  restart(ms = STALL_MS) {
    this.stop();
    this.#timer = setTimeout(() => this.abort(), ms);
  }

  stop() {
    clearTimeout(this.#timer);
  }
}

/**
 * A browser opens few connections, so a request without a response may only wait for other downloads.
 *
 * @type {Set<Watchdog>}
 */
const unanswered = new Set();

export class ArchiveError extends Error {
  /** @param {number} status The HTTP status, or 0 without a usable response. */
  constructor(status) {
    super(`The history could not be read (${status}).`);
    this.status = status;
  }
}

/** @param {unknown} error */
export const isGone = (error) => error instanceof ArchiveError && [404, 410].includes(error.status);

/** @param {number} position Selects the messages before it, like the `next` of a page. */
const cursorAt = (position) => `${position}-000000000000.1`;

/** @param {string} time In RFC 3339 format. */
function parseTime(time) {
  const [, seconds, fraction = ''] = /^(.*?)(?:\.(\d+))?Z$/.exec(time) ?? [];
  return Date.parse(`${seconds}Z`) * 1000 + Number(fraction.padEnd(6, '0').slice(0, 6));
}

/** @param {string} base64 */
export function decodeBase64(base64) {
  const text = atob(base64);
  const bytes = new Uint8Array(text.length);
  for (let at = 0; at < text.length; at += 1) bytes[at] = text.charCodeAt(at);
  return bytes;
}

export class Archive {
  /** @type {boolean | undefined} Whether pages contain the edits of their messages (V11.4). */
  isCurrent = undefined;

  #relate;
  #url;
  #key;
  #keys;
  #fetch;
  /** @type {Map<string, string>} Where a call that has found only unreadable messages ended. */
  #skipped = new Map();

  /**
   * @param {object} options
   * @param {string} options.url The result of `messagesUrl()`.
   * @param {string} options.key
   * @param {GetKeys} [options.keys] For a private channel.
   * @param {typeof fetch} [options.fetch]
   * @param {(entries: Entry[], originals: Entry[]) => void} [options.relate] Gets the edits,
   *   retractions and reactions in and for each page, and the originals of its edits.
   */
  constructor({ url, key, keys, fetch: send = (...request) => fetch(...request), relate }) {
    this.#relate = relate;
    if (keys !== undefined) this.isCurrent = false;
    this.#url = url;
    this.#key = key;
    this.#keys = keys;
    this.#fetch = send;
  }

  /** The server cannot search encrypted messages, and must not learn the search words. */
  get canSearch() {
    return this.#keys === undefined;
  }

  /**
   * Returns the page before a position. The page is empty only at the start of the history.
   *
   * @param {string} position `now`, an ID, a time, or the `next` of a page.
   * @returns {Promise<Page>}
   */
  async before(position) {
    /** @type {Page} */
    let page = { entries: [], next: this.#skipped.get(position) ?? position };
    for (let count = 0; page.entries.length === 0 && page.next !== null; count += 1) {
      if (count === EMPTY_PAGES_MAX) {
        if (position !== 'now') this.#skipped.set(position, page.next);
        throw new ArchiveError(0);
      }
      const older = await this.#page({ before: page.next });
      page = { ...older, endsWithGap: page.endsWithGap || older.endsWithGap };
    }
    return page;
  }

  /**
   * Returns the page before an entry, even if the server no longer knows the entry.
   *
   * @param {Entry} entry
   */
  async beforeEntry(entry) {
    const id = serverIdOf(entry);
    try {
      if (id !== undefined && !entry.isDeleted) return await this.before(id);
    } catch (error) {
      if (!isGone(error)) throw error;
    }
    return this.before(cursorAt(entry.ts));
  }

  /**
   * Returns a page that continues after a message without a hole. The server only pages backwards,
   * so this looks for a position whose page reaches back to the message.
   *
   * @param {{ ts: number, id?: string }} from The position and the ID of the message.
   * @param {Entry} until A later entry.
   * @param {number} span A guess at the microseconds that half a page covers.
   * @returns {Promise<Page & { reachesEnd: boolean }>} `reachesEnd`: `until` follows the page.
   */
  async after(from, until, span) {
    const indexIn = (/** @type {Page} */ { entries }) =>
      entries.findIndex((entry) => serverIdOf(entry) === from.id);
    const reaches = (/** @type {Page} */ page) =>
      page.next === null || indexIn(page) !== -1 || page.entries[0].ts < from.ts;
    const continues = (/** @type {Page} */ page) =>
      page.entries.slice(indexIn(page) + 1).some(({ ts }) => ts >= from.ts);

    let [low, step] = [from.ts, Math.max(1, Math.round(span))];
    /** @type {Page | null} The earliest page that starts too late. */
    let late = null;
    for (let count = 0; count < PROBES_MAX; count += 1) {
      /** @type {number} */
      const high = late === null ? until.ts : late.entries[0].ts;
      /** @type {number} */
      const time = low + (late === null ? step : Math.min(step, Math.ceil((high - low) / 2)));
      const isLast = time >= high || high - low <= 1;
      /** @type {Page} */
      let page;
      if (!isLast) page = await this.before(cursorAt(time));
      else if (late === null) page = await this.beforeEntry(until);
      else page = await this.before(late.next ?? '');
      if (!reaches(page)) {
        late = page;
        step = Math.max(1, Math.floor((page.entries[0].ts - low) / 2));
      } else if (isLast && late !== null) {
        return { entries: [...page.entries, ...late.entries], next: page.next, reachesEnd: false };
      } else if (isLast || continues(page)) {
        return { ...page, reachesEnd: isLast };
      } else {
        [low, step] = [time, step * 8];
      }
    }
    throw new ArchiveError(0);
  }

  /**
   * Returns the texts before a position that contain all words. The page may be empty.
   *
   * @param {string} words
   * @param {string} position
   * @param {number} count
   */
  search(words, position, count) {
    return this.#page({ before: position, search: words, last: String(count) });
  }

  /**
   * Returns a large page for the search for edits. It may be empty.
   *
   * @param {string} position
   */
  scan(position) {
    return this.#page({ before: position, last: String(TEXT_PAGE_SIZE) });
  }

  /**
   * Returns the page that ends with an entry.
   *
   * @param {Entry} entry
   */
  upTo(entry) {
    return this.#page({ before: cursorAt(entry.ts + 1) });
  }

  /**
   * Returns a large page for a chart, which needs many messages and few details.
   *
   * @param {string} position
   * @returns {Promise<{ texts: Text[], next: string | null }>}
   */
  async texts(position) {
    const { lines, next } = await this.#lines({ before: position, last: String(TEXT_PAGE_SIZE) });
    const keys = await this.#keys?.();
    const open = (/** @type {any} */ { base64 }) => base64 && keys?.open(decodeBase64(base64));
    const opened = keys === undefined ? [] : await Promise.all(lines.map(open));

    const texts = lines.map(({ id, uid, time, payload, gap }, at) => ({
      id: opened[at]?.id ?? id,
      serverId: id,
      uid: opened[at]?.name ?? uid,
      time: Date.parse(time),
      data: (keys === undefined ? payload : opened[at]?.data) ?? null,
      followsGap: gap === true,
    }));
    return { texts, next };
  }

  /**
   * @param {Entry} entry
   * @param {(bytes: number) => void} [progress]
   * @returns {Promise<{ data: Payload, name?: string, clock?: number }>} A private message also has its sender and time.
   */
  async payload(entry, progress) {
    const bytes = await this.#get(`/${serverIdOf(entry)}`, { progress });
    if (this.#keys === undefined) {
      if (bytes.length !== entry.size) throw new ArchiveError(0); // for example, a login page
      const decoder = new TextDecoder('utf-8', { ignoreBOM: true });
      return { data: entry.kind === 'text' ? decoder.decode(bytes) : bytes };
    }
    const opened = await (await this.#keys()).open(bytes);
    if (opened?.id !== entry.id) throw new ArchiveError(0);
    return opened;
  }

  /**
   * Returns the entry for a stub of a private channel (D4.7).
   *
   * @param {Stub} stub
   * @param {number} [timeout] In milliseconds.
   */
  async placeholder({ envelope, uid: claim, size }, timeout) {
    const head = await this.#get(`/${envelope.id}`, { range: '0-15', timeout }).catch((error) => {
      if (!isGone(error)) throw error;
    });
    if (head && head.length !== 16 && head.length !== size) throw new ArchiveError(0);
    const id = head ? privateIdOf(head) : envelope.id;
    const uid = (await (await this.#keys?.())?.openName(claim)) ?? undefined;
    const time = Math.floor(envelope.ts / 1000);
    return Object.assign(newEntry({ id, envelope, uid, time, size, expired: !head }), { claim });
  }

  /**
   * Returns the last bytes of a payload.
   *
   * @param {Entry} entry
   */
  trailer(entry) {
    const range = `${Math.max(0, entry.size - TRAILER_BYTES)}-`;
    return this.#get(`/${serverIdOf(entry)}`, { range });
  }

  /**
   * @param {Record<string, string>} query
   * @returns {Promise<Page>}
   */
  async #page(query) {
    /** @type {Record<string, string>} */
    const current = this.isCurrent === false ? {} : { current: '' };
    const { lines, next, endsWithGap, isCurrent } = await this.#lines({ ...query, ...current });
    this.isCurrent = isCurrent;
    const entriesOf = async (/** @type {any[]} */ some) =>
      (await Promise.all(some.map((line) => this.#entryOf(line)))).flatMap((entry) => entry ?? []);
    try {
      const entries = await entriesOf(lines);
      if (this.#keys === undefined) {
        const changes = lines.flatMap((line) => [line.edits, line.retraction, line.reactions]);
        const related = await entriesOf(changes.flat().filter(Boolean));
        const originals = await entriesOf(lines.flatMap(({ original }) => original ?? []));
        this.#relate?.([...entries, ...related], originals);
      }
      return { entries, next, endsWithGap };
    } catch {
      throw new ArchiveError(0);
    }
  }

  /**
   * @param {Record<string, string>} query
   * @returns {Promise<{ lines: any[], next: string | null, endsWithGap: boolean, isCurrent: boolean }>}
   */
  async #lines(query) {
    const stubs = this.canSearch ? INLINE_BYTES_MAX : PRIVATE_INLINE_BYTES_MAX;
    const defaults = { last: String(PAGE_SIZE), stubs: String(stubs) };
    const parameters = new URLSearchParams(Object.entries({ ...defaults, ...query }));
    const text = new TextDecoder().decode(await this.#get(`?${parameters}`));
    try {
      const lines = text
        .trimEnd()
        .split('\n')
        .map((line) => JSON.parse(line));
      const { next, gap, current } = lines.pop();
      if (next !== null && typeof next !== 'string') throw new TypeError('The page is cut off.');
      return { lines, next, endsWithGap: gap === true, isCurrent: current === true };
    } catch {
      throw new ArchiveError(0);
    }
  }

  /**
   * @param {any} line A line of a page (Q5.1).
   * @returns {Promise<Entry | null>} Null if the message cannot be decrypted.
   */
  async #entryOf(line) {
    const { id, time, position, uid, kind, payload, base64, size, expired, gap, sent } = line;
    const further = { ...(position && { position }), ...(typeof sent === 'string' && { sent }) };
    const envelope = { id, ts: parseTime(time), ...further };
    if (typeof id !== 'string' || typeof uid !== 'string' || Number.isNaN(envelope.ts)) {
      throw new TypeError('The line is malformed.');
    }
    const data = payload ?? (base64 === undefined ? null : decodeBase64(base64));
    let entry;
    if (this.#keys === undefined) {
      entry = newEntry({
        id,
        uid,
        data,
        time: Math.floor(envelope.ts / 1000),
        envelope,
        size,
        kind,
        expired,
      });
      if (data === null && line.corrects)
        [entry.role, entry.target] = ['correction', line.corrects];
    } else if (data === null) {
      if (expired || kind === 'text') return null;
      entry = await this.placeholder({ envelope, uid, size });
      if (entry.payloadState === 'gone') return null;
    } else {
      const opened = await (await this.#keys()).open(data);
      if (opened === null) return null;
      entry = newEntry({ ...opened, uid: opened.name, time: opened.clock, envelope });
    }
    entry.hole = true;
    if (gap === true) entry.gap = 'lost';
    return entry;
  }

  /**
   * The request follows no redirect, because it contains the key. The browser must not cache the
   * response, because a deletion could not reach that cache.
   *
   * @param {string} rest
   * @param {{ range?: string, timeout?: number, progress?: (bytes: number) => void }} [options]
   */
  async #get(rest, { range, timeout, progress } = {}) {
    const headers = {
      ...(range && { Range: `bytes=${range}` }),
      ...(this.#key !== '' && { Authorization: authorizationOf(this.#key) }),
    };
    const watchdog = new Watchdog(timeout);
    if (timeout === undefined) unanswered.add(watchdog);
    try {
      const request = {
        headers,
        signal: watchdog.signal,
        redirect: /** @type {const} */ ('error'),
      };
      const response = await this.#fetch(this.#url + rest, { ...request, cache: 'no-store' });
      unanswered.delete(watchdog);
      const bytes = await readBody(response, (length) => {
        watchdog.restart(timeout);
        for (const other of unanswered) other.restart();
        progress?.(length);
      });
      if (!response.ok) throw new ArchiveError(response.status);
      return bytes;
    } catch (error) {
      throw error instanceof ArchiveError ? error : new ArchiveError(0);
    } finally {
      unanswered.delete(watchdog);
      watchdog.stop();
    }
  }
}

/**
 * @param {Response} response
 * @param {(bytes: number) => void} progress
 */
async function readBody(response, progress) {
  const reader = response.body?.getReader();
  const pieces = [];
  let length = 0;
  for (let piece; (piece = (await reader?.read())?.value);) {
    pieces.push({ piece, at: length });
    length += piece.length;
    progress(length);
  }
  const bytes = new Uint8Array(length);
  for (const { piece, at } of pieces) bytes.set(piece, at);
  return bytes;
}
