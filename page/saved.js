// SPDX-License-Identifier: MPL-2.0
//
// What the browser keeps of the channels. Needs no document.
//
// localStorage has an item for each channel, so that windows do not overwrite each other's channels:
//   { channel, name, key, needsKey, bell, readUntil, latestAt, shownAt, draft, context }
// sessionStorage has a list of records for this tab, which wins after a reload:
//   { channel, name, key, needsKey, invitation, read, draft, context, unsent, unsure }
// Both have `private` for a private channel, as in Channel.

import { keysOf, load, loadList, mergeOld, store } from './device.js';

export const CHANNELS_MAX = 100;
const DRAFT_MAX = 10_000; // characters of a draft that outlasts the tab

const isRecord = (value) => typeof value?.channel === 'string' && typeof value.name === 'string';

export class Saved {
  prefix; // of the items in localStorage
  #session;

  /** `path`: of the server, because a proxy may have several below one origin. */
  constructor(path) {
    [this.prefix, this.#session] = [`mles.channel${path}#`, `mles.session${path}`];
    mergeOld('sessionStorage', this.#session);
  }

  /** The records in localStorage. Other tabs change them, too. */
  get lasting() {
    return keysOf('localStorage').filter((key) => key.startsWith(this.prefix)).map((key) => load('localStorage', key)).filter(isRecord);
  }

  /** One record for each channel, with its invitation. A kept invitation without a record is a channel, too. */
  load(invitations) {
    const records = new Map();
    const add = (record) => records.set(record.channel, { key: '', ...records.get(record.channel), ...record });
    for (const { channel, joinedAs: name } of invitations.joined) add({ channel, name });
    for (const record of this.lasting) add({ ...record, isKept: true, remembersKey: Boolean(record.key) });
    for (const record of loadList('sessionStorage', this.#session).filter(isRecord)) add(record);
    return [...records.values()].filter(isRecord).slice(0, CHANNELS_MAX).map((record) => {
      const kept = record.key === '' ? invitations.joined.find(({ channel }) => channel === record.channel) : undefined;
      return kept === undefined ? record : { ...record, key: kept.key, invitation: kept };
    });
  }

  /** Changes members of a record in localStorage. Only members with a `name` make a new one: another window may have left. */
  keep(channel, members) {
    const written = JSON.stringify([members.draft, members.context]).length <= DRAFT_MAX ? {} : { draft: '', context: null };
    const record = { ...load('localStorage', this.prefix + channel), channel, ...members, ...written };
    if (isRecord(record)) store('localStorage', this.prefix + channel, record);
  }

  remove(channel) {
    store('localStorage', this.prefix + channel, null);
  }

  /** Replaces the records of this tab. Returns false if their texts do not fit. */
  keepSession(records) {
    if (store('sessionStorage', this.#session, records.length === 0 ? null : records)) return true;
    store('sessionStorage', this.#session, records.map(({ draft, context, unsent, unsure, read, ...rest }) => rest));
    return false;
  }
}
