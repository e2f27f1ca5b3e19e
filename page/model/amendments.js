// SPDX-License-Identifier: MPL-2.0
//
// Finds the edits, retractions and reactions of the messages in memory, however far away they are.

import { contentOf } from './content.js';
import { firstIdOf } from './entry.js';

/**
 * @typedef {import('./entry.js').Entry} Entry
 * @typedef {import('./archive.js').Archive} Archive
 */

/** A private stub up to this size may be a long edit. Most larger ones are photos. */
const PRIVATE_TEXT_BYTES_MAX = 64 * 2 ** 10;
const AMENDMENT_PAGES_MAX = 50;

export class Amendments {
  #conversation;
  #history;
  /** @type {{ next: string | null, ts: number }} How far back the search for edits has got. */
  #searched = { next: 'now', ts: Infinity };
  /** @type {Set<string | undefined>} The IDs for which `complete()` has asked the server. */
  #completed = new Set();
  /** The user has jumped into the copy, past messages that the device may lack. */
  #hasJumped = false;

  /**
   * @param {import('./conversation.js').Conversation} conversation
   * @param {import('./history.js').History} history
   */
  constructor(conversation, history) {
    this.#conversation = conversation;
    this.#history = history;
  }

  get #timeline() {
    return this.#conversation.timeline;
  }

  /** @returns {Archive | null} */
  get #archive() {
    return this.#history.archive;
  }

  /** The connection has skipped messages, so the earlier results are incomplete. */
  forget() {
    this.#searched = { next: 'now', ts: Infinity };
    this.#completed.clear();
  }

  /**
   * Finds out which long texts are edits, and looks for the originals of updated alerts.
   *
   * @param {Entry[]} entries
   */
  async complete(entries) {
    const archive = this.#archive;
    if (archive === null) return;
    try {
      for (const entry of entries.slice().reverse()) {
        const isOpen = this.#mayBeEdit(entry) || this.#lacksOriginal(entry);
        if (!isOpen || this.#completed.has(firstIdOf(entry))) continue;
        if (archive.isCurrent !== false) this.noteComplete((await archive.upTo(entry)).entries);
        this.noteComplete([entry]);
        if (archive.isCurrent === false) await this.#findOriginal(entry, archive);
      }
      await this.#loadEdits(entries);
    } catch {
      // The next connection tries again.
      this.#completed.clear();
    }
  }

  /**
   * Finds the edits, retractions and reactions from a time on, which older messages need.
   *
   * @param {number} ts
   */
  async learn(ts) {
    const { messages } = this.#conversation;
    for (const entry of (await this.#conversation.fromCopy((copy) => copy.referring())) ?? []) {
      messages.note(entry);
    }
    await this.#searchAmendments(ts);
  }

  /**
   * Entries from the copy may have been edited in a later part that the device lacks.
   *
   * @param {Entry[]} stored
   */
  async refresh(stored) {
    this.#hasJumped = true;
    const last = stored.at(-1);
    if (last === undefined || this.#archive === null) return;
    if (await this.#isCopyCompleteFrom(stored[0].ts)) return;
    if (this.#archive?.isCurrent !== false) await this.#archive?.upTo(last);
    await this.#searchAmendments(stored[0].ts);
  }

  /**
   * Refreshes entries in the background, unless they are part of the newest run.
   *
   * @param {Entry[]} stored
   */
  refreshIfApart(stored) {
    const timeline = this.#timeline;
    const index = timeline.indexOf(timeline.get(stored.at(-1)?.id));
    const isApart = this.#hasJumped && index < timeline.runStart(timeline.entries.length - 1);
    if (isApart) this.refresh(stored).catch(() => {});
  }

  /**
   * Reads back to a time, on a private channel and on a server without current pages.
   *
   * @param {number} ts
   */
  async #searchAmendments(ts) {
    const archive = this.#archive;
    if (archive?.isCurrent !== false || (await this.#isCopyCompleteFrom(ts))) return;
    const state = this.#searched;
    for (let count = 0; state.next !== null && state.ts >= ts; count += 1) {
      if (count === AMENDMENT_PAGES_MAX) break;
      const { entries, next } = await archive.scan(state.next);
      await this.#loadEdits(entries);
      this.#conversation.relate(entries);
      Object.assign(state, { next, ts: entries[0]?.ts ?? state.ts });
    }
  }

  /** @param {number} ts */
  async #isCopyCompleteFrom(ts) {
    let isComplete = false;
    await this.#conversation.fromCopy((copy) =>
      copy.scan((entry) => {
        isComplete = entry.ts <= ts;
        return !isComplete && !entry.hole;
      }),
    );
    return isComplete && !this.#timeline.hasHoleAtEnd;
  }

  /** @param {Entry} entry */
  #mayBeEdit({ data, role, kind, size, isDeleted }) {
    const mayBeText = this.#archive?.canSearch ? kind === 'text' : size <= PRIVATE_TEXT_BYTES_MAX;
    return data === null && role === undefined && !isDeleted && mayBeText;
  }

  /**
   * Only the payload of a long edit shows whether it updates an alert.
   *
   * @param {Entry[]} entries
   */
  async #loadEdits(entries) {
    for (const given of entries) {
      const entry = this.#timeline.get(given.id) ?? given;
      const isCandidate = this.#archive?.isCurrent === false && this.#mayBeEdit(entry);
      if (!isCandidate && entry.role !== 'correction') continue;
      await this.#history.loadPayload(entry);
      if (entry.payloadState === 'failed') throw new Error('An edit could not be loaded.');
    }
  }

  /** @param {Entry} entry */
  #lacksOriginal(entry) {
    const { messages } = this.#conversation;
    const isKnown = this.#timeline.get(entry.target) || messages.originals.has(entry.target ?? '');
    return contentOf(entry, messages.member.names).update !== undefined && !isKnown;
  }

  /**
   * @param {Entry} update
   * @param {Archive} archive
   */
  async #findOriginal(update, archive) {
    /** @type {string | null} */
    let position = 'now';
    for (let count = 0; count < AMENDMENT_PAGES_MAX && position !== null; count += 1) {
      if (!this.#lacksOriginal(update)) return;
      /** @type {import('./archive.js').Page} */
      const { entries, next } = await archive.scan(position);
      const originals = entries.filter(({ id }) => id === update.target);
      this.#conversation.relate(entries, originals);
      position = next;
    }
  }

  /** @param {Entry[]} entries The server has sent them with everything that belongs to them. */
  noteComplete(entries) {
    for (const entry of entries) this.#completed.add(firstIdOf(entry));
  }
}
