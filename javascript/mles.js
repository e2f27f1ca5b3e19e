// SPDX-License-Identifier: MPL-2.0
//
// A client for Mles servers, for browsers and Node.js. README.md beside this file has an example, mles.d.ts the types.
// Ids such as J2.7 are clauses of spec/client.md, those with E of spec/entries.md, and A4 to A7 of spec/access.md.
// Those with V are clauses of spec/history.md, and those with Y of spec/devices.md.
//
// The file has six parts: the protocol, entries, the history, pins, the client, and guessing. Only servers without entries need the last one.

const CONNECT_MS = 15_000; // from connect() to an open WebSocket
const STABLE_MS = 10_000; // after so long a connection counts as a success, and the backoff starts again
const RETRY_MAX_MS = 30_000;
const TAKEN_MAX = 2; // tries after 4002, while the server may still have this client's lost session
const WATCH_MS = 10_000; // between two looks at a connection
const SLEPT_MS = 90_000; // a look that is so late follows a sleep; browsers delay those of hidden pages by up to 60 s
const HIDDEN_MS = 20_000; // a page that was hidden for longer tests its connection
const SILENCE_MS = 60_000; // without a frame or a test, after which a connection is tested
const SILENCE_HIDDEN_MS = 5 * 60_000; // the same, while the page is hidden
const SILENCE_MAX_MS = 60 * 60_000;
const UNHEARD_MS = 10_000; // the same, after something was sent
const LATE_MS = 2_000; // a test that takes longer makes what was sent doubtful
const INCUMBENT_MS = 5_000; // the server gives the older of two connections to answer (J1.3)
const ANSWER_MS = 10_000; // for the server to answer the header of a probe
const CONSENT_MS = 1_000; // without an answer to the header, after which the server has let this client in, or soon will
const CLOSE_MS = 15_000; // for the last receipts, and for the server to answer a close frame
const REPORT_MS = 30_000; // that finish() and close() wait for the next storage report
const REPORT_OFFLINE_MS = 5_000; // without a connection, after which that wait ends early
const REPORT_RETRY_MS = 800; // the longest backoff during that wait
const GIVE_UP_MS = 30_000; // that close() tries to reach the server
const CLOSES_MAX = 3; // close frames without an answer
const SMALL_MAX = 16 * 1024; // bytes of a message that never waits for the server's memory
const PROGRESS_MIN = 1024; // bytes between two looks that show a message in transit; the server's pings are smaller
const [PING_MS, PING_JITTER_MS] = [50_000, 30_000]; // between pings while one message arrives
const HEADER_MAX = 4096; // bytes (H2.1)
const MESSAGE_MAX = 16 * 1024 * 1024; // bytes that a server takes by default (M4.1)
const WS_DEFAULT_MAX = 100 * 2 ** 20; // bytes
const FRAME_MAX = 2 ** 30 + 8192; // bytes of the largest message that a server can be set to take, with its envelope
const NAMES_MAX = 5000;
const OWNERS_MAX = 50; // names in one report (Y1.1)
const UNCONFIRMED = 'The server does not confirm the last messages.';
const SELF_SIGNED = "A self-signed server needs a link with pin=, Node.js 20.16 or newer, and the package 'ws'.";
export const SECRET_AS_CHANNEL = "The channel's name looks like the secret of a private channel, which the server must not see: "
  + 'pass its link to PrivateClient, or choose another name.';

/** When the history is taken to be over without a mark (J2.7): after a pause, at most so long after the opening. */
const PAUSE = {
  answer: { first: 120_000, pause: 120_000, most: 600_000 }, // from the token to K, which may wait 60 s for the archive (V4.3)
  proven: { first: 60_000, pause: 60_000, most: 600_000 }, // ms; the server certainly sends one
  marked: { first: 8_000, pause: 10_000, most: 60_000 }, // the server should have sent one; J1.2 and W1.1 can take 7 s
  unmarked: { first: 2_000, pause: 250, most: 2_000 }, // the server sends none
};

// --- The protocol ---

const utf8 = (text) => new TextEncoder().encode(text);
const sizeOf = (text) => globalThis.Buffer?.byteLength?.(text) ?? utf8(text).length;

/**
 * A list whose first item is cheap to remove. The shift() of a large array moves all other items.
 *
 * @template T
 */
export class Queue {
  #items;
  #head = 0;

  /** @param {T[]} [items] */
  constructor(items = []) { this.#items = items; }

  get length() { return this.#items.length - this.#head; }

  /** @param {number} index */
  at(index) { return this.#items[this.#head + index]; }

  /** @param {T} item */
  push(item) { this.#items.push(item); }

  shift() {
    const item = this.at(0);
    this.#items[this.#head] = undefined;
    this.#head += 1;
    if (2 * this.#head >= this.#items.length) [this.#items, this.#head] = [this.#items.slice(this.#head), 0];
    return item;
  }

  /** @param {number} index Removes the items from this one on, and returns them. */
  splitOff(index) { return this.#items.splice(this.#head + index); }

  /** @param {T} item */
  lastIndexOf(item) { return Math.max(-1, this.#items.lastIndexOf(item) - this.#head); }

  /** @param {(item: T) => unknown} test */
  find(test) {
    for (let index = 0; index < this.length; index += 1) if (test(this.at(index))) return this.at(index);
    return undefined;
  }

  /** @param {(item: T) => unknown} test */
  some(test) { return this.find(test) !== undefined; }

  toArray() { return this.#items.slice(this.#head); }
}

/** A Map that forgets its oldest keys. Finding the first key of a Map gets slower with each deletion, so a queue lists them. */
export class RecentMap extends Map {
  #keys = new Queue();
  #most;

  /** @param {number} most */
  constructor(most) {
    super();
    this.#most = most;
  }

  /** @type {Map['set']} */
  set(key, value) {
    if (!this.has(key)) this.#keys.push(key);
    if (this.#keys.length > this.#most) this.delete(this.#keys.shift());
    return super.set(key, value);
  }
}

/** SipHash-2-4 of bytes under an all-zero key, as a BigInt (A1.1). */
export function siphash24(bytes) {
  const rotate = (x, n) => BigInt.asUintN(64, (x << n) | (x >> (64n - n)));
  const add = (a, b) => BigInt.asUintN(64, a + b);
  let [a, b, c, d] = [0x736f6d6570736575n, 0x646f72616e646f6dn, 0x6c7967656e657261n, 0x7465646279746573n];
  const rounds = (n) => {
    for (; n > 0; n -= 1) {
      a = add(a, b); b = rotate(b, 13n) ^ a; a = rotate(a, 32n);
      c = add(c, d); d = rotate(d, 16n) ^ c;
      a = add(a, d); d = rotate(d, 21n) ^ a;
      c = add(c, b); b = rotate(b, 17n) ^ c; c = rotate(c, 32n);
    }
  };
  const padded = new Uint8Array(bytes.length + 8 - (bytes.length % 8));
  padded.set(bytes);
  padded[padded.length - 1] = bytes.length; // modulo 256
  const view = new DataView(padded.buffer);
  for (let at = 0; at < padded.length; at += 8) {
    const word = view.getBigUint64(at, true);
    d ^= word;
    rounds(2);
    a ^= word;
  }
  c ^= 0xffn;
  rounds(4);
  return a ^ b ^ c ^ d;
}

/** The `auth` member of a header: 16 hexadecimal digits (A1.2). */
export function authOf(name, channel, key = '') {
  return siphash24(utf8(name + channel + key)).toString(16).padStart(16, '0');
}

/** The first frame of a session (H1). `live` is the text that the server sends after the history (J2.7). */
export function headerOf({ name, channel, key = '', live, entries, since, sent, last, start, stubs, notices, push, ...more }) {
  const auth = key === '' ? undefined : authOf(name, channel, key);
  const { device, person, watch, seen, owners, stored, refusals, access, liveStubs, date } = more;
  return JSON.stringify({
    uid: name, channel, auth, live, entries, since, sent, last, start, stubs, notices, push, device, person, watch, seen, owners, stored, access,
    live_stubs: liveStubs, date, refusals,
  });
}

/** 32 bytes in base64url: the form of a secret and of a pin. */
const BYTES_32 = /^[\w-]{42}[AEIMQUYcgkosw048]$/;

/** D2.4. An ordinary name can have the length of a secret, but almost every secret has an uppercase letter. */
export const couldBeSecret = (channel) => BYTES_32.test(trimBy(channel, (letter) => BLANK.test(letter))) && /[A-Z]/.test(channel);

/** What is wrong with a name, channel and key, as a sentence; '' if nothing is. */
export function faultOf({ name, channel, key = '' }) {
  if (typeof name !== 'string' || name === '') return 'The name is missing.';
  if (typeof channel !== 'string' || channel === '') return 'The channel is missing.';
  if (couldBeSecret(channel)) return SECRET_AS_CHANNEL;
  if (typeof key !== 'string') return 'The key is not a text.';
  if (/[\0\p{Surrogate}]/u.test(`${name}\n${channel}\n${key}`)) return 'There is a character that cannot be sent.';
  return utf8(headerOf({ name, channel, key, live: '0'.repeat(32) })).length > HEADER_MAX ? 'The name or the channel is too long.' : '';
}

const FIELD = '(?:channel|key|name|pin|secret|title)';
const EQUALS = '(?:=|%(?:25)*3[dD])';
const BLANK = /[\s\p{Cc}\u200b-\u200f\u202a-\u202e\u2060-\u2064\u2066-\u2069]/u;
const WRAPPER = /["'“”„<>`,;]/;
const EXPOSED_SECRET = /%(25)*23.*secret(=|%(25)*3d)/is;
/** One piece of what a sentence or a mail program appends to a link. */
const TAIL = new RegExp(`(?:[.,;:!?)\\]}>"'*/\\\\…”’»]|${BLANK.source}|%(?:20|09|0A|0D|3E|C2%A0|E2%80%8B))$`, 'iu');
const DECODINGS_MAX = 4;
const TAIL_PIECE_MAX = '%E2%80%8B'.length;

/** Removes the characters that pass a test from both ends of a text. */
function trimBy(text, isExtra) {
  let [from, to] = [0, text.length];
  while (from < to && isExtra(text[from])) from += 1;
  while (to > from && isExtra(text[to - 1])) to -= 1;
  return text.slice(from, to);
}

const lastField = (fragment) => fragment.slice(fragment.lastIndexOf('&') + 1);

/** Whether a field contains a key in the form that `mles invite` generates, or a whole secret or pin. */
const isGenerated = (field) => /^(?:key=[a-z2-7]{26}|(?:secret|pin)=[\w-]{43})$/.test(field);

function withoutTail(fragment) {
  const hasBrackets = /%3C/i.test(lastField(fragment));
  for (let end = fragment.length; ;) {
    const [piece] = TAIL.exec(fragment.slice(Math.max(0, end - TAIL_PIECE_MAX), end)) ?? [];
    if (piece === undefined || (hasBrackets && /%3E/i.test(piece))) return fragment.slice(0, end);
    end -= piece.length;
  }
}

/** Whether a key that somebody chose by hand ends the fragment. Its punctuation belongs to it. */
function endsWithChosenKey(fragment) {
  const field = lastField(withoutTail(fragment));
  return field.startsWith('key=') && !isGenerated(field);
}

/** Undoes the encoding that HTML and URL libraries add to a fragment, and removes tracking parameters. */
function decodeFragment(given) {
  let fragment = given;
  for (let round = 0; round < DECODINGS_MAX; round += 1) {
    fragment = fragment.replaceAll('&amp;', '&');
    if (!new RegExp(`^${FIELD}%(?:25)*3[dD]`).test(fragment)) continue;
    fragment = fragment.replace(/%3D/gi, '=').replaceAll('%26', '&').replaceAll('%25', '%');
  }
  return fragment.split(/\?(?:utm_|fbclid=|gclid=)/)[0];
}

/** Removes quotes, the backslashes of zsh, and the encoding of the `#`. */
function unwrap(given) {
  const isBlank = (letter) => BLANK.test(letter);
  let text = trimBy(given, isBlank);
  // A lone mark at the end of a handwritten link belongs to its last value, as in `#channel=rock'`.
  const fragment = decodeFragment(text.slice(text.indexOf('#') + 1));
  const isHandwritten = text.includes('#') && !withoutTail(fragment).split('&').some(isGenerated);
  if (WRAPPER.test(text.charAt(0)) || !(isHandwritten || endsWithChosenKey(fragment))) {
    text = trimBy(text, (letter) => isBlank(letter) || WRAPPER.test(letter));
  }
  if (new RegExp(`\\\\#|${FIELD}\\\\=`).test(text)) text = text.replace(/\\([!-/:-@[-`{-~])/g, '$1');
  const encoded = new RegExp(`%(?:25)*23(?=${FIELD}${EQUALS})`).exec(text);
  if (encoded === null || text.includes('#') || EXPOSED_SECRET.test(text)) return text;
  const before = text.slice(0, encoded.index);
  const isRedirector = before.split(/\s/).at(-1).includes('?'); // its host is not the server
  return isRedirector ? text : `${before}#${text.slice(encoded.index + encoded[0].length)}`;
}

/** Finds the link in a text, and undoes what mail programs, messengers and shells do to links (spec/chat.md). */
export function repairLink(given) {
  const text = unwrap(given);
  const found = text.search(new RegExp(`#${FIELD}${EQUALS}`));
  const hash = found === -1 ? text.indexOf('#') : found;
  if (hash === -1) return text;
  const word = text.slice(0, hash).split(/\s/).at(-1);
  const start = found === -1 ? 0 : hash - word.length + Math.max(0, word.search(/(?:https|wss):\/\//i));
  const isEmbedded = start > 0;
  const rest = text.slice(hash + 1);
  const firstWord = decodeFragment(rest.split(isEmbedded ? /[\s<>"]|\]\(/ : /\s/)[0]);
  const isComplete = (field) => field === 'read' || isGenerated(field);
  const fragment = isEmbedded || isComplete(lastField(withoutTail(firstWord))) ? firstWord : decodeFragment(rest);
  // Programs encode punctuation at the end of a link. In a link that a person wrote, it may be part of the last value.
  const bare = withoutTail(fragment);
  const hasTail = isEmbedded || isComplete(lastField(bare)) || bare.split('&').some(isGenerated);
  return `${text.slice(start, hash)}#${hasTail && !endsWithChosenKey(fragment) ? bare : fragment}`;
}

/** The parts of a link to a channel (spec/chat.md). What the link lacks is '', except that `pin` is then absent. */
export function parseLink(link) {
  const [address, ...fragment] = repairLink(link).split('#');
  const members = new URLSearchParams(fragment.join('#').replaceAll('+', '%2B'));
  const [channel, key, name, pin] = ['channel', 'key', 'name', 'pin'].map((member) => members.getAll(member).find(Boolean) ?? '');
  return { address, channel, key, name, isReadOnly: members.has('read'), ...(members.has('pin') && { pin }) };
}

/** Whether a link is meant for a private channel, even if it is damaged (spec/private.md, D2.2 and D2.3). */
export function isPrivateLink(link) {
  return [link.trim(), repairLink(link)].some((text) => {
    const [address, ...fragment] = text.split('#');
    return new URLSearchParams(fragment.join('#')).has('secret') || EXPOSED_SECRET.test(address);
  });
}

/** The names that a key for `name` may use, one for each device (spec/access.md, "Names"). */
const namesOf = (name) => [name, ...[2, 3, 4, 5, 6, 7, 8, 9].map((number) => `${name}-${number}`)];

/** The name that a text frame announces as a member of the channel, or null (J3.1, J3.2). */
export function parseAnnouncement(text, channel) {
  if (!text.startsWith('{"uid":"') || text.length > HEADER_MAX) return null;
  try {
    const { uid } = JSON.parse(text);
    return uid !== '' && typeof uid === 'string' && text === JSON.stringify({ uid, channel }) ? uid : null;
  } catch {
    return null;
  }
}

/** 128 random bits: no member can guess them and send the same text. */
function newSecret() {
  return [...crypto.getRandomValues(new Uint8Array(16))].map((byte) => byte.toString(16).padStart(2, '0')).join('');
}

export { newSecret as newToken };

/** Close codes: whether to connect again, and the cause as a sentence (section 14). */
const CLOSES = {
  1000: [false, 'The server ended the connection.'],
  1001: [true, 'The server went away.'],
  1002: [false, 'The server and this client did not understand each other.'],
  1003: [false, 'The server did not take what this client sent.'],
  1006: [true, 'The connection was lost.'],
  1007: [false, 'The server did not take what this client sent.'],
  1008: [false, 'The server did not take what this client sent.'],
  1009: [true, 'A message was larger than this server takes.'],
  1010: [false, 'The server and this client did not understand each other.'],
  1012: [true, 'The server is restarting.'],
  4000: [false, 'The server does not accept this name or channel.'],
  4001: [false, 'The key is missing or wrong.'],
  4002: [false, 'Somebody else has this name on this channel.'],
  4003: [true, 'The server waited too long for this client.'],
  4004: [true, 'The server is full at the moment.'],
  4005: [true, 'The server heard nothing from this client for too long.'],
  4008: [true, 'This client could not keep up with the channel.'],
  4011: [false, 'The server took this client for another server.'],
};
/** If one of these comes before any frame, the session never joined: what it sent has reached nobody. */
const REFUSALS = new Set([4000, 4001, 4002, 4003, 4011]);

/** What a close code means: { retry, text }. `opened`: whether the WebSocket was ever open. */
export function explainClose(code, opened = true, reason = '') {
  if (code === 4001 && /^this (key|name)/.test(reason)) return { retry: false, text: `T${reason.slice(1)}.` }; // A7.1
  if (code === 4001 && reason.startsWith('refused: ')) return { retry: false, text: `R${reason.slice(1)}` };
  if (code === 4004 && reason.startsWith('the server could not check')) return { retry: true, text: 'The server could not check this client.' };
  if (code === 4004 && reason.startsWith('the operator has blocked')) return { retry: true, text: 'The operator has blocked this client for a while.' };
  if (code === 1006 && !opened) return { retry: true, text: 'The server cannot be reached.' };
  const [retry, text] = CLOSES[code] ?? [true, 'The server ended the connection.'];
  return { retry, text };
}

/** Why a WebSocket did not open, as a sentence. Only the package 'ws' tells the cause; Node.js itself has one text for all. */
export function whyUnreachable(url, cause, pin = '') {
  const { text } = explainClose(1006, false);
  const { location } = globalThis;
  const { host } = new URL(url, location?.href);
  if (cause.startsWith('self-signed certificate')) return `${text.slice(0, -1)}: ${cause}. ${SELF_SIGNED}`;
  if (cause !== '' && !cause.startsWith('Received network error')) return `${text.slice(0, -1)}: ${cause}.`;
  if (host === location?.host) return text; // the page has come from there, so the certificate is trusted
  const advice = location === undefined ? '' : `: open https://${host} in a tab first`;
  return `The server cannot be reached, or its certificate is not trusted${advice}.${pin === '' ? '' : ` ${SELF_SIGNED}`}`;
}

/** An address as people write it, such as `mles.example:8077`, with its scheme. Throws a TypeError if it is none. */
export function addressOf(text) {
  const given = text.replace(/^https:/i, 'wss:');
  const url = /^[^./?#][^/?#]*[.:]/.test(given) && !given.includes('://') ? `wss://${given}` : given;
  new URL(url, globalThis.location?.href);
  return url;
}

/** How long to wait before a try, in ms: exponential backoff with jitter. `random` is from 0 to 1. */
export function retryDelay(tries, random) {
  return Math.min(RETRY_MAX_MS, 1000 * 2 ** tries) * (0.5 + random / 2);
}

// --- Entries ---

const SERVERS_MAX = 1000; // whose highest number is remembered
const SENT_MAX = 1000; // values of `sent` that are remembered (E4.1)
const RUNS_MAX = 200; // of those values in a stored position
const STORED_MS = 10_000; // after which a server has stored what it has accepted
const KEPT_MAX = 16 * 1024 * 1024; // bytes of accepted messages that are kept for a server that crashes
const UNREPORTED_MAX = 4 * KEPT_MAX; // the same, while the oldest of them waits for its storage report
const KEPT_COST = 100; // bytes that count for each of them beside its payload

const isWhole = (value) => Number.isSafeInteger(value) && value >= 0;

/** The envelope of a frame, and its payload (E1.3). The envelope is empty if the frame has none. */
export function splitFrame(frame) {
  const isText = typeof frame === 'string';
  const end = frame.indexOf(isText ? '\n' : 10);
  const line = frame.slice(0, Math.max(0, end));
  try {
    return [JSON.parse(isText ? line : new TextDecoder().decode(line)) ?? {}, frame.slice(end + 1)];
  } catch {
    return [{}];
  }
}

/** The parts of an id, { server, number }, or null if the value is no id (E1.5). */
function parseId(id) {
  const [, server, digits] = /^([0-9a-f]{12})\.(\d{1,16})$/.exec(typeof id === 'string' ? id : '') ?? [];
  return isWhole(Number(digits)) ? { server, number: Number(digits) } : null;
}

/** The entry or the receipt in a split frame, or null if its envelope is malformed (E1.4). */
function parseEntry({ uid, ts, position, at: id, sent, accepted, stored, size, kind, expired }, data) {
  const { server, number } = parseId(id) ?? {};
  if (typeof uid !== 'string' || !isWhole(ts) || server === undefined || !(accepted === undefined || isWhole(accepted))) return null;
  const stub = data === '' && isWhole(size) ? { size, kind: kind === 'text' ? kind : 'binary', expired: expired === true } : undefined; // V1.3
  const times = { ts, position: isWhole(position) ? position : ts, time: Math.floor(ts / 1000) }; // V8.2
  return { data, uid, ...times, id, server, number, sent, accepted, isUnstored: stored === false, stub };
}

/** The part of an entry that every event's `envelope` has. */
const envelopeOf = ({ id, ts, position }) => ({ id, ts, ...(position !== ts && { position }) });

/** Makes `key` the newest of a Map, and evicts the oldest beyond `most`. Returns the evicted value, if any. */
function setNewest(map, key, value, most) {
  map.delete(key);
  map.set(key, value);
  if (map.size <= most) return undefined;
  const [[oldest, evicted]] = map;
  map.delete(oldest);
  return evicted;
}

/** Values of `sent` as runs of consecutive numbers, for a stored position. The most recently extended run comes first. */
class SentRuns {
  #runs; // { sender, first, last }

  /** @param {unknown} text The field `sent` of a stored position. */
  constructor(text) {
    this.#runs = (typeof text === 'string' ? text.split(' ') : [])
      .map((word) => /^([0-9a-f]{16})\.(\d{1,16})-(\d{1,16})$/.exec(word) ?? [])
      .map(([, sender, first, last]) => ({ sender, first: Number(first), last: Number(last) }))
      .filter(({ first, last }) => first <= last && isWhole(last))
      .slice(0, RUNS_MAX);
  }

  /** @type {(sender: string, number: number) => boolean} */
  has(sender, number) {
    return this.#runs.some((run) => run.sender === sender && run.first <= number && number <= run.last);
  }

  /** @type {(sender: string, number: number) => void} */
  add(sender, number) {
    const [latest] = this.#runs;
    if (latest?.sender === sender && latest.last + 1 === number) return void (latest.last = number);
    const extended = this.#runs.find((run) => run.sender === sender && run.last + 1 === number);
    const others = this.#runs.filter((run) => run !== extended);
    this.#runs = [{ sender, first: extended?.first ?? number, last: number }, ...others.slice(0, RUNS_MAX - 1)];
  }

  get text() {
    return this.#runs.map(({ sender, first, last }) => `${sender}.${first}-${last}`).join(' ');
  }
}

/** What a client has received: enough to drop duplicates and to resume. */
class Received {
  runs; // the SentRuns for the next position
  #restored; // those of the stored position
  #highest = new Map(); // SERVER -> { number, ts } of its last entry, with the position as `ts`; the server that was silent for the longest time is first
  #sent = new RecentMap(SENT_MAX); // its keys are the last values of `sent`
  #undated; // the values of #highest that come from a stored position, which has no times
  #forgotten = -1; // the latest `ts` of the servers that #highest has evicted

  /** `ids`: those of a stored position, the latest first. `sent`: its field of that name. */
  constructor(ids = [], sent = '') {
    [this.runs, this.#restored] = [new SentRuns(sent), new SentRuns(sent)];
    for (const { server, number } of ids.slice(0, SERVERS_MAX).reverse()) {
      this.#highest.set(server, { number: Math.max(number, this.#highest.get(server)?.number ?? 0), ts: -1 });
    }
    this.#undated = [...this.#highest.values()];
  }

  /** Notes an entry or a receipt. Returns false for a duplicate (E4.1). */
  add({ server, number, position: ts, sent }) {
    if (number <= (this.#highest.get(server)?.number ?? 0)) return false;
    while (this.#undated.length > 0) this.#undated.pop().ts = ts - 1; // they precede the first entry that follows the position
    const evicted = setNewest(this.#highest, server, { number, ts }, SERVERS_MAX);
    if (evicted !== undefined) this.#forgotten = Math.max(this.#forgotten, evicted.ts);
    if (typeof sent !== 'string' || !/^[0-9a-f]{16}\.\d{1,16}$/.test(sent)) return true;
    const [sender, digits] = sent.split('.');
    const isNew = !this.#sent.has(sent) && !this.#restored.has(sender, Number(digits));
    if (isNew) this.runs.add(sender, Number(digits));
    this.#sent.set(sent, true);
    return isNew;
  }

  /**
   * Returns `since`, with the latest id first and in at most `room` bytes (E4.5). Also returns `start`, if one is given, raised above
   * the servers that `since` leaves out (V1.5).
   */
  resumption(room, start) {
    const ids = [];
    let [length, leftOut] = [-1, this.#forgotten];
    for (const [server, { number, ts }] of [...this.#highest].reverse().sort(([, a], [, b]) => b.ts - a.ts)) {
      const id = `${server}.${number}`;
      length += id.length + 1;
      if (length <= room) ids.push(id);
      else leftOut = Math.max(leftOut, ts);
    }
    return { since: ids.join(' '), start: start === undefined ? undefined : Math.max(start, leftOut + 1) };
  }
}

/** Follows accepted messages until the server reports whether it has stored them (V7). */
class StorageReports {
  awaited = new Queue(); // { number, message } of the accepted messages without a report, oldest first
  unstored = []; // messages that the application has yet to be told about
  stored = []; // the same
  #above = Infinity; // the session reports on the numbers above this one
  #abandoned = 0; // the previous session has promised reports up to this number, which will not come
  #reports = []; // { last, isStored }; a report can precede its receipts

  get arePromised() {
    return this.#above !== Infinity;
  }

  get firstAwaited() {
    return this.awaited.at(0)?.number ?? Infinity;
  }

  /** @type {(arePromised: boolean, sent: number, accepted: number) => void} Starts a session. `sent` is the field of its header. */
  answered(arePromised, sent, accepted) {
    this.#abandoned = this.arePromised && !arePromised ? accepted : Math.min(this.#abandoned, accepted);
    [this.#above, this.#reports] = [arePromised ? sent : Infinity, []];
    this.giveUp(this.#above);
  }

  /** @type {(number: number, message: object) => void} */
  expect(number, message) {
    if (number > this.#above) this.awaited.push({ number, message });
    else if (number <= this.#abandoned) this.unstored.push(message);
    this.#match(number);
  }

  /** @type {(last: number, isStored: boolean, confirmed: number) => void} */
  received(last, isStored, confirmed) {
    this.#reports.push({ last, isStored });
    this.#match(confirmed);
  }

  giveUp(last = Infinity) {
    this.#settle({ last, isStored: false });
  }

  #match(confirmed) {
    for (const report of this.#reports) this.#settle(report);
    this.#reports = this.#reports.filter(({ last }) => last > confirmed);
  }

  #settle({ last, isStored }) {
    while (this.awaited.length > 0 && this.firstAwaited <= last) {
      const { message } = this.awaited.shift();
      (isStored ? this.stored : this.unstored).push(message);
    }
  }
}

/** The own messages under one token. The server numbers them by counting, and so does this class. */
class Outgoing {
  token = newSecret(); // E4.4; null if the server's count can't be trusted
  accepted = 0; // how many messages the server is known to have accepted
  unconfirmed = new Queue(); // messages that were sent and that the server may lack, in the order of their numbers
  #confirmed = 0; // the number of the message before these
  #kept = new Queue(); // { message, at } of the messages up to that number that the server may not have stored; `at`: when it was confirmed
  #keptBytes = 0;
  #suspected = 0; // the highest number that a crash may have lost
  reports = new StorageReports();

  /** The next header's `sent`, which counts no message that lacks its storage report (V7.3). */
  get counted() {
    return this.reports.arePromised ? Math.min(this.#confirmed, this.reports.firstAwaited - 1) : this.accepted;
  }

  /** Whether a message lacks its first receipt, or its new one after a crash. Other unconfirmed messages lack only a report. */
  get needsReceipts() {
    return this.unconfirmed.some((message) => !message.accepted || this.#confirmed < this.#suspected);
  }

  /** @type {(last: number, isStored: boolean) => void} Takes a storage report. */
  report(last, isStored) {
    if (this.reports.arePromised) this.reports.received(last, isStored, this.#confirmed);
  }

  /** @type {(message: object) => number | undefined} */
  numberOf(message) {
    const at = this.unconfirmed.lastIndexOf(message);
    return at === -1 ? undefined : this.#confirmed + at + 1;
  }

  /** Takes the K of a new connection (E3.2). Returns the messages to send again (E4.2), or null if K is impossible. */
  resume(k) {
    if (!isWhole(k) || k < this.counted || k > this.#confirmed + this.unconfirmed.length) return null;
    this.accepted = k;
    return this.unconfirmed.splitOff(k - this.#confirmed);
  }

  /** Returns the messages up to a number. The receipt of another server may be ahead: it confirms only what was sent (E4.3). */
  confirm(number, now, receipt = {}) {
    const messages = [];
    while (this.#confirmed < number && this.unconfirmed.length > 0) {
      const message = this.unconfirmed.shift();
      messages.push(message);
      this.#confirmed += 1;
      if (message.accepted) continue;
      if (receipt.isUnstored && this.#confirmed === number) this.reports.unstored.push(message); // V7.5
      else this.reports.expect(this.#confirmed, message);
    }
    this.accepted = Math.max(this.accepted, this.#confirmed);
    if (messages.length > 0 && this.#confirmed === number && receipt.id !== undefined) {
      Object.assign(messages.at(-1), { id: receipt.id, time: receipt.time });
    }
    for (const message of messages) {
      this.#kept.push({ message, at: now });
      this.#keptBytes += message.size + KEPT_COST;
    }
    this.release(now);
    return messages;
  }

  /** Forgets the kept messages that a server has stored if it was alive at that time, and the oldest ones beyond the limit. */
  release(aliveAt) {
    while (this.#kept.length > 0 && (this.#kept.at(0).at + STORED_MS <= aliveAt || this.#keptBytes > KEPT_MAX)) {
      const number = this.#confirmed - this.#kept.length + 1;
      if (number >= this.reports.firstAwaited && this.#keptBytes <= UNREPORTED_MAX) return;
      this.reports.giveUp(number);
      this.#keptBytes -= this.#kept.shift().message.size + KEPT_COST;
    }
  }

  /** The connection has ended: the kept messages are unconfirmed again, and the next K tells which of them it has. */
  unconfirmKept(mayHaveCrashed) {
    if (this.#kept.length === 0) return;
    if (mayHaveCrashed) this.#suspected = Math.max(this.#suspected, this.#confirmed);
    this.unconfirmed = new Queue([...this.#kept.toArray().map(({ message }) => message), ...this.unconfirmed.toArray()]);
    this.accepted = this.#confirmed -= this.#kept.length;
    [this.#kept, this.#keptBytes] = [new Queue(), 0];
  }

  /**
   * The next message is refused, so the placeholder gets its number (E5.3). Returns that message and the later ones.
   * @param {unknown} number
   * @param {string} data The placeholder.
   * @param {number} now
   * @returns {object[] | null} Null if the next message has another number.
   */
  refuse(number, data, now) {
    if (number !== this.#confirmed + 1 || this.unconfirmed.length === 0) return null;
    const messages = this.unconfirmed.splitOff(0);
    this.unconfirmed.push({ data, size: data.length, state: 'sent', accepted: true, isPlaceholder: true });
    this.confirm(number, now);
    return messages;
  }

  /** Takes out messages that the server has refused. They use no number. */
  withdraw(messages) {
    const refused = new Set(messages);
    if (!messages.every(isUnaccepted)) this.reports.giveUp(); // the awaited numbers change
    this.unconfirmed = new Queue(this.unconfirmed.toArray().filter((message) => !refused.has(message)));
  }
}

// --- The history ---

const POSITION_MAX = 64 * 1024; // characters of a position that the application passes
const POSITION_IDS_MAX = 2048; // bytes of `since` in a position that this client writes, so that it fits into the next header
const DELETE_MS = 30_000; // for the server to answer a request to delete

const isState = (value) => typeof value === 'string' && /^[0-9a-f]{0,16}$/.test(value); // V3.6
const isRange = (range) => typeof range?.server === 'string' && isWhole(range.low) && isWhole(range.high);

/** The content of a stored position: { channel, ids, start, notices }. Throws a TypeError if the text is no position. */
export function parsePosition(text) {
  let fields = null;
  try {
    if (typeof text === 'string' && text.length <= POSITION_MAX) fields = JSON.parse(text);
  } catch { /* reported below */ }
  const { channel, since } = fields ?? {};
  const [start, notices] = [fields?.start ?? undefined, fields?.notices ?? ''];
  const ids = typeof since === 'string' ? since.split(' ').filter(Boolean).map(parseId) : [null];
  if (typeof channel !== 'string' || ids.includes(null) || !(start === undefined || isWhole(start)) || !isState(notices)) {
    throw new TypeError('The position is damaged: pass the unchanged text of `client.position`.');
  }
  return { channel, ids, start, notices };
}

/** The id of an own message, or the given id. */
const idOf = (target) => (typeof target === 'string' ? target : target?.id);

/** Whether one of the ranges of a deletion contains an id. */
function isInRanges(ranges, id) {
  const { server, number } = parseId(id) ?? {};
  return ranges.some((range) => range.server === server && range.low <= number && number <= range.high);
}

const DELETED = { 204: 'deleted', 202: 'unstored', 410: 'expired' }; // by the HTTP status (V6.5)
const NOT_DELETED = { 401: 'forbidden', 403: 'forbidden', 404: 'unknown', 405: 'unsupported', 429: 'limited' };
const DELETION_ERRORS = {
  forbidden: 'This client may not delete the message.',
  unknown: 'The server does not know the message.',
  unsupported: 'The server does not support deletion.',
  limited: 'This client has deleted too many messages: try again in a minute.',
  failed: 'The server has not confirmed the deletion.',
};

function deletionError(reason, { text = DELETION_ERRORS[reason], ...details } = {}) {
  return Object.assign(new Error(text), { reason, ...details });
}

/** The HTTP address of a channel's messages, or null if no address can name the channel (Q1.1). `url` is that of the WebSocket. */
export function messagesUrl(url, channel) {
  const isChanged = channel !== trimBy(channel.normalize(), (letter) => BLANK.test(letter));
  if (isChanged || channel === '.' || channel === '..') return null;
  const { protocol, host, pathname } = new URL(url, globalThis.location?.href);
  const root = `${protocol.replace(/^ws/, 'http')}//${host}${pathname.replace(/(\/mles)?\/?$/, '')}`;
  return `${root}/mles/${encodeURIComponent(channel)}/messages`;
}

/** The value of the header `Authorization` (Q2.1). Only Basic can carry spaces and other characters than ASCII. */
export function authorizationOf(key) {
  return /^[!-~]+$/.test(key) ? `Bearer ${key}` : `Basic ${btoa(String.fromCharCode(...utf8(`:${key}`)))}`;
}

// --- Pins ---

const WRONG_PIN = 'the certificate is not trusted, and does not match the pin in the link; ask the operator for a new link';

/** A module of Node.js, or undefined in a browser. An import would break bundlers. */
export const builtin = (name) => globalThis.process?.getBuiltinModule?.(name);

/** @type {(link: { pin?: string }) => string} The pin that this platform checks, or ''. Throws a TypeError if it is damaged. */
export function pinOf({ pin }) {
  if (pin === undefined || builtin('tls') === undefined) return '';
  if (!BYTES_32.test(pin)) throw new TypeError('The pin in the link is damaged: copy the whole link again.');
  return pin;
}

/**
 * The options of 'ws' and 'https' that accept the pinned key, or a trusted certificate (T1.7). A class that ignores them
 * makes its usual check. Node.js holds the request back until the listeners of `secureConnect` have run.
 *
 * @type {(pin: string) => { createConnection: (options: object) => object }}
 */
const pinnedOptions = (pin) => ({
  createConnection(options) {
    const servername = options.servername ?? (builtin('net').isIP(options.host) ? '' : options.host);
    const socket = builtin('tls').connect({ ...options, path: undefined, servername, rejectUnauthorized: false });
    return socket.once('secureConnect', () => {
      if (!socket.authorized && pinOfPeer(socket) !== pin) socket.destroy(new Error(WRONG_PIN));
    });
  },
});

/** @type {(socket: object) => string | null} */
function pinOfPeer(socket) {
  try {
    const key = socket.getPeerX509Certificate().publicKey.export({ type: 'spki', format: 'der' });
    return builtin('crypto').createHash('sha256').update(key).digest('base64url');
  } catch {
    return null;
  }
}

/** @type {(pin: string) => Function} As much of fetch() as this file uses. The fetch() of Node.js cannot check a pin. */
const fetchWith = (pin) => (pin === '' ? (...request) => fetch(...request) : (url, { method, headers, signal }) => (
  new Promise((resolve, reject) => {
    const answered = (response) => resolve({ status: response.resume().statusCode, text: async () => '' });
    builtin('https').request(url, { method, headers, signal, defaultPort: 443, ...pinnedOptions(pin) }, answered).on('error', reject).end();
  })));

/** @type {(text: string, before: string) => void} Waiting rarely fixes a certificate error, so Node.js prints each new one. */
export function warnOfCertificate(text, before) {
  if (globalThis.process?.on && text !== before && /certificate/i.test(text)) console.warn(`mles: ${text} The client keeps trying.`);
}

// --- The client ---

const exitChecks = new Set();

/** @param {unknown} problem Is printed, and makes the exit status of Node.js 1. The program goes on. */
function failProgram(problem) {
  console.error('mles:', problem);
  if (globalThis.process?.on) globalThis.process.exitCode ||= 1;
}

function runExitChecks() {
  for (const problem of [...exitChecks].map((check) => check())) if (problem !== null) failProgram(problem.message);
}

/** The result of close(). If no code waits for it, its error goes to failProgram(), because an unhandled rejection would end the program. */
export class Closing extends Promise {
  #isObserved = false;

  static get [Symbol.species]() {
    return Promise;
  }

  /** @param {Promise<void>} outcome */
  static of(outcome) {
    const closing = new Closing((resolve) => resolve(outcome));
    Promise.prototype.then.call(closing, null, (error) => {
      if (!closing.#isObserved && error.name !== 'AbortError') failProgram(error);
    });
    return closing;
  }

  /** @type {Promise<void>['then']} */
  then(onResolved, onRejected) {
    this.#isObserved = true;
    return super.then(onResolved, onRejected);
  }
}

/** The error of finish() and close() if the program itself has interrupted them. */
export const interruption = () => Object.assign(new Error('The client was aborted or reopened before everything had arrived.'), { name: 'AbortError' });

export const CLOCK = {
  now: () => performance.now(),
  date: () => Date.now(), // goes on while the device sleeps
  after(ms, run) {
    const timer = setTimeout(run, ms);
    return () => clearTimeout(timer);
  },
  random: Math.random,
  /** @type {(check: () => Error | null) => () => void} Fails a Node.js program if the check returns an error at its end. Returns a function that cancels. */
  atExit(check) {
    const { process } = globalThis;
    if (!process?.on) return () => {};
    if (!process.listeners('exit').includes(runExitChecks)) process.on('exit', runExitChecks);
    exitChecks.add(check);
    return () => exitChecks.delete(check);
  },
  /** Whether anything answers at the address of a WebSocket. */
  async reach(url, pin = '') {
    try {
      const { href } = new URL('healthz', new URL(url, globalThis.location?.href).href.replace(/^ws/, 'http'));
      await fetchWith(pin)(href, { mode: 'no-cors', cache: 'no-store' });
      return true;
    } catch {
      return false;
    }
  },
};

const NO_NAME = 'The name is missing, and the server has not told one for this key.';

/** The frame that asks what a key allows (A10.2). */
const queryOf = (channel, key) => JSON.stringify({ query: channel, auth: authOf('\0', channel, key) });

/** The description in the reply to a query, or null if it is malformed. */
function parseDescription(frame) {
  const isName = (name) => name === undefined || faultOf({ name, channel: '-' }) === '';
  const isList = (list) => list.every((item) => typeof item === 'string');
  const isRule = ({ name, permissions, channels, prefixes }) => isName(name) && [permissions, channels, prefixes].every(isList);
  try {
    const description = JSON.parse(frame);
    return isName(description.name) && description.rules.every(isRule) ? description : null;
  } catch {
    return null;
  }
}

/** Asks the server what a key allows (spec/introspection.md). Resolves to null if the server does not support that. */
export function describeKey(link, { WebSocket = globalThis.WebSocket, clock = CLOCK, ...given } = {}) {
  return new Promise((resolve, reject) => {
    const found = parseLink(String(link));
    const { channel = found.channel, key = found.key } = given;
    if (key === '') throw new TypeError('The key is missing.');
    if (couldBeSecret(channel)) throw new TypeError(SECRET_AS_CHANNEL);
    const url = addressOf(found.address);
    const socket = openSocket(WebSocket, url, pinOf(found));
    let [isOpen, cause] = [false, ''];
    const hangUp = () => {
      cancel();
      socket.onmessage = socket.onclose = null;
      socket.close(1000);
    };
    const fail = ({ code, reason = '' }) => {
      hangUp();
      const text = !isOpen && cause !== '' ? whyUnreachable(url, cause) : explainClose(code, isOpen, String(reason)).text;
      if (code === 4000) resolve(null);
      else reject(Object.assign(new Error(text), { code }));
    };
    const cancel = clock.after(CONNECT_MS, () => fail({ code: 1006 }));
    socket.onopen = () => {
      isOpen = true;
      socket.send(queryOf(channel, key));
    };
    socket.onmessage = ({ data }) => {
      const description = parseDescription(data);
      if (description === null) return fail({ code: 1002 });
      hangUp();
      resolve(description);
    };
    socket.onclose = fail;
    socket.onerror = ({ message = '' }) => { cause = message; }; // a close follows
  });
}

const OPTIONS = [
  'name', 'channel', 'key', 'device', 'person', 'marked', 'retryFirst', 'last', 'start', 'replayLimit', 'stubs', 'position',
  'liveStubs', 'receive', 'catchUp', 'allDeletions', 'watchKey', 'fetch', 'WebSocket', 'clock',
];

/**
 * Only warns, because programs may pass an object that also contains their own settings.
 *
 * @type {(options: object, known: string[]) => void}
 */
export function warnOfUnknown(options, known) {
  const unknown = Object.keys(options).filter((option) => !known.includes(option) && options[option] !== undefined);
  if (unknown.length > 0) console.warn(`mles: ignoring unknown options: ${unknown.join(', ')}. The options are: ${known.join(', ')}.`);
}

/**
 * The package 'ws' refuses a frame above 100 MiB by default. That limit is raised on the open socket, because a third
 * argument can displace the options of a subclass. A limit that the program has chosen stays.
 *
 * @type {(WebSocket: Function, url: string, pin: string) => object}
 */
export function openSocket(WebSocket, url, pin) {
  const socket = new WebSocket(url, 'mles-websocket', ...(pin === '' ? [] : [pinnedOptions(pin)])); // T2.1
  socket.once?.('open', () => {
    if (socket._receiver?._maxPayload === WS_DEFAULT_MAX) socket._receiver._maxPayload = FRAME_MAX;
  });
  return socket;
}

/** Notices a large message while it arrives. Only the package 'ws' shows that, through the response to the upgrade. */
export class Download {
  #socket;
  #stream;
  #answersPings; // the original server forwards them to the channel
  #clock;
  #bytes;
  #pingAt;

  constructor(socket, { socket: stream, headers }, clock) {
    [this.#socket, this.#stream, this.#clock] = [socket, stream, clock];
    this.#answersPings = headers['mles-live'] === '1';
    this.reset();
  }

  /** Call this for each whole frame. */
  reset() {
    this.#bytes = this.#stream?.bytesRead;
    this.#pingAt = this.#clock.now() + PING_MS;
  }

  /**
   * Returns whether the message has advanced. If so, pings the server, whose own pings wait behind the message (K1.2).
   * The pings are rare and irregular: after a replay of 60 s, the server may have closed its socket (L3.7), and a ping
   * then discards the rest of the message.
   */
  keepAlive() {
    const before = this.#bytes;
    this.#bytes = this.#stream?.bytesRead;
    const hasAdvanced = this.#bytes - before >= PROGRESS_MIN;
    if (hasAdvanced && this.#answersPings && this.#clock.now() >= this.#pingAt) {
      this.#socket.ping();
      this.#pingAt = this.#clock.now() + PING_MS + PING_JITTER_MS * this.#clock.random();
    }
    return hasAdvanced;
  }

  /** The time in ms after which keepAlive() pings again. */
  get pingIn() {
    return this.#pingAt - this.#clock.now();
  }
}

/** Every message was delivered, so the caller must not send any of them again. */
export class NotStoredError extends Error {
  name = 'NotStoredError';

  /** @param {number} count How many messages the server may not have stored. */
  constructor(count) {
    super(`${count === 1 ? '1 message was' : `${count} messages were`} delivered, but may not be stored.`);
    this.count = count;
  }
}

const isUnaccepted = (message) => !message.accepted;

/** @type {(link: object) => number} Bytes of messages that have left the WebSocket's buffer. */
const bytesSentOn = (link) => link.written - (link.socket.bufferedAmount ?? 0);

function end(link) {
  for (const cancel of Object.values(link.timers)) cancel();
  link.socket.close(1000);
}

/**
 * A name on a channel, over as many connections as it takes. README.md describes its events and the states of a
 * message; mles.d.ts has the types.
 */
export class Client extends EventTarget {
  live = false; // the history is over
  hasEntries = false; // the last server that has answered
  rights; // 'read', 'write' or 'read+write': by the link, until a server with entries tells (A5.3)
  names = new Set(); // announced on the channel or named by an envelope, and the own one
  maxBytes = MESSAGE_MAX; // of a message, as far as is known
  push; // the member `push` of the next header, if any
  device; // with `person`, the fields of the next header that let the user's devices share the name (Y1.2)
  person;
  keep; // the channel's retention; undefined if the last server does not support spec/history.md (V1.4)
  moderate = false; // the key may delete the messages of others
  access; // the tag of the key, with the option `watchKey` (A11.1)

  #status = 'idle';
  #watchesKey;
  #marked; // the server marks the end of the history (J2.8)
  #proven; // that is certain
  #retryFirst;
  #WebSocket;
  #pin;
  #clock;
  #member = false; // has been one
  #hasBegun = false; // a history has begun to arrive
  #returning = false; // it had before the present connection
  #pending = new Queue(); // own messages that no connection has taken
  #outgoing = new Outgoing();
  #received = null; // a Received, from the first server with entries on
  #receives;
  #catchesUp;
  #wantsAllDeletions;
  #last; // the option, which only the first replay uses
  #replayLimit; // the option, which every replay uses
  #stubs; // the option
  #liveStubs; // the option
  #start; // the position before which the application wants no replayed entry, or undefined
  #date; // the same for dates, if the application has chosen one (V1.2)
  #needsStart = true; // the next answer that has a `start` sets #start (V1.5)
  #isFirst = true; // no server has sent K or begun a replay
  #isRestored = false; // the client continues at a stored position
  #notices = ''; // the last STATE (V3.3)
  #heldUntil = -Infinity; // by the send rate (A8.6)
  #wasSlowed = false;
  #hadNotices = false; // a server has supported them
  #tokens = new WeakMap(); // own message -> the token under which the server has accepted it (V3.2)
  #fetch;
  #guesser = new Guesser();
  #tries = 0; // since a connection lasted
  #dials = 0;
  #placeholder = newSecret().slice(0, 16); // takes the place and the number of a refused message (E5.3)
  #lost = 0; // own messages whose state is `doubt`, `large` or `refused`
  #unstored = 0; // events `unstored` that no NotStoredError has reported
  #finishing = null; // { promise, resolve, reject } of finish()
  #cancelGiveUp = null; // a function, while close() is sending
  #cancelExitCheck = null; // a function, from send() until the program has learned the outcome or has called abort()
  #reportWait = null; // { first, cancel, cancelOffline, isRestarted } while finish() waits only for storage reports
  #problem = explainClose(1006, false).text; // why the last connection has ended
  #closes = 0; // close frames without an answer
  #taken = 0; // tries after 4002
  #ownNames; // those that the key is bound to, if the link has told
  #renames = 0; // since the server last let this client in
  #hasNewDevice = false; // since then
  #link = null; // the present connection
  #probe = null; // a second connection, which tests the present one
  #silence = SILENCE_MS;
  #replayPatience = 0; // ms for a frame of a replay; it grows while probes interrupt replays, which may only be slow
  #hidden = null; // since when the page is, by the clock's date
  #listening = null; // ends it
  #cancelRetry = () => {};

  constructor(url, { marked, retryFirst = true, WebSocket = globalThis.WebSocket, clock = CLOCK, ...given } = {}) {
    super();
    if (isPrivateLink(String(url)) || given.secret !== undefined) throw new TypeError('A private channel needs PrivateClient of private.js.');
    warnOfUnknown(given, OPTIONS);
    const found = parseLink(String(url));
    const { channel = found.channel, key = found.key } = given;
    const isInvited = key !== '' && key === found.key;
    this.#ownNames = isInvited && found.name !== '' ? namesOf(found.name) : [];
    const name = this.#ownNames.length === 0 || this.#ownNames.includes(given.name) ? given.name ?? found.name : found.name;
    const asksName = given.name === undefined && name === '' && key !== ''; // A12.1
    const fault = faultOf({ name: asksName ? '-' : name, channel, key });
    if (fault !== '') throw new TypeError(fault);
    if (typeof WebSocket !== 'function') {
      throw new TypeError("There is no WebSocket here: give a class as the option `WebSocket`, such as that of the package 'ws'.");
    }
    for (const [option, least] of [['device', 1], ['person', 16]]) { // Y1.1
      const size = typeof given[option] === 'string' ? utf8(given[option]).length : 0;
      if (given[option] !== undefined && (size < least || size > 64)) throw new TypeError(`The option \`${option}\` must be a text of ${least} to 64 bytes.`);
      this[option] = given[option];
    }
    this.url = addressOf(found.address);
    this.name = name;
    this.channel = channel;
    this.key = key;
    this.rights = isInvited && found.isReadOnly ? 'read' : 'read+write';
    this.#marked = marked ?? true;
    this.#proven = marked ?? false;
    this.#retryFirst = retryFirst;
    this.#WebSocket = WebSocket;
    this.#clock = { ...CLOCK, ...clock };
    this.#pin = pinOf(found);
    this.#fetch = given.fetch ?? fetchWith(this.#pin);
    this.#watchesKey = given.watchKey === true;
    if (!asksName) this.names.add(name);
    this.#chooseHistory(given);
  }

  /** Takes the options that say which messages the application wants. */
  #chooseHistory({ last, start, position, replayLimit, stubs, liveStubs, receive = true, catchUp = true, allDeletions = false }) {
    for (const [option, value] of Object.entries({ last, replayLimit, stubs })) {
      if (value !== undefined && !isWhole(value)) throw new TypeError(`The option \`${option}\` must be a whole number.`);
    }
    if (stubs !== undefined && replayLimit === undefined) throw new TypeError('The option `stubs` requires the option `replayLimit`.');
    if (liveStubs && stubs === undefined) throw new TypeError('The option `liveStubs` requires the option `stubs`.');
    [this.#replayLimit, this.#stubs, this.#liveStubs] = [replayLimit, stubs, liveStubs];
    if (start !== undefined && !(isWhole(start) && isWhole(start * 1000))) {
      throw new TypeError('The option `start` must be a Unix time in whole milliseconds.');
    }
    [this.#receives, this.#catchesUp, this.#wantsAllDeletions] = [receive, catchUp, allDeletions];
    if (position === undefined || position === null) {
      [this.#last, this.#start] = [last, start === undefined ? undefined : start * 1000];
      this.#date = this.#start;
      return;
    }
    const stored = parsePosition(position);
    if (stored.channel !== this.channel) throw new TypeError('The position belongs to another channel.');
    const { sent, date } = JSON.parse(position);
    [this.#received, this.#start, this.#notices] = [new Received(stored.ids, sent), stored.start, stored.notices];
    this.#date = isWhole(date) ? date : undefined;
    [this.#isRestored, this.#needsStart] = [true, stored.start === undefined];
  }

  get status() {
    return this.#isClosing ? 'idle' : this.#status;
  }

  /** Whether close() is still sending. The client then skips the messages of others, and a later connect() fetches them. */
  get #isClosing() {
    return this.#cancelGiveUp !== null;
  }

  /** A text with which a later client continues after the last event. Undefined while ids do not describe what has been delivered. */
  get position() {
    if (this.#received === null || this.#guesser.isNeeded || !this.#receives || (this.#isFirst && !this.#isRestored)) return undefined;
    const sent = this.#received.runs.text || undefined;
    const place = this.#received.resumption(POSITION_IDS_MAX, this.#start);
    return JSON.stringify({ channel: this.channel, ...place, date: this.#date, notices: this.#notices, sent });
  }

  /** Messages that wait for a connection, oldest first. */
  get unsent() {
    return this.#pending.toArray().filter(isUnaccepted);
  }

  /** Messages that would be lost if the connection were dead. */
  get unsure() {
    const unproven = this.#link?.mode === 'plain' ? unprovenOn(this.#link) : [];
    return [...this.#guesser.doubtful, ...this.#outgoing.unconfirmed.toArray(), ...unproven].filter(isUnaccepted);
  }

  /** Accepted messages whose storage report has not arrived. */
  get storing() {
    return this.#outgoing.reports.awaited.toArray().map(({ message }) => message);
  }

  /** Whether `push` leaves room in a header for the names and for entries (H2.1). If not, the header lacks it. */
  get fitsPush() {
    const { name, channel, key, push } = this;
    const [live, sent] = ['0'.repeat(32), Number.MAX_SAFE_INTEGER];
    const history = { last: this.#receives ? this.#last ?? this.#replayLimit : 0, start: sent, stubs: this.#stubs, notices: '0'.repeat(16) };
    const further = { date: this.#date, ...this.#deviceFields };
    return utf8(headerOf({ name, channel, key, push, live, entries: live, sent, since: '', ...history, ...further })).length <= HEADER_MAX;
  }

  /** Nothing if the names leave no room for the fields. */
  get #deviceFields() {
    const { name, channel, key, device, person } = this;
    return utf8(headerOf({ name, channel, key, live: '0'.repeat(32), device, person })).length <= HEADER_MAX ? { device, person } : {};
  }

  // Reports (Y2)

  /** Tells the server that the user has read everything that this client has received, so that other devices do not ring. */
  async reportSeen() {
    await this.#report({ person: this.person, seen: this.#received?.resumption(POSITION_IDS_MAX).since ?? '' });
  }

  /** Returns a Map from each of at most 50 names to the bound name that it belongs to. Free names are left out. */
  async ownersOf(names) {
    const { owners } = await this.#report({ owners: names });
    return new Map(Object.entries(owners ?? {}).filter(([, owner]) => typeof owner === 'string'));
  }

  /** Opens a watcher with these fields, and returns the server's answer. */
  #report(fields) {
    const { name, channel, key } = this;
    const header = headerOf({ name, channel, key, watch: 0, entries: newSecret(), sent: 0, ...fields });
    return new Promise((resolve, reject) => {
      // A server without watchers would take the header for a second join.
      if (this.#status !== 'joined' || this.keep === undefined) throw new Error('The client has not joined a server that supports reports.');
      if (utf8(header).length > HEADER_MAX || fields.owners?.length > OWNERS_MAX) throw new Error('The report is too long.');
      const socket = openSocket(this.#WebSocket, this.url, this.#pin);
      const settle = (answer) => {
        cancel();
        socket.onmessage = socket.onclose = null;
        socket.close(1000);
        if (answer === undefined) reject(new Error('The server has not answered the report.'));
        else resolve(answer);
      };
      const cancel = this.#clock.after(CONNECT_MS, () => settle());
      socket.onopen = () => socket.send(header);
      socket.onmessage = ({ data }) => {
        const [answer] = typeof data === 'string' ? splitFrame(data) : [{}];
        if (answer.accepted !== undefined) settle(answer);
      };
      socket.onclose = () => settle();
      socket.onerror = () => {}; // a close follows
    });
  }

  // Connecting

  /** Connects now. Replaces the connection if there is one. */
  connect() {
    const isReopened = this.#isClosing;
    if (isReopened) this.#reject(interruption());
    if (isReopened || !this.#isAllAccepted) this.#checkAtExit();
    this.#open();
  }

  /** A subclass sees the client's own attempts as calls of connect(), except those that must not end close(). */
  #reconnect() {
    if (this.#isClosing) this.#open();
    else this.connect();
  }

  #open() {
    const old = this.#link;
    this.#drop();
    this.#listen();
    if (old !== null) {
      this.#settle(old);
      if (this.#status === 'idle') return; // a listener has closed it
    }
    this.#use(this.#dial());
  }

  /** Like finish(), but delivers no further messages, and gives up if the server cannot be reached. */
  close() {
    if (this.#cancelExitCheck === null) {
      this.abort();
      return Promise.resolve();
    }
    if (!this.#isClosing) this.#giveUpLater();
    this.#guesser.isSkipping = true;
    const finished = this.#beginFinishing();
    if (this.#isAllAccepted && this.storing.length === 0) this.#succeed();
    else this.#leave();
    return Closing.of(finished);
  }

  #giveUpLater() {
    this.#cancelGiveUp = this.#clock.after(GIVE_UP_MS, () => {
      if (this.#link?.joined || this.#reportWait !== null) return this.#giveUpLater(); // these waits have their own limits
      if (this.#isAllAccepted) return this.#succeed();
      this.#reject(new Error(`${this.#lossText} ${this.#problem}`));
      this.abort();
    });
  }

  get #lossText() {
    return `Messages that were not sent, or may not have arrived: ${new Set([...this.unsent, ...this.unsure]).size}.`;
  }

  /** What the program has to learn about messages that the client no longer tries to send, or null. */
  get #failure() {
    if (this.#lost > 0) return new Error(`Messages that may not have arrived, were too large, or were refused: ${this.#lost}.`);
    return this.#unstored > 0 ? new NotStoredError(this.#unstored) : null;
  }

  #checkAtExit() {
    this.#cancelExitCheck ??= this.#clock.atExit(() => {
      const isUnfinished = this.unsent.length > 0 || (this.hasEntries && this.unsure.length > 0);
      return isUnfinished ? new Error(`${this.#lossText} Await finish() before the program ends, or call abort().`) : this.#failure;
    });
  }

  /** Leaves the channel at once. No event follows. Messages that have not arrived are lost, unless connect() is called again. */
  abort() {
    this.#giveUpReports();
    this.#drop();
    this.#listening?.abort();
    this.#listening = null;
    this.#status = 'idle';
    this.#unstored = 0;
    this.#reject(interruption());
    this.#endFinishing();
  }

  /**
   * Sends what waits, and leaves the channel when the server has accepted everything. While the server cannot be reached,
   * the client goes on trying. The promise is rejected if something may not have arrived, or may not be stored.
   */
  finish() {
    if (this.#finishing !== null) return this.#finishing.promise;
    const promise = this.#beginFinishing();
    this.#leave();
    return promise;
  }

  /** @returns {Promise<void>} */
  #beginFinishing() {
    if (this.#finishing !== null) return this.#finishing.promise;
    const promise = new Promise((resolve, reject) => { this.#finishing = { resolve, reject }; });
    this.#finishing.promise = promise;
    this.#closes = 0;
    this.#checkAtExit();
    return promise;
  }

  /** Goes on with finish(): closes the connection when everything is sent. Without entries, the server's answer is the proof (X1.4). */
  #leave(awaitsReceipts = true) {
    const link = this.#link;
    if (this.#finishing === null || link?.closing) return;
    if (this.#awaitReports()) {
      if (link === null && this.#status !== 'waiting') this.#reconnect();
      return;
    }
    const hasUnconfirmed = this.#outgoing.unconfirmed.length > 0;
    if (this.#pending.length + this.#guesser.doubtful.length > 0 || (hasUnconfirmed && (link === null || link.awaitsCount))) {
      if (link === null && this.#status !== 'waiting') this.#reconnect();
    } else if (hasUnconfirmed && link.mode === 'entries' && awaitsReceipts) { // a close frame would drop them (X1.5)
      if (link.timers.receipts === undefined) this.#awaitReceipts(link);
    } else if (link?.joined) {
      this.#endTest(link);
      link.closing = true;
      this.#afterStall(link, 'close', () => this.#closed(link, 1006, '', false));
      link.socket.close(1000);
    } else {
      this.#succeed();
    }
  }

  /** @type {(link: object) => void} A large message may be waiting for the server's memory (M4.6), until a test shows that it was read. */
  #awaitReceipts(link) {
    this.#afterStall(link, 'receipts', () => {
      if (link.sent.some(({ message, at }) => message.size > SMALL_MAX && at >= link.proven) && this.live) {
        this.#awaitReceipts(link);
        return this.check();
      }
      this.#confirm(link, this.#outgoing.accepted); // K is proof, and the receipts may be at the end of a long replay
      this.#leave(false);
    });
  }

  /** @type {(link: object, timer: string, run: () => void) => void} Sets a timer that starts again while messages are leaving. */
  #afterStall(link, timer, run) {
    const before = bytesSentOn(link);
    link.timers[timer] = this.#clock.after(CLOSE_MS, () => (bytesSentOn(link) - before >= PROGRESS_MIN ? this.#afterStall(link, timer, run) : run()));
  }

  /** Returns whether finish() waits only for storage reports. That wait spans connections, and starts again with each report. */
  #awaitReports() {
    const first = this.#outgoing.reports.firstAwaited;
    const lacksReceipts = this.#reportWait === null ? this.#outgoing.needsReceipts : this.#outgoing.unconfirmed.some(isUnaccepted);
    if (first === Infinity || lacksReceipts || this.#pending.some(isUnaccepted) || this.#guesser.doubtful.length > 0) {
      this.#endReportWait();
    } else if (this.#reportWait?.first !== first) {
      this.#startReportWait({ first, isRestarted: false });
    }
    this.#limitOfflineWait();
    return this.#reportWait !== null;
  }

  /** @param {{ first: number, isRestarted: boolean }} wait */
  #startReportWait(wait) {
    this.#endReportWait();
    this.#reportWait = { ...wait, cancel: this.#clock.after(REPORT_MS, () => this.#stopWaiting()) };
  }

  /** Only a server that has answered may take long for a report. */
  #limitOfflineWait() {
    const wait = this.#reportWait;
    if (wait === null) return;
    if (this.#link?.mode === 'entries') {
      wait.cancelOffline?.();
      wait.cancelOffline = undefined;
    } else {
      wait.cancelOffline ??= this.#clock.after(REPORT_OFFLINE_MS, () => this.#stopWaiting());
    }
  }

  #stopWaiting() {
    this.#endReportWait();
    this.#giveUpReports();
    if (this.#isAllAccepted) this.#succeed();
  }

  get #isAllAccepted() {
    return this.unsent.length + this.unsure.length === 0;
  }

  #endReportWait() {
    this.#reportWait?.cancel();
    this.#reportWait?.cancelOffline?.();
    this.#reportWait = null;
  }

  #giveUpReports() {
    this.#outgoing.reports.giveUp();
    this.#emitReports();
  }

  #emitReports() {
    for (const message of this.#outgoing.reports.stored.splice(0)) this.#emit('stored', { message });
    const messages = this.#outgoing.reports.unstored.splice(0);
    this.#unstored += messages.length;
    for (const message of messages) this.#emit('unstored', { message });
  }

  #succeed() {
    this.#giveUpReports();
    const failure = this.#failure;
    if (failure === null) this.#finishing?.resolve();
    else this.#finishing?.reject(failure);
    this.#finishing = null;
    this.abort();
  }

  /** @param {Error} error Ends finish() or close(), if one of them was called. */
  #reject(error) {
    if (this.#finishing === null) return;
    this.#finishing.reject(error);
    this.#finishing = null;
    this.#endFinishing();
  }

  #endFinishing() {
    this.#endReportWait();
    this.#cancelGiveUp?.();
    this.#cancelExitCheck?.();
    this.#cancelGiveUp = this.#cancelExitCheck = null;
  }

  /** Closes the connection and connects again after the usual delay, or when connect() is called before. */
  interrupt() {
    if (this.#link !== null) this.#closed(this.#link, 1001, '', false);
  }

  /**
   * Tests the connection, and replaces it if it is dead. A WebSocket does not show the server's pings. So a second one, the
   * probe, joins under the same name: the server refuses it if the first one answers a ping (J1.3), and else accepts it.
   */
  check() {
    const link = this.#link;
    if (!link?.joined || link.closing || link.test !== null) return;
    const test = { isLate: false };
    link.test = test;
    link.timers.late = this.#clock.after(LATE_MS, () => {
      test.isLate = true;
      for (const message of unprovenOn(link)) this.#setState(message, 'checking');
    });
    this.#probe = this.#dial();
  }

  /** A test is over, or the connection is. */
  #endTest(link) {
    this.#endProbe();
    if (link.test === null) return;
    link.timers.late();
    link.test = null;
    for (const { message } of link.sent.toArray()) if (message.state === 'checking') this.#setState(message, 'sent');
  }

  /** Opens a connection: the present one, or a probe. */
  #dial() {
    let { url } = this;
    if (this.#tries > 0) { // Firefox delays an address that has failed, by up to a minute. To it, this is another one (T2.5).
      this.#dials += 1;
      url += `${url.includes('?') ? '&' : '?'}try=${this.#dials}`;
    }
    const socket = openSocket(this.#WebSocket, url, this.#pin);
    socket.binaryType = 'arraybuffer';
    const link = {
      socket, mark: newSecret(), dialed: this.#clock.now(), opened: null, heard: null, tested: -Infinity, proven: -Infinity,
      test: null, frames: 0, isAnswered: false, joined: false, closing: false, cause: '', timers: {},
      mode: 'unknown', // until the first frame; then 'plain' without entries, or 'token' and, after K, 'entries'
      mayHaveEntries: true,
      download: null,
      written: 0, // bytes of the messages that the socket has taken
      token: null, // of its header, until the first frame
      counted: 0, // the `sent` of its header
      hasStart: false, // its header has `last` or `start`, so the replay may come from the archive (V4.3)
      floor: 0, // the position before which its replay has nothing for the application
      awaitsCount: true, // sends nothing before K, unless the server has no entries (E4.2)
      sent: new Queue(), // { message, at } of what may not have arrived
    };
    link.timers.connect = this.#clock.after(CONNECT_MS, () => this.#closed(link, 1006, '', false));
    const current = (run) => (event) => { if (this.#link === link || this.#probe === link) run(event); };
    socket.onopen = current(() => this.#opened(link));
    socket.onmessage = current(({ data }) => this.#receive(link, typeof data === 'string' ? data : new Uint8Array(data)));
    socket.onclose = current(({ code, reason, wasClean }) => this.#closed(link, code, String(reason), wasClean));
    socket.onerror = ({ message = '' }) => { link.cause = message; }; // a close follows
    socket.on?.('upgrade', (response) => { // the package 'ws' shows what the server has (J2.8, E1.2)
      const { headers } = response;
      link.download = new Download(socket, response, this.#clock);
      this.#marked = this.#proven = headers['mles-live'] === '1';
      link.mayHaveEntries = headers['mles-entries'] === '1';
    });
    return link;
  }

  #use(link) {
    this.#returning = this.#hasBegun;
    this.#link = link;
    this.live = false;
    this.#guesser.isSkipping = this.#isClosing;
    this.#guesser.begin(this.#returning && this.#marked);
    this.#setStatus('connecting', {});
  }

  #opened(link) {
    link.opened = link.heard = this.#clock.now();
    const { name, channel, key } = this;
    if (name === '') return link.socket.send(queryOf(channel, key));
    link.timers.connect();
    const header = { name, channel, key, live: link.mark, push: this.fitsPush ? this.push : undefined, ...this.#deviceFields };
    const members = link.mayHaveEntries ? this.#entriesMembers(header) : {};
    link.token = members.entries ?? null;
    link.counted = members.sent;
    link.hasStart = members.last !== undefined || members.start !== undefined;
    link.floor = this.#start ?? 0;
    link.socket.send(headerOf({ ...header, ...members }));
    if (link === this.#probe) link.timers.answer = this.#clock.after(ANSWER_MS, () => this.#replace());
    else this.#attend(link);
  }

  /** Takes the reply to the query of a client without a name, and joins. */
  #takeName(link, frame) {
    const description = parseDescription(frame);
    // An open channel requires no bound name (A10.4), but this client has no other name.
    const name = description?.name ?? description?.rules.find((rule) => rule.name !== undefined)?.name;
    if (name === undefined) return this.#closed(link, 4000, '', true);
    [this.name, this.#ownNames] = [name, namesOf(name)];
    this.names.add(name);
    this.#reconnect();
  }

  #attend(link) {
    if (link.token === null) this.#withoutEntries(link);
    const roundTrips = link.opened - link.dialed;
    if (!this.#proven) link.timers.consent = this.#clock.after(Math.max(CONSENT_MS, roundTrips), () => this.#joined(link));
    this.#awaitLive(link);
    this.#watch(link);
  }

  // Whether the connection is alive

  /** Looks at a connection now and then: nothing else tells that it is dead, or that the device has slept. */
  #watch(link) {
    const due = this.#clock.date() + WATCH_MS;
    const [sentBefore, wasSending] = [bytesSentOn(link), link.socket.bufferedAmount > 0];
    link.timers.watch = this.#clock.after(WATCH_MS, () => {
      if (this.#clock.date() - due > SLEPT_MS) return this.#reconnect();
      const now = this.#clock.now();
      if (link.download?.keepAlive()) link.tested = now;
      if ((wasSending || link.socket.bufferedAmount > 0) && bytesSentOn(link) - sentBefore >= PROGRESS_MIN) link.tested = now;
      if (link.download === null && now - link.heard < this.#replayPatience) return this.#watch(link);
      const most = this.#hidden === null ? this.#silence : Math.max(this.#silence, SILENCE_HIDDEN_MS);
      const isSilent = Math.max(link.heard, link.tested) <= now - most;
      const asked = link.sent.find(({ at }) => at >= Math.max(link.heard, link.proven))?.at;
      if (isSilent || (asked <= now - UNHEARD_MS && link.tested <= now - this.#silence)) this.check();
      this.#watch(link);
    });
  }

  /** The browser tells of the network, and whether the page is looked at. Node.js does not. */
  #listen() {
    if (this.#listening !== null) return;
    this.#listening = new AbortController();
    const { signal } = this.#listening;
    this.#hidden = globalThis.document?.hidden ? this.#clock.date() : null;
    const isOn = () => ['connecting', 'joined', 'waiting'].includes(this.#status);
    globalThis.addEventListener?.('online', () => isOn() && this.#reconnect(), { signal });
    globalThis.addEventListener?.('offline', () => this.check(), { signal }); // a server nearby may still be there
    const network = globalThis.navigator?.connection; // of phones with Chromium
    let type = network?.type;
    network?.addEventListener?.('change', () => { // also when only the speed has
      if (network.type !== type) this.check();
      type = network.type;
    }, { signal });
    globalThis.document?.addEventListener('visibilitychange', () => {
      const since = this.#hidden;
      this.#hidden = document.hidden ? this.#clock.date() : null;
      if (document.hidden) return;
      if (this.#status === 'waiting') this.#reconnect();
      else if (since !== null && this.#clock.date() - since > HIDDEN_MS) this.check();
    }, { signal });
  }

  /** The server has accepted the probe: the present connection is dead, or leads to another server. */
  #replace() {
    const [link, probe] = [this.#link, this.#probe];
    this.#probe = null;
    probe.timers.answer();
    // Where a name leads to several servers in turn, each probe may find another one.
    if (this.#clock.now() - probe.opened >= INCUMBENT_MS) this.#silence = SILENCE_MS;
    else this.#testLess();
    if (!this.live) this.#replayPatience = Math.min(SILENCE_MAX_MS, 2 * Math.max(this.#replayPatience, SILENCE_MS));
    this.#drop();
    this.#settle(link);
    this.#use(probe);
    if (this.#link === probe) this.#attend(probe);
  }

  /** A test that says little is not repeated as soon. */
  #testLess() {
    this.#silence = Math.min(SILENCE_MAX_MS, this.#silence * 2);
  }

  /** The probe has ended. The present connection stays, unless nothing answers at the server's address. */
  async #probed(probe, code) {
    const link = this.#link;
    const { test } = link;
    this.#endProbe();
    link.tested = this.#clock.now();
    if (probe.opened === null) { // perhaps the server is full, and answers
      const timeout = new Promise((resolve) => { link.timers.reach = this.#clock.after(CONNECT_MS, () => resolve(false)); });
      const isThere = await Promise.race([this.#clock.reach(this.url, this.#pin), timeout]);
      link.timers.reach();
      if (this.#link !== link || link.test !== test) return;
      if (!isThere) {
        this.#testLess(); // a server with a limit for each address refuses probes in the same way
        return this.#reconnect();
      }
    } else if (code === 4002) {
      this.#silence = SILENCE_MS;
      if (link.tested - probe.opened < INCUMBENT_MS) link.proven = probe.opened; // a pong follows all that was sent before (J1.3)
    }
    this.#endTest(link);
  }

  #joined(link) {
    if (link.joined) return;
    link.joined = true;
    this.#setStatus('joined', {});
    this.#flush();
  }

  /** `cause` is a sentence, if this client has ended the connection for a fault. */
  #closed(link, code, reason, clean, cause) {
    if (link === this.#probe) return this.#probed(link, code);
    // Some WebSocket libraries echo every close frame. So on a server with entries, only a receipt or the next K is proof.
    const lacksReceipts = link.closing && link.mode === 'entries' && this.#outgoing.unconfirmed.length > 0;
    if (link.closing && clean && code === 1000 && !lacksReceipts) {
      this.#drop();
      this.#give(this.#guesser.abort());
      if (link.mode !== 'entries') this.#withoutEntries(link);
      this.#giveUpReports();
      return this.#leave();
    }
    this.#silence = SILENCE_MS; // connections do break here
    this.#drop();
    const omitted = this.#settle(link, code, clean);
    if (this.#status === 'idle') return; // a listener has closed it
    if (link.joined && this.#clock.now() - link.opened > STABLE_MS) this.#tries = this.#taken = 0;
    let { retry, text } = explainClose(code, true, reason);
    text = cause ?? text;
    if (code === 4000 && this.name === '') text = NO_NAME;
    if (code === 1009 && !omitted) retry = false; // X2.4: the same attempt would fail again
    if (link.opened === null && code === 1006) text = whyUnreachable(this.url, link.cause, this.#pin);
    if (lacksReceipts && code === 1000) [retry, text] = [this.rights !== 'read', UNCONFIRMED];
    if (link.closing && (this.#closes += 1) === CLOSES_MAX) [retry, text] = [false, UNCONFIRMED];
    if (code === 4002 && this.#member && this.#taken < TAKEN_MAX) {
      this.#taken += 1;
      retry = true;
      text = 'The server still has the connection that was lost.';
    } else if (code === 4002 && this.device !== undefined && !this.#hasNewDevice && (this.person !== undefined || this.#ownNames.length > 0)) {
      [this.device, this.#hasNewDevice] = [newSecret(), true]; // another client may have a copy of the value
      return this.#reconnect();
    } else if (code === 4002 && this.#ownNames.length > 0) {
      this.name = this.#ownNames[(this.#ownNames.indexOf(this.name) + 1) % this.#ownNames.length];
      this.names.add(this.name);
      this.#renames = (this.#renames + 1) % this.#ownNames.length;
      if (this.#renames > 0) return this.#reconnect();
      text = `This key is in use on ${this.#ownNames.length} other devices on this channel: close one of them.`;
    }
    const problemBefore = this.#problem;
    this.#problem = text;
    if (!retry || !(this.#member || this.#retryFirst)) {
      if (this.#reportWait !== null && this.#isAllAccepted) return this.#succeed();
      this.#giveUpReports();
      if (this.#status === 'idle') return; // a listener has closed it
      if (this.#outgoing.needsReceipts) this.#loseCount([]); // the user decides what is sent again
      else this.#outgoing.confirm(Infinity, this.#clock.now());
      this.#guesser.doubtful.splice(0).forEach((message) => this.#setState(message, 'doubt'));
      this.#setStatus(REFUSALS.has(code) ? 'refused' : 'closed', { code, reason, text, opened: link.opened !== null });
      const isClosing = this.#isClosing; // even if a listener has just called close()
      this.#reject(Object.assign(new Error(text), { code }));
      if (isClosing) this.abort();
      return;
    }
    warnOfCertificate(text, problemBefore);
    const backoff = Math.round(retryDelay(this.#tries, this.#clock.random()));
    const delay = this.#reportWait === null ? backoff : Math.min(backoff, REPORT_RETRY_MS);
    this.#tries += 1;
    this.#cancelRetry = this.#clock.after(delay, () => this.#reconnect());
    this.#setStatus('waiting', { code, reason, text, opened: link.opened !== null, retryIn: delay });
  }

  /** Ends the connection and ignores what still comes from it. */
  #drop() {
    const link = this.#link;
    this.#cancelRetry();
    this.#endProbe();
    this.#link = null;
    if (link !== null) end(link);
  }

  #endProbe() {
    const probe = this.#probe;
    this.#probe = null;
    if (probe !== null) end(probe);
  }

  // Receiving

  #receive(link, frame) {
    if (this.name === '') return this.#takeName(link, frame);
    if (link === this.#probe) this.#replace();
    if (this.#link !== link) return; // a listener has closed it
    link.heard = this.#clock.now();
    link.download?.reset();
    this.#member = link.isAnswered = true;
    [this.#renames, this.#hasNewDevice] = [0, false];
    this.#endTest(link);
    if (this.#link !== link) return;
    const { token } = link;
    link.token = null;
    if (frame === token) return this.#withEntries(link, token);
    if (link.mode === 'token') return this.#resume(link, frame);
    if (link.mode === 'unknown') {
      this.#withoutEntries(link);
      this.#flush();
    }
    this.#hasBegun = true;
    this.#isFirst = false;
    if (frame === link.mark) {
      link.mark = null;
      this.#marked = this.#proven = true;
      this.#joined(link);
      if (this.#link === link) this.#give(this.#guesser.end());
      return this.#endHistory(link);
    }
    link.frames += 1;
    this.#joined(link);
    if (this.#link !== link) return;
    if (!this.live) this.#awaitLive(link);
    if (link.mode === 'entries') this.#receiveEntry(link, frame);
    else this.#take({ data: frame });
  }

  /** Takes a message or an announcement. An envelope allows only the announcement of its own uid (J3.8). */
  #take({ data, uid, time, id, ts, position, sent, stub }) {
    const name = typeof data === 'string' ? parseAnnouncement(data, this.channel) : null;
    const joiner = uid === undefined || uid === name ? name : null;
    this.#give(this.#guesser.filter({ data, uid, time, id, ts, position, sent, stub, joiner }));
  }

  #give(entries) {
    const when = this.live ? 'live' : this.#returning ? 'missed' : 'history';
    for (const { data, uid, time, id, ts, position, sent, stub, joiner } of entries) {
      if (!this.#receives || this.#isClosing) continue; // the loop still drives the guesser
      if (joiner === null) {
        if (uid?.startsWith('wss://') === false) this.#addName(uid); // E1.9; a bridge is nobody (B1.5)
        const envelope = id === undefined ? undefined : { ...envelopeOf({ id, ts, position }), ...(typeof sent === 'string' && { sent }) };
        if (stub !== undefined && this.#stubs !== undefined) this.#emit('stub', { ...stub, when, uid, time, id, envelope });
        else this.#emit('message', { data, when, uid, time, id, envelope });
      } else if (this.#addName(joiner) || when !== 'missed') { // a known name that has joined meanwhile is not news
        this.#emit('join', { name: joiner, when, time, id, envelope: id === undefined ? undefined : envelopeOf({ id, ts, position }) });
      }
      if (this.#status === 'idle') return; // a listener has closed it
    }
  }

  /** Returns whether the name is new. */
  #addName(name) {
    const isNew = !this.names.has(name);
    this.names.add(name);
    if (this.names.size > NAMES_MAX) this.names.delete([...this.names].find((other) => other !== this.name));
    return isNew;
  }

  /** Without a mark, a pause ends the history. */
  #awaitLive(link) {
    link.timers.live?.();
    if (link.mode === 'entries') return; // the mark is certain (E1.2), but may take hours; #watch() notices a dead connection
    const { first, pause, most } = PAUSE[link.mode === 'token' ? 'answer' : this.#proven ? 'proven' : this.#marked ? 'marked' : 'unmarked'];
    const end = Math.min(link.heard + (link.frames === 0 ? first : pause), link.opened + most);
    link.timers.live = this.#clock.after(Math.max(0, end - this.#clock.now()), () => {
      if (link.mode === 'token' && link.hasStart) return this.#closed(link, 1006, '', false); // #distrust() would give up the position
      if (link.mode === 'token') return this.#distrust(link);
      if (link.mode === 'unknown') this.#withoutEntries(link);
      this.#marked = this.#proven = false; // until this server sends one
      this.#member = this.#hasBegun = true;
      this.#joined(link);
      if (this.#link === link) this.#give(this.#guesser.cut());
      this.#endHistory(link);
    });
  }

  #endHistory(link) {
    if (this.live || this.#link !== link) return;
    this.live = true;
    this.#replayPatience = 0;
    link.timers.live();
    const { arrived, unknown, lost } = this.#guesser.judge();
    if (!this.#isClosing) this.#guesser.isNeeded = link.mode === 'plain';
    arrived.forEach((message) => this.#setState(message, 'sent'));
    unknown.forEach((message) => this.#setState(message, 'doubt'));
    this.#requeue(lost);
    this.#confirm(link, this.#outgoing.accepted); // the history has evicted their receipts
    this.#emit('live', { count: link.frames });
    this.#flush();
  }

  // Entries

  /** What a header asks for (E1.1, E3.2, E4.5). Nothing if the names leave no room for it. */
  #entriesMembers(header) {
    const members = { entries: this.#outgoing.token, sent: this.#outgoing.counted };
    const roomWith = (fields) => HEADER_MAX - utf8(headerOf({ ...header, ...members, ...fields, since: '' })).length;
    if (members.entries === null || roomWith({}) < 0) return {};
    const wanted = this.#historyFields();
    const longest = wanted.start === undefined ? wanted : { ...wanted, start: Number.MAX_SAFE_INTEGER }; // `start` may be raised
    if (roomWith({ ...longest, stored: true }) >= 0) members.stored = true; // V7.1
    if (this.#watchesKey && this.key !== '' && roomWith({ ...longest, access: true }) >= 0) members.access = true; // A11.1
    if (this.#liveStubs && roomWith({ ...longest, liveStubs: true }) >= 0) members.liveStubs = true; // V1.6
    if (roomWith({ ...longest, refusals: this.#placeholder }) >= 0) members.refusals = this.#placeholder; // E5.1
    const [fields, room] = roomWith(longest) < 0 ? [{}, roomWith({})] : [wanted, roomWith(longest)];
    if (this.#received !== null && !this.#isComparing) return { ...members, ...fields, ...this.#received.resumption(room, fields.start) };
    const wantsRanges = this.#isFirst ? this.#wantsAllDeletions : this.#hadNotices; // they come only with `since` (V3.3)
    return { ...members, ...fields, since: wantsRanges ? '' : undefined };
  }

  /** Whether the next replay is compared by content with what has been delivered. It must then be the whole window. */
  get #isComparing() {
    return this.#guesser.isNeeded && !this.#isFirst;
  }

  /** The fields `last`, `start`, `date` and `notices` of the next header (V1.1, V1.2, V1.5, V3.3). */
  #historyFields() {
    // Only a whole replay tells about messages that were sent under another token.
    if (!this.#receives) return { last: this.#guesser.doubtful.length === 0 ? 0 : undefined };
    const notices = this.#notices;
    const [last, stubs] = this.#guesser.isNeeded ? [] : [this.#replayLimit, this.#stubs]; // the guesser compares whole windows
    if (this.#isFirst && !this.#isRestored) {
      return { last: this.#last > last ? last : this.#last ?? last, start: this.#start, date: this.#date, stubs, notices };
    }
    const [start, date] = this.#catchesUp && !this.#isComparing ? [this.#start, this.#date] : [];
    return { last, start, date, stubs, notices };
  }

  /** The first frame is the token (E1.1). */
  #withEntries(link, token) {
    this.#marked = this.#proven = true; // E1.2
    if (token !== this.#outgoing.token) return this.#closed(link, 1006, '', false, 'The server answered too late.');
    link.mode = 'token';
    this.hasEntries = true;
    if (this.#received === null || this.#isComparing) [this.#received, this.#needsStart] = [new Received(), true];
    this.#awaitLive(link);
  }

  /** The second frame says how many messages the server has (E3.2), whether some may be missing (E2.2), and the rights (A5.3). */
  #resume(link, frame) {
    const [{ accepted, at, gap, rights, stored, access, wait, ...history }] = splitFrame(frame);
    const lost = at === undefined ? this.#outgoing.resume(accepted) : null;
    if (lost === null) return this.#distrust(link);
    link.mode = 'entries';
    this.#outgoing.reports.answered(stored === true, link.counted, accepted);
    this.rights = rights === 'read' || rights === 'write' ? rights : 'read+write';
    this.#noteHistory(history);
    this.access = typeof access === 'string' ? access : undefined;
    this.#awaitLive(link);
    this.#requeue(lost);
    link.awaitsCount = false;
    this.#emitReports();
    if (this.#link === link) this.#joined(link);
    if (this.#link === link && this.access !== undefined) this.#emit('access', {});
    if (this.#link === link && this.#receives && (this.#returning || link.hasStart) && gap === true) this.#emit('gap', {});
    this.#flush();
    this.#checkRate(wait);
  }

  /** Reports the first message that the send rate delays. `wait` is that field of an answer or a receipt (A8.6). */
  #checkRate(wait) {
    if (isWhole(wait)) this.#heldUntil = this.#clock.now() + wait;
    if (this.#wasSlowed || this.#clock.now() >= this.#heldUntil || !(this.#link?.sent.at(0))) return;
    this.#wasSlowed = true;
    if (globalThis.process?.on) console.warn('mles: this client has reached its send rate, so the server delays its messages.');
    this.#emit('slowed', {});
  }

  /** Takes what the answer says about the history (V1.4). Older servers say nothing. */
  #noteHistory({ start, keep, moderate }) {
    this.keep = typeof keep === 'string' ? keep : undefined;
    this.moderate = moderate === true;
    this.#hadNotices ||= this.keep !== undefined;
    this.#returning ||= this.#isRestored;
    this.#isFirst = false;
    if (!this.#needsStart || !isWhole(start)) return;
    this.#needsStart = false;
    if (this.#catchesUp || this.#last !== undefined) this.#start = Math.max(start, this.#start ?? 0);
  }

  /** A notice reports a gap, deletions or storage (V2.4, V3.3, V7.2). Other notices are ignored. */
  #receiveNotice(link, { gap, stored, unstored, deleted = [], state = this.#notices }) {
    link.frames -= 1; // the event `live` counts entries
    if (!Array.isArray(deleted) || !deleted.every(isRange) || !isState(state)) return this.#distrust(link);
    if (!this.#isClosing) this.#notices = state;
    if (deleted.length > 0) this.#emit('deleted', { ranges: deleted, includes: (target) => isInRanges(deleted, idOf(target)) });
    if (this.#link === link && gap === true) this.#emit('gap', {});
    if (!isWhole(stored ?? unstored)) return;
    this.#outgoing.report(stored ?? unstored, isWhole(stored));
    this.#emitReports();
    this.#leave();
  }

  /** The key or the session's permissions have changed (A11.2). */
  #receiveAccess(link, { access, rights, moderate }) {
    link.frames -= 1; // the event `live` counts entries
    Object.assign(this, { access, rights: rights === 'read' || rights === 'write' ? rights : 'read+write', moderate: moderate === true });
    this.#emit('access', {});
  }

  /**
   * The server has refused a message, and drops the later ones until it gets the placeholder (E5.3).
   * @param {object} link
   * @param {{ refused: unknown, reason: unknown }} notice
   */
  #receiveRefusal(link, { refused, reason }) {
    link.frames -= 1; // the event `live` counts entries
    const [message, ...later] = this.#outgoing.refuse(refused, this.#placeholder, this.#clock.now()) ?? [];
    if (message === undefined) return this.#closed(link, 1006, '', false); // the next answer shows where to continue
    link.sent = new Queue();
    link.window = 1; // each further refusal would repeat all messages without a receipt
    if (!link.closing) link.socket.send(this.#placeholder);
    this.#guesser.forget(message);
    this.#requeue(later);
    if (!message.isPlaceholder) this.#setState(Object.assign(message, { accepted: false, reason: typeof reason === 'string' ? reason : '' }), 'refused');
    this.#flush();
  }

  #receiveEntry(link, frame) {
    const [envelope, data] = splitFrame(frame);
    const isNotice = typeof data === 'string' && envelope.at === undefined && envelope.accepted === undefined;
    if (isNotice && envelope.refused !== undefined) return this.#receiveRefusal(link, envelope);
    if (isNotice && this.access !== undefined && typeof envelope.access === 'string') return this.#receiveAccess(link, envelope);
    if (isNotice && this.keep !== undefined) return this.#receiveNotice(link, envelope);
    const entry = parseEntry(envelope, data);
    if (entry === null) return this.#distrust(link);
    const isNew = this.#isClosing || this.#received.add(entry);
    if (entry.accepted !== undefined) {
      this.#confirm(link, entry.accepted, entry);
      if (link.window !== undefined) {
        link.window += 1;
        this.#flush();
      }
      this.#checkRate(envelope.wait);
      link.timers.receipts?.(); // a server that slows this client is still reading (A8.5)
      delete link.timers.receipts;
      this.#leave();
    } else if (isNew && (this.live || entry.position >= link.floor)) { // an older server ignores `start`
      this.#take(entry);
    }
  }

  /** The server has accepted the own messages up to a number. */
  #confirm(link, number, receipt) {
    const confirmed = this.#outgoing.confirm(number, this.#clock.now(), receipt);
    const messages = new Set(confirmed.filter(isUnaccepted)); // the others were sent again after a crash
    for (const message of messages) message.accepted = true;
    for (const message of confirmed) this.#tokens.set(message, this.#outgoing.token);
    for (const message of confirmed) if (link.sent.at(0)?.message === message) link.sent.shift();
    const receiptOf = ({ id }) => (id !== undefined && id === receipt?.id ? envelopeOf(receipt) : undefined);
    for (const message of confirmed) {
      const isAgain = !messages.has(message);
      if (!isAgain && message.state !== 'sent') this.#setState(message, 'sent');
      if (this.#status !== 'idle' && !message.isPlaceholder) this.#emit(isAgain ? 'reaccepted' : 'accepted', { message, envelope: receiptOf(message) });
    }
    this.#emitReports();
  }

  /** The server has broken the protocol. The next connection asks for no entries, so its replay has what was unreadable. */
  #distrust(link) {
    this.#outgoing.token = null;
    this.#closed(link, 1006, '', false, 'The server sent a malformed envelope.');
  }

  /** The server has no entries, or was not asked for them (entries.md, "Servers without entries"). */
  #withoutEntries(link) {
    Object.assign(link, { mode: 'plain', awaitsCount: false });
    Object.assign(this, { hasEntries: false, keep: undefined, moderate: false, access: undefined });
    this.#loseCount(link.sent.toArray());
  }

  /** Draws a new token (E4.4). A replay has to tell about the messages without receipts, except those of the present connection. */
  #loseCount(present) {
    this.#giveUpReports();
    this.#outgoing.withdraw(present.map(({ message }) => message));
    this.#guesser.doubt(this.#outgoing.unconfirmed.toArray().filter(isUnaccepted));
    this.#outgoing = new Outgoing();
  }

  // Sending

  /** Sends a text or bytes, now or when there is a connection. Returns the message, whose `state` changes. */
  send(data) {
    const message = this.#messageOf(data);
    this.#pending.push(message);
    this.#checkAtExit();
    this.#flush();
    this.#checkRate();
    return message;
  }

  /**
   * Before connect(): a message of an earlier Client that may not have arrived. It is sent again if the history lacks it;
   * if that can't tell, its state becomes `doubt`.
   */
  recover(data) {
    if (this.#receives && this.#isFirst && (this.#isRestored || this.#last !== undefined || this.#start !== undefined)) {
      throw new TypeError('recover() needs the whole history: leave out the options `position`, `last` and `start`.');
    }
    const message = this.#messageOf(data);
    message.state = 'checking';
    this.#guesser.recover(message);
    this.#checkAtExit();
    return message;
  }

  /** How many bytes of a message have left this machine, as far as the WebSocket tells. */
  progressOf(message) {
    const sent = this.#link?.sent.toArray().map((it) => it.message) ?? [];
    if (!sent.includes(message)) return message.state === 'sent' ? message.size : 0;
    const later = sent.slice(sent.indexOf(message) + 1).reduce((sum, { size }) => sum + size, 0);
    return Math.max(0, message.size - Math.max(0, this.#link.socket.bufferedAmount - later));
  }

  /** Sends a message again whose state is `doubt`. */
  resend(message) {
    this.#requeue([message], 'last');
    this.#checkAtExit();
    this.#flush();
  }

  /** Gives up a message of `unsent`. Returns false for any other: a WebSocket can't take back what it has got. */
  cancel(message) {
    if (!this.unsent.includes(message)) return false;
    this.#pending = new Queue(this.#pending.toArray().filter((other) => other !== message));
    this.#leave();
    return true;
  }

  #messageOf(given) {
    let data = given;
    if (typeof given === 'string') data = given.toWellFormed?.() ?? given; // as the WebSocket sends it
    else if (given instanceof ArrayBuffer) data = new Uint8Array(given);
    else if (ArrayBuffer.isView(given)) data = new Uint8Array(given.buffer, given.byteOffset, given.byteLength);
    else throw new TypeError('A message is a text, an ArrayBuffer or a view of one.');
    const size = typeof data === 'string' ? sizeOf(data) : data.length;
    return { data, size, state: 'pending', accepted: false, id: undefined, time: undefined };
  }

  #flush() {
    const link = this.#link;
    if (!link?.joined || link.awaitsCount || this.#guesser.doubtful.length > 0) return;
    if (link.mode === 'plain') forgetArrived(link);
    const hasRoom = () => this.#outgoing.unconfirmed.length < (link.window ?? Infinity);
    while (this.#pending.length > 0 && this.#link === link && !link.closing && hasRoom()) { // listeners may send, or close
      const message = this.#pending.shift();
      link.socket.send(message.data);
      link.written += message.size;
      link.sent.push({ message, at: this.#clock.now() });
      if (link.mode !== 'plain') this.#outgoing.unconfirmed.push(message);
      this.#guesser.sent(message);
      this.#setState(message, link.test?.isLate ? 'checking' : 'sent');
    }
    this.#leave();
  }

  /** Decides about the messages of a connection that has ended. Returns the message that was too large, if there is one. */
  #settle(link, code = 1006, clean = false) {
    // finish() needs time to send the messages again. Only one restart keeps its wait bounded.
    if (this.#reportWait?.isRestarted === false) this.#startReportWait({ first: this.#reportWait.first, isRestarted: true });
    this.#limitOfflineWait();
    this.#give(this.#guesser.abort());
    this.#endTest(link);
    if (link.mode === 'entries') {
      this.#outgoing.release(code === 1006 ? link.heard : Infinity); // a server that sends a close frame has not crashed
      this.#outgoing.unconfirmKept(code === 1006);
    }
    const all = link.sent.toArray().map(({ message }) => message);
    if (REFUSALS.has(code) && !link.isAnswered) { // 4001 also ends sessions that have joined (A6.1)
      this.#outgoing.withdraw(all);
      this.#requeue(all);
      return null;
    }
    let unsure = link.mode === 'plain' ? inFlightOn(link, code, clean, this.#clock.now()) : all;
    const large = code === 1009 && unsure.length > 0 ? unsure.reduce((a, b) => (b.size > a.size ? b : a)) : null;
    unsure = unsure.filter((message) => message !== large);
    if (link.mode === 'plain') this.#guesser.doubt(unsure);
    if (large !== null) {
      this.#outgoing.withdraw([large]);
      this.maxBytes = Math.min(this.maxBytes, large.size - 1);
      this.#setState(large, 'large');
    }
    unsure.forEach((message) => this.#setState(message, 'checking'));
    return large;
  }

  /** Puts messages that were sent before or after the pending ones. */
  #requeue(messages, place = 'first') {
    for (const message of messages) {
      this.#guesser.forget(message);
      this.#setState(message, 'pending', place);
    }
    const pending = this.#pending.toArray();
    this.#pending = new Queue(place === 'first' ? [...messages, ...pending] : [...pending, ...messages]);
  }

  // Deleting

  /** The secret with which a later client can delete a message that this one has sent (V3.2). */
  tokenOf(message) {
    return this.#tokens.get(message) ?? this.#outgoing.token ?? undefined;
  }

  /** The number under tokenOf() with which a connection has taken a message (E3.3). Undefined before that, and after the receipt. */
  numberOf(message) {
    return this.#outgoing.numberOf(message);
  }

  /**
   * Deletes a message on the server (V6.5). `target` is an id, an own message or `{ id, token }`. Resolves to 'deleted', 'unstored' or 'expired'.
   * Otherwise the promise is rejected with an Error whose `reason` is a key of DELETION_ERRORS.
   */
  async delete(target) {
    const id = idOf(target);
    if (typeof target === 'string' || target?.token !== undefined ? parseId(id) === null : typeof target?.state !== 'string') {
      throw new TypeError('delete() takes the id of a message, or a message that send() has returned.');
    }
    // To an older server, the route is an unknown address. Only the answer to the header tells that apart from an unknown message.
    if (this.#isFirst && !this.#hasBegun) throw deletionError('failed', { text: 'The client has not joined the channel yet.' });
    if (this.keep === undefined) throw deletionError('unsupported');
    if (id === undefined) throw deletionError('failed', { text: 'The server has not reported an id for the message.' });
    const url = messagesUrl(this.url, this.channel);
    if (url === null) throw deletionError('unsupported', { text: 'The name of the channel cannot be part of an HTTP address.' });
    const status = await this.#requestDeletion(`${url}/${id}`, target.token ?? this.tokenOf(target) ?? null);
    if (status in DELETED) return DELETED[status];
    throw deletionError(NOT_DELETED[status] ?? 'failed', { status });
  }

  /** Returns the HTTP status. The request follows no redirect, because it contains the key and the token. */
  async #requestDeletion(url, token) {
    const headers = { ...(this.key !== '' && { Authorization: authorizationOf(this.key) }), ...(token !== null && { 'Mles-Token': token }) };
    const control = new AbortController();
    const cancelTimer = this.#clock.after(DELETE_MS, () => control.abort());
    try {
      const response = await this.#fetch(url, { method: 'DELETE', headers, redirect: 'error', signal: control.signal });
      await response.text().catch(() => {}); // an unread body keeps its connection busy
      return response.status;
    } catch (cause) {
      throw deletionError('failed', { cause });
    } finally {
      cancelTimer();
    }
  }

  // Events

  #setState(message, state, moved = null) {
    if (message.accepted && message.state === 'sent' && state !== 'large') return; // also while it is sent again after a crash
    const isLost = (it) => it === 'doubt' || it === 'large' || it === 'refused';
    this.#lost += isLost(state) - isLost(message.state);
    message.state = state;
    this.#emit('sending', { message, moved });
  }

  #setStatus(status, detail) {
    this.#status = status;
    this.#emit('status', { status, ...detail });
  }

  #emit(type, members) {
    if (this.#isClosing && members.message === undefined) return; // only own messages are still of interest
    this.dispatchEvent(Object.assign(new Event(type), members));
  }
}

// --- Guessing ---
//
// A server without entries sends neither ids nor receipts. There the client recognises a replay by its payloads (J2.6), and
// estimates by the time which of its messages have arrived.

const CLEAN_FLIGHT_MS = 2_000; // what was sent later than this before a close frame may not have arrived,
const LOST_FLIGHT_MS = 5_000; // and later than this before the last frame received on a connection that was lost
const RESEND_MAX = 1024 * 1024; // bytes; a history may not have kept what is larger
const SEEN_MAX = 100_000; // frames remembered
const LARGE = 512; // characters or bytes, above which a history may lose a message before older ones (M3.12)
const HELD_MAX = 1024 * 1024; // characters and bytes of a history that wait for its end
const RUN = 6; // messages in the same order that show where a history overlaps what is known
const [NEIGHBOURS, REACH] = [3, 12]; // messages on each side that decide about one, and how far away they may be
const NEAR = 64; // how far messages change places in a network

/** Until when what was sent on a connection has arrived, as far as is known. */
const arrivedBy = (link) => (link.mode === 'entries' ? -Infinity : Math.max(link.heard - LOST_FLIGHT_MS, link.proven));

/** The messages of a connection that would be lost if it were dead. */
const unprovenOn = (link) => link.sent.toArray().filter(({ at }) => at > arrivedBy(link)).map(({ message }) => message);

function forgetArrived(link) {
  while (!link.socket.bufferedAmount && link.sent.at(0)?.at <= arrivedBy(link)) link.sent.shift();
}

/** The messages that may have been under way when a connection ended. */
function inFlightOn(link, code, clean, now) {
  let left = link.socket.bufferedAmount ?? 0; // bytes of the newest messages that have not left this machine
  const stuck = new Set(link.sent.toArray().reverse().filter(({ message }) => left > 0 && ((left -= message.size), true)));
  // The codes from 4000 on tell of a connection on which something was wrong before.
  const safe = clean && code < 4000 && code !== 1009 ? now - CLEAN_FLIGHT_MS : arrivedBy(link);
  return link.sent.toArray().filter((sent) => stuck.has(sent) || sent.at > safe).map(({ message }) => message);
}

/** 53 bits by which a frame is recognised. Two frames can be made to collide on purpose. */
export function fingerprint(frame) {
  const isText = typeof frame === 'string';
  let [a, b] = [isText ? 0x811c9dc5 : 0x050c5d1f, 0x9e3779b9 ^ frame.length];
  for (let at = 0; at < frame.length; at += 1) {
    const unit = isText ? frame.charCodeAt(at) : frame[at];
    a = Math.imul(a ^ unit, 0x01000193);
    b = Math.imul((b << 7) | (b >>> 25), 0x85ebca6b) ^ unit;
  }
  return (b & 0x1fffff) * 2 ** 32 + (a >>> 0);
}

/**
 * Recognises in a replay what was there before. Items are { key, own }, in the order in which they were seen: `key` is
 * a fingerprint, and `own` is false for what others sent. In which order the server accepted own messages and those of
 * others is not known. That of either among themselves is, so each of the two is searched only after its last match. But a
 * server with peers sorts by time what came late from one: what was passed over may follow, once.
 */
export class ReplayMatcher {
  constructor(items) {
    const lane = (own) => ({ items: items.filter((item) => Boolean(item.own) === own), next: 0, late: [] });
    this.lanes = [lane(false), lane(true)];
  }

  /** The item that this frame of the replay is, or null for a new one. */
  take(key) {
    for (const lane of this.lanes) {
      const late = lane.items[lane.next]?.key === key ? -1 : lane.late.findIndex((item) => item.key === key);
      if (late !== -1) return lane.late.splice(late, 1)[0];
      let at = lane.next;
      while (at < lane.items.length && lane.items[at].key !== key) at += 1;
      if (at === lane.items.length) continue;
      if (lane.next > 0) lane.late.push(...lane.items.slice(lane.next, at));
      lane.next = at + 1;
      return lane.items[at];
    }
    return null;
  }
}

const countOf = (keys) => keys.reduce((counts, key) => counts.set(key, (counts.get(key) ?? 0) + 1), new Map());

/** Where each run of messages begins, or -1 if it occurs more than once. Runs of one or two different ones prove nothing. */
function runsOf(keys) {
  const places = new Map();
  for (let at = 0; at + RUN <= keys.length; at += 1) {
    const run = keys.slice(at, at + RUN);
    if (new Set(run).size > 2) places.set(run.join(), places.has(run.join()) ? -1 : at);
  }
  return places;
}

/** For each message, the evidence of its nearest neighbours before it. Missing ones count against it, except at the beginning. */
function evidenceBefore(evidence) {
  let near = [];
  return evidence.map((own, at) => {
    near = near.filter((it) => at - it <= REACH);
    const missing = at < REACH ? 0 : NEIGHBOURS - near.length;
    const sum = near.reduce((all, it) => all + evidence[it], -missing);
    if (own !== 0) near = [at, ...near].slice(0, NEIGHBOURS);
    return sum;
  });
}

/**
 * The indices of the known messages that a whole replay contains. Both arguments are fingerprints of others' messages, oldest
 * first. The history of a single server begins with the newest known messages in their order. In a network of servers the
 * order may differ: then a message counts as contained if its neighbours are. Proof is a message that occurs once on each side,
 * or a run of messages that does.
 */
function containedIn(known, replay) {
  const [ofKnown, ofReplay] = [countOf(known), countOf(replay)];
  const isUnique = (key) => ofKnown.get(key) === 1 && ofReplay.get(key) === 1;
  const evidence = known.map((key) => (isUnique(key) ? 1 : ofReplay.has(key) ? 0 : -1));
  const [proved, places] = [replay.map(isUnique), runsOf(replay)];
  for (const [run, at] of runsOf(known)) {
    const there = places.get(run) ?? -1;
    if (at === -1 || there === -1) continue;
    evidence.fill(1, at, at + RUN);
    proved.fill(true, there, there + RUN);
  }
  const [all, ordered] = [known.map((_, at) => at), orderedIn(known, replay)];
  // Those before them are either evicted, or have moved behind them.
  const before = known.slice(0, known.length - ordered).slice(-REACH);
  const others = proved.slice(ordered).filter(Boolean).length;
  if (others <= ordered && 2 * before.filter(isUnique).length <= before.length) return all.slice(known.length - ordered);
  const [earlier, later] = [evidenceBefore(evidence), evidenceBefore([...evidence].reverse()).reverse()];
  const contained = all.map((at) => ofReplay.has(known[at]) && evidence[at] + earlier[at] + later[at] > 0);
  // A message that has changed places with one that the history has evicted has lost its neighbours. It is contained if it is
  // near those that it has in the replay.
  const place = new Map(all.filter((at) => isUnique(known[at])).map((at) => [known[at], at]));
  const there = replay.map((key) => place.get(key) ?? -1);
  const moved = new Set(there.filter((at, index) => {
    const around = there.slice(Math.max(0, index - REACH), index + REACH);
    return at !== -1 && around.filter((it) => contained[it] && Math.abs(it - at) <= NEAR).length >= 2 * NEIGHBOURS;
  }));
  return all.filter((at) => contained[at] || moved.has(at));
}

/** The number of known messages with which the replay begins, in the same order and up to the newest (Knuth–Morris–Pratt). */
function orderedIn(known, replay) {
  const repeated = [0, 0];
  const next = (length, key) => {
    let at = length;
    while (at > 0 && replay[at] !== key) at = repeated[at];
    return at + (replay[at] === key ? 1 : 0);
  };
  for (let at = 1; at < replay.length; at += 1) repeated.push(next(repeated[at], replay[at]));
  return known.reduce((length, key) => next(length, key), 0);
}

/** The items that a whole replay repeats: one for each fingerprint of it, or null for what is new. */
export function recognise(items, replay) {
  const [others, own] = [items.filter((item) => !item.own), items.filter((item) => item.own)];
  const [ofOthers, ofOwn] = [others, own].map((some) => new Set(some.map(({ key }) => key)));
  const theirs = replay.filter((key) => ofOthers.has(key) || !ofOwn.has(key));
  const copies = new Map([...ofOthers].map((key) => [key, []]));
  for (const at of containedIn(others.map(({ key }) => key), theirs)) copies.get(others[at].key).push(others[at]);
  const matcher = new ReplayMatcher(own);
  return replay.map((key) => copies.get(key)?.shift() ?? matcher.take(key));
}

/**
 * Finds out what is new in a replay, and which own messages it has. It also remembers what comes with an id, because the next
 * server may have no entries. Its generators yield the entries to give to the user.
 */
class Guesser {
  isNeeded = false; // the client has messages without ids; otherwise filter() lets everything pass
  isSkipping = false; // new entries are neither remembered nor yielded, so they are still new in the next replay
  doubtful = []; // own messages that may have been lost
  #seen = []; // items for ReplayMatcher: { n, key, isLarge, own }; own ones also have `returned` and `recovered`
  #count = 0; // of items
  #items = new WeakMap(); // own message -> its item
  #matcher = null; // null after the replay
  #held = null; // entries that wait for the end of the replay, or null if none wait
  #heldSize = 0;
  #first = 0; // n of the first item of this connection
  #oldest = Infinity; // n of the oldest item that the replay has repeated

  /** A connection begins. `holds`: the replay is compared as a whole, at its mark. */
  begin(holds) {
    this.#matcher = new ReplayMatcher(this.#seen);
    this.#held = holds ? [] : null;
    this.#heldSize = 0;
    this.#first = this.#count + 1;
    this.#oldest = Infinity;
  }

  * filter(entry) {
    if (!this.isNeeded) {
      yield* this.#sort(entry, null);
    } else if (this.#held === null) {
      yield* this.#sort(entry);
    } else {
      this.#held.push(entry);
      this.#heldSize += entry.data.length;
      if (this.#heldSize > HELD_MAX) yield* this.cut();
    }
  }

  /** The mark has come. */
  * end() {
    const held = this.#release();
    if (held.length === 0) return;
    const replay = held.filter(({ joiner }) => joiner === null).map(({ data }) => fingerprint(data));
    const keys = new Set(replay);
    // Not what this connection has sent, nor large messages that the history has lost before older ones.
    const before = this.#seen.filter(({ n, key, isLarge }) => n < this.#first && (!isLarge || keys.has(key)));
    const items = recognise(before, replay).values();
    for (const entry of held) yield* this.#sort(entry, entry.joiner === null ? items.next().value : null);
  }

  /** The mark will not come, or is too far away. */
  * cut() {
    for (const entry of this.#release()) yield* this.#sort(entry);
  }

  /** The connection has ended before the mark. What only looks known comes again with the next one. */
  * abort() {
    const held = this.#release();
    const known = new Set(held.length === 0 ? [] : this.#seen.map(({ key }) => key));
    for (const entry of held) if (entry.joiner !== null || !known.has(fingerprint(entry.data))) yield* this.#sort(entry, null);
  }

  /** The replay is over. Returns what it tells about the doubtful messages. */
  judge() {
    this.#matcher = null;
    const verdicts = { arrived: [], lost: [], unknown: [] };
    for (const message of this.doubtful.splice(0)) {
      const { n, returned } = this.#items.get(message);
      verdicts[returned ? 'arrived' : n > this.#oldest && message.size <= RESEND_MAX ? 'lost' : 'unknown'].push(message);
    }
    return verdicts;
  }

  sent(message) {
    this.#items.set(message, this.#remember(message.data, true));
  }

  /** The next replay has to be compared, and to tell about these messages. */
  doubt(messages) {
    this.isNeeded = true;
    this.doubtful = [...this.doubtful, ...messages];
    for (const message of messages) this.#items.get(message).returned = false;
  }

  /** A message of an earlier client: the user gets it if the replay has it. */
  recover(message) {
    this.sent(message);
    this.#items.get(message).recovered = true;
    this.doubt([message]);
  }

  /** The message is sent again, and a replay will have that try. */
  forget(message) {
    const item = this.#items.get(message);
    if (item !== undefined) item.key = NaN; // equals nothing
  }

  #release() {
    const held = this.#held ?? [];
    this.#held = null;
    return held;
  }

  /** Yields the entry if it is new. `known`: the item that it repeats, or null, if that was found out. */
  * #sort(entry, known) {
    if (entry.joiner !== null) return yield entry;
    const item = known === undefined ? this.#matcher?.take(fingerprint(entry.data)) ?? null : known;
    if (item === null) {
      if (this.isSkipping) return;
      this.#remember(entry.data, false);
      return yield entry;
    }
    const { recovered } = item;
    this.#oldest = Math.min(this.#oldest, item.n);
    if (item.own) Object.assign(item, { returned: true, recovered: false });
    if (recovered) yield entry;
  }

  #remember(data, own) {
    this.#count += 1;
    const item = { n: this.#count, key: fingerprint(data), isLarge: data.length > LARGE, own };
    this.#seen.push(item);
    if (this.#seen.length > SEEN_MAX) this.#seen.splice(0, SEEN_MAX / 10);
    return item;
  }
}
