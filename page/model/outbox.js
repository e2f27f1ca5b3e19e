// SPDX-License-Identifier: MPL-2.0
//
// The user's messages that the server has not confirmed, or has not stored yet.
//
// A client sends each message exactly once, over any number of connections. The outbox extends that
// guarantee to a page that was closed: it stores the messages, and a later page looks for them in
// the history before it sends them. It recognizes a message by its token and number, or by its
// private ID, and never by its text: another device may have sent the same.

import { decodeBase64 } from './archive.js';
import { newEntry, privateIdOf, serverIdOf } from './entry.js';
import { Uploads, ticketFor } from './uploads.js';

/**
 * @typedef {import('./entry.js').Entry} Entry
 * @typedef {import('./entry.js').Outgoing} Outgoing
 * @typedef {import('./entry.js').Payload} Payload
 * @typedef {import('../storage/device-copy.js').ChannelCopy} ChannelCopy
 *
 * @typedef {object} StoredItem
 * @property {string} key
 * @property {number} time When the user sent it, in milliseconds. It increases with each item.
 * @property {string} name The sender.
 * @property {Payload} data
 * @property {{ id?: string, ts: number } | null} after An entry that precedes the message on the
 *   server. Null only if no connection has taken the message.
 * @property {boolean} wasTried A connection has taken the message.
 * @property {string} [sealed] The encrypted message, which must not be encrypted again (D3.1).
 * @property {string} [token] That of the connection, which permits the deletion of the message.
 * @property {number} [number] Of the message under that token (E3.3).
 * @property {string} [receipt] The ID under which the server has accepted the message.
 * @property {import('./upload.js').Ticket} [ticket] Set if the message is sent as an upload.
 *
 * @typedef {object} ItemState
 * @property {Entry} entry Shows the message in the conversation.
 * @property {Outgoing} [outgoing] Set while the client has the message.
 * @property {import('./upload.js').Upload} [upload]
 * @property {string} [sent] The field `sent` of the message's entry, if it is known.
 * @property {boolean} [overtakes] The user has sent it while connected, so it need not wait for files.
 * @property {boolean} [mustVerify] Another page may have sent the message.
 * @property {boolean} [isDoubtful] The history cannot tell whether the message has arrived.
 * @property {boolean} [isUnreported] Its client has ended between the receipt and the storage report.
 * @property {boolean} [isStored] Undefined while the copy is storing the item.
 *
 * @typedef {StoredItem & ItemState} Item
 *
 * @typedef {object} Sender The part of a client that the outbox uses.
 * @property {string} status
 * @property {(data: Payload, sealed?: string) => Outgoing} send
 * @property {(message: Outgoing) => void} resend
 * @property {(message: Outgoing) => boolean} cancel
 * @property {(message: Outgoing) => string | undefined} tokenOf
 * @property {(message: Outgoing) => number | undefined} [numberOf]
 * @property {(message: Outgoing) => string | undefined} [sealedOf]
 */

/** A server may deliver a larger message without keeping it in its history. */
const VERIFIABLE_BYTES_MAX = 2 ** 20;

/**
 * @param {Item} item
 * @returns {import('../mles.js').Sending | 'cancelling'}
 */
export function stateOf({ outgoing, isDoubtful, wasTried, ticket, upload }) {
  if (ticket !== undefined && wasTried && !isDoubtful) {
    if (ticket.isCancelled) return 'cancelling';
    return typeof upload?.progress === 'number' ? 'sent' : 'checking';
  }
  return outgoing?.state ?? (isDoubtful ? 'doubt' : wasTried ? 'checking' : 'pending');
}

/**
 * Whether the user has to decide what happens to a message.
 *
 * @param {Item} item
 */
export const hasFailed = (item) => ['doubt', 'large', 'refused'].includes(stateOf(item));

/**
 * Returns the items in a record of sessionStorage. Release 0.1.0 stored `unsent` and `unsure`.
 *
 * @param {Record<string, any>} record
 * @returns {StoredItem[]}
 */
export function storedItems({ outbox, unsure, unsent, name }) {
  const listOf = (/** @type {unknown} */ value) => (Array.isArray(value) ? value : []);
  const tried = listOf(unsure).length;
  const released = [...listOf(unsure), ...listOf(unsent)].map((stored, at) => {
    const [data, sealed] = [stored].flat();
    const wasTried = at < tried;
    const after = wasTried ? { ts: 0 } : null;
    return {
      key: newKey(),
      time: Date.now() + at,
      name,
      data,
      sealed: sealed ?? undefined,
      wasTried,
      after,
    };
  });
  return [...released, ...listOf(outbox)].filter(
    (item) => typeof item?.key === 'string' && typeof item.data === 'string',
  );
}

const newKey = () => `own-${crypto.getRandomValues(new Uint32Array(3)).join('-')}`;

/** @type {(item: Item) => StoredItem} */
const toStored = ({
  key,
  time,
  name,
  data,
  after,
  wasTried,
  sealed,
  token,
  number,
  receipt,
  ticket,
}) => ({
  key,
  time,
  name,
  data,
  after,
  wasTried,
  sealed,
  token,
  number,
  receipt,
  ticket: ticket && { ...ticket },
});

/**
 * The field `sent` of an item's entry (E3.3). A page without HTTPS cannot compute it.
 *
 * @param {Item} item
 */
async function sentOf({ token, number }) {
  if (token === undefined || number === undefined || crypto.subtle === undefined) return undefined;
  const digest = await crypto.subtle.digest('SHA-256', new TextEncoder().encode(token));
  return `${new DataView(digest).getBigUint64(0).toString(16).padStart(16, '0')}.${number}`;
}

/** @type {(entry: Entry, item: Item) => boolean} */
function isSameMessage(entry, { key, sent, sealed }) {
  if (entry.key === key || (sent !== undefined && entry.sent === sent)) return true;
  const head = sealed?.slice(0, 24).replaceAll('-', '+').replaceAll('_', '/');
  return head !== undefined && entry.id === privateIdOf(decodeBase64(head));
}

/** @type {(entry: Entry, item: Item) => boolean} Whether nothing tells the two apart. */
const mayBeSameMessage = (entry, item) =>
  entry.uid === item.name &&
  entry.key === undefined &&
  (entry.sent === undefined || item.sent === undefined) &&
  (entry.isDeleted || entry.size === item.entry.size);

export class Outbox {
  /** @type {Item[]} */
  items = [];
  /** @type {Item[]} Accepted messages that wait for their storage report. */
  storing = [];
  /** @type {ChannelCopy | null} */
  copy = null;

  /** @type {Sender | null} */
  #client = null;
  #conversation;

  /**
   * @param {import('./conversation.js').Conversation} conversation
   * @param {{ uploaded(despiteCancel: boolean): void }} listener
   */
  constructor(conversation, listener) {
    /** @type {import('./uploads.js').Owner} */
    const owner = {
      items: () => this.items,
      store: (item) => this.#store(item),
      remove: (item) => {
        this.remove(item);
        this.#handOver();
      },
      awaitReport: (item, receipt) => {
        this.awaitReport(item, receipt);
        this.#handOver();
      },
      handOver: () => this.#handOver(),
    };
    this.uploads = new Uploads(conversation, owner, listener);
    this.#conversation = conversation;
    conversation.isProvisional = () =>
      this.storing.length > 0 || this.items.some(({ isUnreported }) => isUnreported);
  }

  /** The messages that a later page has to know of. */
  get all() {
    return [...this.storing, ...this.items];
  }

  get #newest() {
    const { last } = this.#conversation.timeline;
    return last === undefined ? null : { id: serverIdOf(last), ts: last.ts };
  }

  /** The texts, for sessionStorage. */
  get storedTexts() {
    for (const item of this.items) if (this.#noteSealed(item)) this.#store(item);
    return this.all.filter(({ data }) => typeof data === 'string').map(toStored);
  }

  /** Whether closing the page would lose a message. */
  get isAtRisk() {
    return this.items.some(
      (item) => !item.isStored && (item.ticket || stateOf(item) === 'pending'),
    );
  }

  /** Whether a message waits for the history, and not for the client. */
  get isVerifying() {
    return this.items.some(({ mustVerify }) => mustVerify);
  }

  /** The server's time from which `verify()` needs the history. */
  get verifiesFrom() {
    return Math.min(
      ...this.items.map((it) => (it.mustVerify && it.after ? it.after.ts : Infinity)),
    );
  }

  /**
   * Adds a message, and sends it as soon as possible.
   *
   * @param {string} name
   * @param {Payload} data
   */
  add(name, data) {
    const after = this.#newest;
    const time = Math.max(Date.now(), (this.items.at(-1)?.time ?? 0) + 1);
    const item = this.#insert({ key: newKey(), time, name, data, after, wasTried: false });
    item.ticket = ticketFor(data);
    item.overtakes = this.#client?.status === 'joined';
    this.#handOver();
    if (this.items.includes(item) && !item.wasTried) this.#store(item);
    this.#conversation.changed();
    return item;
  }

  /**
   * Adds messages of an earlier page.
   *
   * @param {StoredItem[]} stored
   */
  restore(stored) {
    for (const given of stored) {
      const known = this.all.find(({ key }) => key === given.key);
      if ((known?.outgoing ?? known?.upload) !== undefined) continue;
      const item = known ?? this.#insert(given);
      if (given.wasTried && !item.wasTried) [item.wasTried, item.after] = [true, given.after];
      item.sealed ??= given.sealed;
      item.receipt ??= given.receipt;
      if (given.wasTried) [item.token, item.number] = [given.token, given.number];
      if (!item.ticket?.isCancelled) item.ticket = given.ticket;
      if (known === undefined || this.#client === null) item.mustVerify = true;
    }
    this.items.sort((a, b) => a.time - b.time);
  }

  /** Takes over the messages in the copy, which another page may have added, sent or cancelled. */
  async load() {
    const wereStored = this.items.filter(({ isStored }) => isStored);
    const stored = await this.copy?.outbox().catch(() => undefined);
    if (stored === undefined) return;
    const keys = new Set(stored.map(({ key }) => key));
    this.items = this.items.filter((item) => keys.has(item.key) || !wereStored.includes(item));
    this.restore(stored);
    for (const item of this.items) if (keys.has(item.key)) item.isStored = true;
    this.#conversation.changed();
  }

  /** Prepares `verify()`. */
  async identify() {
    for (const item of this.items) item.sent = await sentOf(item);
  }

  /**
   * Starts or stops storing the messages on the device.
   *
   * @param {ChannelCopy | null} copy
   */
  setCopy(copy) {
    this.copy = copy;
    for (const item of this.all) this.#store(item);
  }

  /** @param {Sender} client Sends the messages from now on. */
  attach(client) {
    this.#client = client;
    this.#handOver();
  }

  /** The client is gone. Its successor, or another window, has to verify the messages. */
  detach() {
    this.uploads.stop();
    for (const item of this.storing) item.isUnreported = true;
    this.items = this.all;
    this.storing = [];
    for (const item of this.items) {
      this.#noteSealed(item);
      Object.assign(item, { outgoing: undefined, upload: undefined, mustVerify: true });
    }
    this.#client = null;
  }

  /**
   * Decides about the messages that another page may have sent. The history must be loaded.
   *
   * @param {(entry: Entry) => boolean} isFull Whether a history that starts at an entry was full.
   * @param {boolean} [canRead] A key that may only write gets an empty history.
   */
  verify(isFull, canRead = true) {
    const { timeline } = this.#conversation;
    const run = timeline.entries.slice(timeline.runStart(timeline.entries.length - 1));
    for (const item of this.items.filter(({ mustVerify }) => mustVerify)) {
      item.mustVerify = item.isDoubtful = false;
      if (this.#settleAccepted(item)) continue;
      const { after } = item;
      if (item.ticket !== undefined) this.uploads.verify(item);
      if (after === null || item.ticket !== undefined) continue;
      const at = run.findIndex((entry) => after.id !== undefined && serverIdOf(entry) === after.id);
      const later = run.filter((it, place) =>
        at === -1 ? it.ts === 0 || it.ts > after.ts : place > at,
      );
      const arrived = timeline.entries.find((entry) => isSameMessage(entry, item));
      if (arrived !== undefined) {
        arrived.key = item.key;
        this.#conversation.save([arrived]);
        this.#conversation.keepToken(arrived.id, item.token);
        this.remove(item);
        continue;
      }
      const mayHide = (/** @type {Entry} */ entry) =>
        entry.isDetached ||
        entry.gap === 'lost' ||
        entry.ts === 0 ||
        mayBeSameMessage(entry, item) ||
        (entry.start !== undefined && (entry !== run[0] || isFull(entry)));
      const isComplete = !later.some(mayHide) && !timeline.gapAtEnd && !timeline.hasHoleAtEnd;
      const isLost = canRead && isComplete && item.entry.size <= VERIFIABLE_BYTES_MAX;
      // Readers drop a second copy of an encrypted message (D4.3), unless the first one has expired.
      const mayRepeat = item.sealed !== undefined && item.receipt === undefined;
      item.isDoubtful = item.wasTried && !isLost && !mayRepeat;
    }
    this.#handOver();
    this.#conversation.changed();
  }

  /** @param {Item} item Returns whether it has left the outbox, because the history cannot tell more. */
  #settleAccepted(item) {
    const conversation = this.#conversation;
    // An entry that this window has made from a receipt proves nothing.
    const own =
      item.isUnreported && conversation.timeline.entries.find(({ key }) => key === item.key);
    item.isUnreported = false;
    if (own) conversation.noteUnstored(own);
    else if (!conversation.deletions.has(item.receipt)) return false;
    this.remove(item);
    return true;
  }

  /** @type {(item: Item, receipt: string | undefined) => void} The server has accepted a message. */
  awaitReport(item, receipt) {
    this.items = this.items.filter((other) => other !== item);
    this.storing.push(item);
    item.receipt = receipt;
    this.#noteSealed(item);
    this.#store(item);
    this.#conversation.changed();
  }

  /** @param {Outgoing} outgoing */
  find(outgoing) {
    return this.items.find((item) => item.outgoing === outgoing);
  }

  /** @param {Outgoing} outgoing The storage report has arrived. Neither result leads to another try. */
  noteReport(outgoing) {
    const item = this.storing.find((other) => other.outgoing === outgoing);
    if (item !== undefined) this.remove(item);
  }

  /**
   * The client has changed the state of a message.
   *
   * @param {Item} item
   */
  noteState(item) {
    const { outgoing } = item;
    if (outgoing === undefined) return;
    const isUncertain = ['checking', 'doubt'].includes(outgoing.state);
    if (isUncertain && item.wasTried) return;
    // The number of a message that the server has not taken passes to the next one.
    const isSent = isUncertain || outgoing.state === 'sent';
    const token = isSent ? this.#client?.tokenOf(outgoing) : undefined;
    const number = isSent ? this.#client?.numberOf?.(outgoing) : undefined;
    if (item.wasTried === isSent && item.token === token && item.number === number) return;
    if (isSent && !item.wasTried) item.after = this.#newest ?? { ts: 0 };
    Object.assign(item, { wasTried: isSent, token, number });
    this.#noteSealed(item);
    this.#store(item);
  }

  /**
   * Sends a message again that may not have arrived.
   *
   * @param {Item} item
   */
  resend(item) {
    if (item.outgoing !== undefined) return this.#client?.resend(item.outgoing);
    Object.assign(item, { isDoubtful: false, wasTried: false, number: undefined });
    if (item.ticket !== undefined) item.ticket.isCancelled = false;
    this.#handOver();
    this.#conversation.changed();
  }

  /**
   * Gives up a message, unless a connection is sending it.
   *
   * @param {Item} item
   */
  cancel(item) {
    const { outgoing } = item;
    if (item.ticket !== undefined && !item.isDoubtful) {
      this.uploads.cancel(item);
      return true;
    }
    if (outgoing !== undefined && !hasFailed(item) && !this.#client?.cancel(outgoing)) return false;
    this.remove(item);
    return true;
  }

  /** @param {Item} item */
  remove(item) {
    this.items = this.items.filter((other) => other !== item);
    this.storing = this.storing.filter((other) => other !== item);
    this.copy?.removeOutgoing(item.key).catch(() => {}); // a later page finds it in the history
    this.#conversation.save();
    this.#conversation.changed();
  }

  /** @param {StoredItem} stored */
  #insert(stored) {
    const { key, name: uid, data, time } = stored;
    const entry = Object.assign(newEntry({ uid, data, time }), { key, isLive: true });
    /** @type {Item} */
    const item = { ...stored, entry, isStored: false };
    this.items.push(item);
    return item;
  }

  /** Gives the waiting messages to the client, in their order. */
  #handOver() {
    let followsFile = false;
    for (const item of [...this.items]) {
      if (this.#client === null || item.mustVerify) return;
      if (item.outgoing !== undefined || item.isDoubtful || !this.items.includes(item)) continue;
      if (followsFile && !item.overtakes) return;
      followsFile ||= item.ticket !== undefined;
      if (item.ticket !== undefined) this.uploads.offer(item);
      else item.outgoing = this.#client.send(item.data, item.sealed);
      this.noteState(item);
    }
  }

  /** @param {Item} item */
  #noteSealed(item) {
    if (item.sealed !== undefined || item.outgoing === undefined) return false;
    item.sealed = this.#client?.sealedOf?.(item.outgoing);
    return item.sealed !== undefined;
  }

  /** @param {Item} item */
  async #store(item) {
    item.isStored = this.copy === null ? false : item.isStored || undefined;
    if (this.copy === null) return;
    item.isStored = await this.copy.putOutgoing(toStored(item)).then(
      () => true,
      () => item.isStored === true,
    );
    this.#conversation.changed();
  }
}
