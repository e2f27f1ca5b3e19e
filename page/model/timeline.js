// SPDX-License-Identifier: MPL-2.0
//
// The entries of a channel that are in memory, oldest first.
//
// The timeline consists of runs. Within a run, no entry is missing. Each run starts with an entry
// that is marked `isDetached`, or with the channel's first entry.

import { compareEntries } from './entry.js';

/** @typedef {import('./entry.js').Entry} Entry */

export class Timeline {
  /** @type {Entry[]} */
  entries = [];
  /** The server may have messages after the last entry that the connection has skipped. */
  hasHoleAtEnd = false;
  /** @type {Entry['gap']} The gap that the next entry will follow. */
  gapAtEnd = undefined;

  /** @type {Map<string, Entry>} */
  #byId = new Map();

  /** @returns {Entry | undefined} */
  get last() {
    return this.entries.at(-1);
  }

  /** @param {string | undefined} id */
  get(id) {
    return id === undefined ? undefined : this.#byId.get(id);
  }

  /**
   * Returns the index of an entry, or -1.
   *
   * @param {Entry | undefined} entry
   */
  indexOf(entry) {
    if (entry === undefined || this.#byId.get(entry.id) !== entry) return -1;
    const at = this.#placeOf(entry);
    return this.entries[at] === entry ? at : this.entries.indexOf(entry);
  }

  /**
   * Returns the index at which the run of an index starts.
   *
   * @param {number} index
   */
  runStart(index) {
    let at = index;
    while (at > 0 && !this.entries[at].isDetached) at -= 1;
    return at;
  }

  /**
   * Adds an entry that the connection has delivered. It goes to the end, even if it is older.
   *
   * @param {Entry} entry
   */
  append(entry) {
    const { last } = this;
    if (last !== undefined && compareEntries(entry, last) <= 0) entry.order = last.order + 1;
    entry.hole = entry.isDetached = this.hasHoleAtEnd;
    if (last === undefined && !entry.hole) entry.start = { messages: 0, bytes: 0 };
    entry.gap ??= this.gapAtEnd;
    [this.hasHoleAtEnd, this.gapAtEnd] = [false, undefined];
    this.entries.push(entry);
    this.#byId.set(entry.id, entry);
  }

  /**
   * Adds entries that follow each other without a hole. Some of them may be present already.
   *
   * @param {Entry[]} page Oldest first.
   * @returns {{ added: Entry[], linked: Entry[] }} `linked` lists the entries whose hole is closed.
   */
  merge(page) {
    /** @type {{ added: Entry[], linked: Entry[] }} */
    const result = { added: [], linked: [] };
    page.forEach((given, at) => {
      const entry = this.#byId.get(given.id) ?? given;
      if (!this.#byId.has(given.id)) {
        entry.isDetached = true;
        this.entries.splice(this.#placeOf(entry), 0, entry);
        this.#byId.set(entry.id, entry);
        result.added.push(entry);
      }
      if (at === 0) return;
      if (entry.hole) result.linked.push(entry);
      entry.hole = entry.isDetached = entry.isBridged = false;
    });
    this.#markRepeats();
    return result;
  }

  /** The device may have a message that the server lost in a crash, and then received again (E4.1). */
  #markRepeats() {
    const seen = new Set();
    for (const entry of this.entries) {
      if (entry.sent !== undefined && seen.has(entry.sent)) entry.isRepeat = entry.isQuiet = true;
      seen.add(entry.sent);
    }
  }

  /**
   * Gives an entry another ID, and leaves it in its place.
   *
   * @param {Entry} entry
   * @param {string} id
   */
  rename(entry, id) {
    this.#byId.delete(entry.id);
    entry.id = id;
    this.#byId.set(id, entry);
  }

  /**
   * Removes entries from memory.
   *
   * @param {(index: number) => boolean} isKept
   */
  evict(isKept) {
    this.entries = this.entries.filter((entry, at) => {
      if (!isKept(at)) return !this.#byId.delete(entry.id);
      if (at > 0 && !isKept(at - 1)) entry.isDetached = true;
      return true;
    });
  }

  /** @param {Entry} entry */
  #placeOf(entry) {
    let [low, high] = [0, this.entries.length];
    while (low < high) {
      const middle = (low + high) >> 1;
      if (compareEntries(this.entries[middle], entry) < 0) low = middle + 1;
      else high = middle;
    }
    return low;
  }
}
