// SPDX-License-Identifier: MPL-2.0
//
// Invitations: which ones the browser keeps, which one is for a channel, and what a refusal means (spec/access.md). Needs no
// document.
//
// An invitation is { channel, key, name, isReadOnly, joinedAs }. `channel` is '' if the key is for many channels, `name` is ''
// unless the key is bound to one, and `joinedAs` is the name of the last join.

import { loadList, mergeOld, store } from './device.js';
import { t } from './strings.js';

const KEPT_MAX = 100;

const isInvitation = (value) => ['channel', 'key', 'name'].every((member) => typeof value?.[member] === 'string');

/** The fragment that gives a Client what it needs of an invitation. */
export const fragmentOf = ({ key, name, isReadOnly }) => (
  `#key=${encodeURIComponent(key)}&name=${encodeURIComponent(name)}${isReadOnly ? '&read' : ''}`);

export class Invitations {
  #item; // in localStorage: those that were joined with, the latest first; in sessionStorage: the one that waits for Join
  #offered; // that one, or the one whose channel the user has just left; or null
  #refused = new Set(); // channels and keys that the server has refused together

  /** `path`: of the server, because a proxy may have several below one origin. */
  constructor(path) {
    this.#item = `mles.invitations${path}`;
    for (const storage of ['localStorage', 'sessionStorage']) mergeOld(storage, this.#item);
    this.#offered = loadList('sessionStorage', this.#item).find(isInvitation) ?? null;
  }

  /** The channel of the latest invitation, or ''. */
  get channel() {
    return (this.#offered ?? this.#kept[0])?.channel ?? '';
  }

  /** The invitations with which a channel was joined, the latest first. */
  get joined() {
    return this.#kept.filter(({ channel }) => channel !== '');
  }

  /** Other tabs change the list, too. */
  get #kept() {
    return loadList('localStorage', this.#item).filter(isInvitation);
  }

  /** Takes the invitation of a link. It replaces no other one before the server has accepted it. */
  offer(invitation) {
    this.#offered = invitation;
    store('sessionStorage', this.#item, invitation);
  }

  /** The best invitation for a channel, or null. One for another channel may do: a link names only the first of its key. */
  find(channel) {
    const kept = this.#kept;
    const offered = this.#offered === null ? [] : [this.#offered];
    const ranked = [
      ...offered.filter((it) => it.channel === channel || it.channel === ''),
      ...kept.filter((it) => it.channel === channel),
      ...kept.filter((it) => it.channel === ''),
      ...offered,
      ...kept,
    ];
    return ranked.find(({ key }) => !this.#refused.has(`${channel}\n${key}`)) ?? ranked[0] ?? null;
  }

  /** The server has let a client in with this invitation. */
  keep(invitation, { channel, name, rights }) {
    const { key } = invitation;
    const joined = { ...invitation, channel, isReadOnly: rights === 'read', joinedAs: name };
    const isForMany = invitation.channel === '';
    const others = this.#kept.filter((it) => it.channel !== channel && !(isForMany && it.channel === '' && it.key === key));
    const kept = [joined, ...(isForMany ? [{ ...joined, channel: '' }] : []), ...others];
    const isStored = store('localStorage', this.#item, kept.slice(0, KEPT_MAX));
    this.#refused.delete(`${channel}\n${key}`);
    if (isStored && this.#offered?.key === key) this.offer(null);
  }

  /** The user leaves a channel. Until a reload, the invitation can open another one. One for many channels stays. */
  leave(invitation, channel) {
    this.#remove((it) => it.channel === channel);
    if (this.#offered?.key === invitation.key) this.offer(null);
    this.#offered ??= invitation;
  }

  /** The server knows the key, but has refused it on this channel. Other invitations come first from now on. */
  refuse({ key }, channel) {
    this.#refused.add(`${channel}\n${key}`);
  }

  forget({ key }) {
    this.#remove((it) => it.key === key);
    if (this.#offered?.key === key) this.offer(null);
  }

  #remove(isGone) {
    const kept = this.#kept.filter((it) => !isGone(it));
    store('localStorage', this.#item, kept.length === 0 ? null : kept);
  }
}

/** By the beginning of the close reason (A4.4, A6.1). `text` is a key of strings.js. */
const REFUSALS = {
  'this name belongs to another key': { text: 'nameOwned', field: 'name' },
  'this key is for another name': { text: 'keyName', field: 'name' },
  'this key is not for this channel': { text: 'keyChannel', field: 'channel' },
  'this key has expired': { text: 'keyExpired' },
  'this key was withdrawn': { text: 'keyWithdrawn', isUnknown: true },
  'this key may only read': { text: 'keyReads' },
  'this key may only write': { text: 'keyWrites' },
};

/**
 * What 4001 means: { text, field, isUnknown }. `field` names the field of the form that can mend it, if one can. `isUnknown`: the
 * server does not know the key, and the host may ban who tries it again. `said` is the sentence of mles.js.
 */
export function explainKey({ reason, said, key, isInvited, hasKeys }) {
  const worded = (refusal) => ({ ...refusal, text: t(refusal.text, t(isInvited ? 'invitation' : 'key'), t('askAgain')) });
  for (const [start, refusal] of Object.entries(REFUSALS)) if (reason.startsWith(start)) return worded(refusal);
  if (/^this (key|name)/.test(reason)) return { text: said }; // A7.1
  if (key !== '' && isInvited) return worded({ text: 'keyUnknown', isUnknown: true });
  return worded({ text: key !== '' ? 'keyWrong' : hasKeys ? 'needsInvitation' : 'needsKey', field: 'key', isUnknown: true });
}
