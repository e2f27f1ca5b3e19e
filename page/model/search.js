// SPDX-License-Identifier: MPL-2.0
//
// Searches all channels: in memory, in the device's copy, and on the server.

import { isGone } from './archive.js';
import { isAmendment, isReaction, scrub } from './entry.js';
import { finderOf } from './matching.js';

/**
 * @typedef {import('./entry.js').Entry} Entry
 *
 * @typedef {{ model: import('./chat-model.js').ChatModel }} Source
 */

/**
 * @template {Source} C
 * @typedef {object} Result
 * @property {C} channel
 * @property {import('./messages.js').Message} message
 * @property {string[]} excerpt The text before the match, the match, and the text after it.
 */

/** Matches that one step looks for in each channel. */
const STEP = 50;
/** The server examines a limited part of the history for each request (V6.2). */
const REQUESTS_MAX = 20;

/** @template {Source} C */
export class Search {
  isRunning = false;
  /** The server could not be searched for some channel. */
  hasFailed = false;
  /** @type {number | null} The messages that `loadPrivate()` has loaded, while it runs. */
  loadedCount = null;

  #query;
  #find;
  #changed;
  #isStopped = false;
  #limit = 0;
  /** @type {Set<C>} */
  #skipped = new Set();
  /** @type {Map<C, { found: Map<string, Entry>, next: string | null, hasMoreStored: boolean }>} */
  #states = new Map();

  /**
   * @param {string} query Contains at least one word.
   * @param {Iterable<C>} channels
   * @param {() => void} changed
   */
  constructor(query, channels, changed) {
    this.#query = query.trim().replace(/\s+/g, ' ');
    this.#find = finderOf(query);
    this.#changed = changed;
    for (const channel of channels) {
      this.#states.set(channel, { found: new Map(), next: 'now', hasMoreStored: false });
    }
  }

  /** Some channel is private, and has messages that this device has not loaded. */
  get skipsPrivate() {
    return this.#skipped.size > 0;
  }

  /** Whether another call of `run()` may find older messages. */
  get hasMore() {
    return [...this.#states].some(
      ([{ model }, { next, hasMoreStored }]) =>
        hasMoreStored || (next !== null && model.history.archive?.canSearch),
    );
  }

  /** @returns {Result<C>[]} The newest first. */
  get results() {
    const all = [...this.#states].flatMap(([channel, { found }]) => {
      /** @type {Map<string, Result<C>>} A message and its edits give one result. */
      const byMessage = new Map();
      for (const entry of [...channel.model.conversation.timeline.entries, ...found.values()]) {
        const result = this.#match(channel, entry);
        const key = result?.message.firstId ?? entry.id;
        if (result === null || (byMessage.has(key) && result.message.isStandIn)) continue;
        byMessage.set(key, result);
      }
      return [...byMessage.values()];
    });
    return all.sort((a, b) => b.message.entry.order - a.message.entry.order);
  }

  /** Looks for the next matches in the copy and on the server. */
  async run() {
    if (this.isRunning) return;
    [this.isRunning, this.hasFailed] = [true, false];
    this.#limit += STEP;
    this.#changed();
    for (const channel of this.#states.keys()) {
      if (this.#isStopped) return;
      const isOnDevice = await this.#searchCopy(channel);
      await this.#searchServer(channel, isOnDevice).catch(() => (this.hasFailed = true));
      if (!this.#isStopped) this.#changed();
    }
    this.isRunning = false;
    if (!this.#isStopped) this.#changed();
  }

  /** Downloads the texts of the private channels, and searches them. */
  async loadPrivate() {
    if (this.isRunning) return;
    this.isRunning = true;
    let hasFailed = false;
    for (const { model } of this.#skipped) {
      const before = this.loadedCount ?? 0;
      const isLoaded = await model.history.loadTexts((count) => {
        this.loadedCount = before + count;
        if (!this.#isStopped) this.#changed();
        return !this.#isStopped;
      });
      hasFailed ||= !isLoaded;
      model.conversation.trim();
    }
    [this.isRunning, this.loadedCount] = [false, null];
    await this.run();
    this.hasFailed ||= hasFailed;
    this.#changed();
  }

  stop() {
    this.#isStopped = true;
  }

  /**
   * @param {C} channel
   * @param {Entry} given
   * @returns {Result<C> | null}
   */
  #match(channel, given) {
    const { timeline, messages, deletions } = channel.model.conversation;
    const entry = timeline.get(given.id) ?? given;
    if (isReaction(entry)) return null;
    if (entry === given) scrub(entry, deletions);
    const hasOriginal = isAmendment(entry) && timeline.get(entry.target) !== undefined;
    const message = hasOriginal ? messages.resolve(entry) : messages.resolveAlone(entry);
    if (message?.state !== 'shown') return null;
    if (message.content.type === 'stub' && !entry.fileName && !entry.caption) {
      // The server has found the words in a text that is too long to load.
      const isFound = entry.kind === 'text' && this.#states.get(channel)?.found.has(entry.id);
      return isFound ? { channel, message, excerpt: [message.summary, '', ''] } : null;
    }
    const excerpt = this.#find?.(message.searchText, message.name ?? '');
    return excerpt ? { channel, message, excerpt } : null;
  }

  /**
   * @param {C} channel
   * @returns {Promise<boolean>} Whether the device has all texts of the searched period.
   */
  async #searchCopy(channel) {
    const { conversation, history } = channel.model;
    const state = this.#states.get(channel);
    if (state === undefined) return false;
    for (const entry of history.texts) {
      if (this.#match(channel, entry) !== null) state.found.set(entry.id, entry);
    }
    let [count, hasHole, hasStart] = [0, false, false];
    await conversation.fromCopy((copy) =>
      copy.scan((entry) => {
        conversation.messages.note(entry);
        hasHole ||= entry.hole && !hasStart;
        hasStart ||= entry.start !== undefined;
        if (this.#match(channel, entry) !== null) {
          state.found.set(entry.id, entry);
          count += 1;
        }
        return count < this.#limit && !this.#isStopped;
      }),
    );
    state.hasMoreStored = count >= this.#limit;
    return history.hasAllTexts || (!hasHole && (hasStart || state.hasMoreStored));
  }

  /**
   * @param {C} channel
   * @param {boolean} isOnDevice
   */
  async #searchServer(channel, isOnDevice) {
    this.#skipped.delete(channel);
    const { conversation, history } = channel.model;
    const { archive } = history;
    const state = this.#states.get(channel);
    const { entries: loaded } = conversation.timeline;
    if (state === undefined) return;
    const isUnknown = (/** @type {Entry} */ { data, isDeleted, caption }) =>
      data === null && !isDeleted && caption === undefined;
    const isComplete = !loaded.some(
      (entry) => entry.isDetached || (archive?.canSearch && isUnknown(entry)),
    );
    if (isComplete) return void (state.next = null);
    if (archive === null) throw new Error('The client is not on the channel.');
    if (!archive.canSearch) {
      if (isOnDevice) return;
      this.#skipped.add(channel);
      const times = [...state.found.values()].map(({ ts }) => ts);
      if (times.length > 0) await history.amendments.learn(times.reduce((a, b) => Math.min(a, b)));
      return;
    }
    let count = 0;
    for (let requests = 0; requests < REQUESTS_MAX && count < STEP; requests += 1) {
      if (state.next === null || this.#isStopped) return;
      const { entries, next } = await archive.search(this.#query, state.next, STEP);
      // A result must not show a text that was retracted later.
      if (entries.length > 0) await history.amendments.learn(entries[0].ts);
      const found = entries.map((entry) => conversation.timeline.get(entry.id) ?? entry);
      const files = found.filter(({ kind }) => kind === 'binary');
      await Promise.all(
        files.map((file) =>
          history.describe(file).catch((error) => isGone(error) || Promise.reject(error)),
        ),
      );
      // A result shows the words in the latest version, even if that is long.
      const sources = found.map((entry) => conversation.messages.resolveAlone(entry).source);
      const texts = sources.filter(({ kind }) => kind === 'text');
      await Promise.all(texts.map((text) => history.loadPayload(text)));
      for (const entry of found) state.found.set(entry.id, entry);
      [state.next, count] = [next, count + entries.length];
    }
  }
}
