// SPDX-License-Identifier: MPL-2.0
//
// The reactions to the messages of a channel (spec/chat.md).

import { compareEntries, isReaction, reactionOf } from './entry.js';

/**
 * @typedef {import('./entry.js').Entry} Entry
 *
 * @typedef {object} Tally Everyone who has reacted to a message with one text.
 * @property {string} text
 * @property {string[]} names
 * @property {boolean} isOwn The user is among them.
 * @property {boolean} isWaiting The server has not confirmed the user's reaction yet.
 */

/** Reactions to so many messages stay in memory, even if the messages do not. */
const TARGETS_MAX = 5000;
/** A sender's earlier reactions count again if the later ones are deleted. */
const VERSIONS_MAX = 4;
/** Different reactions that a message shows, apart from the user's own. */
const TALLIES_MAX = 20;

export class Reactions {
  /** @type {() => Entry[]} The user's messages that are about to reach the server, oldest first. */
  waiting = () => [];

  #timeline;
  /** @type {Map<string, Map<string, Entry[]>>} By the message's ID and the sender, oldest first. */
  #byTarget = new Map();

  /** @param {import('./timeline.js').Timeline} timeline */
  constructor(timeline) {
    this.#timeline = timeline;
  }

  /** @returns {Entry[]} */
  get entries() {
    return [...this.#byTarget.values()].flatMap((bySender) => [...bySender.values()].flat());
  }

  /**
   * Remembers a reaction. Paging backwards finds it before its message.
   *
   * @param {Entry} given
   */
  note(given) {
    const entry = this.#timeline.get(given.id) ?? given;
    const { target, uid } = entry;
    if (!isReaction(entry) || target === undefined || uid === undefined) return;
    /** @type {Map<string, Entry[]>} */
    const bySender = this.#byTarget.get(target) ?? new Map();
    const others = bySender.get(uid)?.filter(({ id }) => id !== entry.id) ?? [];
    bySender.set(uid, [...others, entry].sort(compareEntries).slice(-VERSIONS_MAX));
    this.#byTarget.set(target, bySender);
    if (this.#byTarget.size <= TARGETS_MAX) return;
    for (const id of this.#byTarget.keys()) {
      if (!this.#timeline.get(id)) return void this.#byTarget.delete(id);
    }
  }

  /**
   * Counts each person's latest reaction to a message. The earliest reaction comes first.
   *
   * @param {string | undefined} id
   * @param {string} ownName
   * @param {(uid: string) => string} ownerOf
   * @returns {Tally[]}
   */
  tally(id, ownName, ownerOf) {
    const stored = [...(this.#byTarget.get(id ?? '')?.values() ?? [])].flat().sort(compareEntries);
    const waiting = this.waiting().filter((entry) => isReaction(entry) && entry.target === id);
    /** @type {Map<string, { text: string, isWaiting: boolean }>} */
    const latest = new Map();
    for (const entry of [...stored, ...waiting]) {
      const text = reactionOf(entry)?.text;
      if (text === undefined) continue; // deleted
      const name = ownerOf(entry.uid ?? '');
      latest.delete(name);
      if (text !== '') latest.set(name, { text, isWaiting: waiting.includes(entry) });
    }
    /** @type {Map<string, Tally>} */
    const tallies = new Map();
    for (const [name, { text, isWaiting }] of latest) {
      const tally = tallies.get(text) ?? { text, names: [], isOwn: false, isWaiting: false };
      tally.names.push(name);
      tally.isOwn ||= name === ownerOf(ownName);
      tally.isWaiting ||= isWaiting;
      tallies.set(text, tally);
    }
    return [...tallies.values()].filter(({ isOwn }, at) => isOwn || at < TALLIES_MAX);
  }
}
