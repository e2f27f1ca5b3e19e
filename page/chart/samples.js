// SPDX-License-Identifier: MPL-2.0
//
// The readings of a channel: the newest from its conversation, and older ones from the server.

import { readAlert } from '../alerts.js';
import { readReference, readText } from '../chat.js';
import { serverIdOf } from '../model/entry.js';
import { readValues } from './reading.js';

/**
 * @typedef {import('../model/archive.js').Text} Text
 * @typedef {import('../model/entry.js').Entry} Entry
 * @typedef {Pick<import('../model/chat-model.js').ChatModel, 'conversation' | 'history'>} Model
 *
 * @typedef {object} Sample One message.
 * @property {string} id The ID that edits refer to.
 * @property {string | undefined} serverId
 * @property {string | undefined} uid
 * @property {number} time In milliseconds since 1970.
 * @property {boolean} followsGap
 * @property {boolean} [isAlarm]
 * @property {boolean} [isEdit]
 * @property {import('./reading.js').Value[] | null} values Empty for a message that is no reading.
 *   Null if the message is deleted, or only changes another one.
 */

/** A week with one message every three seconds. */
export const MESSAGES_MAX = 200_000;

/** A channel of errors has no chart if so many messages contain no reading. */
const ERRORS_MAX = 5000;

const NO_NAMES = new Set();

/** @type {(entry: Entry) => Text} */
const textOf = (entry) => ({
  id: entry.id,
  serverId: serverIdOf(entry),
  uid: entry.uid,
  time: entry.ts === 0 ? (entry.time ?? NaN) : (entry.date ?? entry.ts) / 1000,
  data: entry.data,
  followsGap: entry.gap !== undefined,
});

/** @param {Pick<Entry, 'data' | 'uid'>} entry */
export const valuesOf = ({ data, uid }) =>
  typeof data === 'string' ? readValues(readText(data, NO_NAMES, uid).text) : [];

export class Samples {
  /** @type {Sample[]} Oldest first. */
  all = [];
  hasFailed = false;
  isLoading = false;
  /** The number of readings so far. */
  readings = 0;

  #model;
  #changed;
  /** @type {Map<string, Sample>} */
  #byId = new Map();
  /** @type {Map<string, { time: number, values: Sample['values'] }>} The latest edits, by sender and target. */
  #edits = new Map();
  /** @type {string | null} The position of the next older page. */
  #next = 'now';
  /** The server's pages are loaded back to this time. */
  #loadedFrom = Infinity;
  #wantedFrom = Infinity;
  /** Counts the restarts, so that a page from before one is dropped. */
  #round = 0;

  /**
   * @param {Model} model
   * @param {() => void} changed
   */
  constructor(model, changed) {
    this.#model = model;
    this.#changed = changed;
  }

  /** Whether the limit keeps the wanted period from loading completely. */
  get isCut() {
    return this.all.length >= MESSAGES_MAX && this.all[0].time > this.#wantedFrom;
  }

  /** The part of the wanted period that is loaded, from 0 to 1. */
  get progress() {
    const end = this.all.at(-1)?.time ?? 0;
    return Math.max(0, Math.min(1, (end - this.#loadedFrom) / (end - this.#wantedFrom) || 0));
  }

  /** Takes the new entries of the conversation. Returns whether there were any. */
  follow() {
    const { timeline } = this.#model.conversation;
    const run = timeline.entries.slice(timeline.runStart(timeline.entries.length - 1));
    const fresh = run.filter(({ id }) => !this.#byId.has(id));

    // The connection has skipped messages, so the pages have to be read again.
    if (fresh.length === run.length && run[0]?.isDetached && this.all.length > 0) this.#restart();
    return this.#add(fresh.map(textOf));
  }

  /** Call `follow()` and `loadFrom()` afterwards, because a deleted edit drops all samples. */
  applyDeletions() {
    const { deletions } = this.#model.conversation;
    const deleted = this.all.filter(({ serverId }) => deletions.has(serverId));
    for (const sample of deleted) sample.values = null;
    if (deleted.some(({ isEdit }) => isEdit)) this.#restart();
  }

  /** @param {number} time Whether all later messages are loaded, and are ordinary readings. */
  hasOnlyReadingsAfter(time) {
    const isOther = (/** @type {Sample} */ sample) =>
      sample.time > time && (sample.isAlarm || sample.values?.length === 0);
    return (this.#loadedFrom <= time || this.#next === null) && !this.all.some(isOther);
  }

  #restart() {
    [this.all, this.#next, this.#loadedFrom] = [[], 'now', Infinity];
    this.#byId.clear();
    this.#edits.clear();
    this.#round += 1;
  }

  /** @param {number} time Loads pages back to this time. */
  async loadFrom(time) {
    this.#wantedFrom = time;
    if (this.isLoading || this.hasFailed) return;

    const { history } = this.#model;
    const limit = () => (this.readings === 0 ? ERRORS_MAX : MESSAGES_MAX);
    const isNeeded = () => this.#loadedFrom > this.#wantedFrom && this.all.length < limit();
    while (history.archive !== null && this.#next !== null && isNeeded() && !this.hasFailed) {
      const round = this.#round;
      this.isLoading = true;
      const page = await history.archive.texts(this.#next).catch(() => null);
      this.isLoading = false;

      this.hasFailed = page === null;
      if (page !== null && round === this.#round) {
        this.#add(page.texts);
        this.#next = page.next;
        this.#loadedFrom = page.texts[0]?.time ?? this.#loadedFrom;
      }
      this.#changed();
    }
  }

  /** @param {Text[]} texts */
  #add(texts) {
    const added = [];
    for (const text of texts) {
      const known = this.#byId.get(text.id);
      if (known !== undefined) known.followsGap ||= text.followsGap;
      else if (Number.isFinite(text.time)) added.push(this.#read(text));
    }
    if (added.length === 0) return false;

    // The sort is quick, because both lists are in order.
    const byTime = (/** @type {Sample} */ a, /** @type {Sample} */ b) => a.time - b.time;
    added.sort(byTime);
    if (added[0].time >= (this.all.at(-1)?.time ?? 0)) this.all.push(...added);
    else this.all = added.concat(this.all).sort(byTime);
    for (const { id } of this.all.splice(0, this.all.length - MESSAGES_MAX)) this.#byId.delete(id);
    return true;
  }

  /** @param {Text} text */
  #read({ id, serverId, uid, time, data, followsGap }) {
    const text = typeof data === 'string' ? readText(data, NO_NAMES, uid).text : '';
    const reference = text.endsWith(')') ? readReference(text) : null;
    /** @type {Sample} */
    const sample = { id, serverId, uid, time, followsGap, values: null };
    this.#byId.set(id, sample);
    if (this.#model.conversation.deletions.has(serverId)) return sample;

    const content = reference?.text ?? text;
    sample.isAlarm = content.endsWith(')') && /high|urgent/.test(readAlert(content).priority);

    if (reference === null || reference.kind === 'reply') {
      const edit = this.#edits.size === 0 ? undefined : this.#edits.get(`${id} ${uid}`);
      sample.values = edit === undefined ? readValues(text) : edit.values;
      if (sample.values?.length && text === data) this.readings += 1;
      return sample;
    }

    // Nothing undoes a retraction.
    sample.isEdit = true;
    const key = `${reference.id} ${uid}`;
    const isRetraction = reference.kind === 'takeBack';
    const edit = {
      time: isRetraction ? Infinity : time,
      values: isRetraction ? null : readValues(reference.text),
    };
    if (edit.time < (this.#edits.get(key)?.time ?? 0)) return sample;
    this.#edits.set(key, edit);

    const target = this.#byId.get(reference.id);
    if (target?.values && target.uid === uid) target.values = edit.values;
    return sample;
  }
}
