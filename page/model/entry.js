// SPDX-License-Identifier: MPL-2.0
//
// An entry is one message as the server has it. Edits, retractions and reactions are entries, too.

import { readAlert, readCaptioned, readReaction } from '../alerts.js';
import { isSender, readReference, readText, writeReference, writeText } from '../chat.js';
import { updateOf } from './sequence.js';

/**
 * @typedef {import('../mles.js').Message} Outgoing A message that the client is sending.
 * @typedef {import('../mles.js').Envelope} Envelope
 * @typedef {string | Uint8Array} Payload
 */

/**
 * The fields that the device's copy stores.
 *
 * @typedef {object} StoredEntry
 * @property {string} id The ID that replies refer to.
 * @property {string} server The first part of the server's ID. Empty without an envelope.
 * @property {number} number The second part of the server's ID.
 * @property {number} ts Its position in the history, or 0 without an envelope.
 * @property {number} [date] The server's time in microseconds, if that is not `ts`.
 * @property {number} order Equal to `ts`, unless the entry arrived after a later one.
 * @property {number | null} time The time to show, in milliseconds.
 * @property {string | undefined} uid
 * @property {Payload | null} data Null if the payload is not loaded, or was deleted.
 * @property {number} size
 * @property {'text' | 'binary'} kind
 * @property {boolean} hole The server may have messages before this one that the device lacks.
 * @property {{ messages: number, bytes: number }} [start] The server had no older message. The
 *   numbers say how much it had.
 * @property {'lost' | 'skipped'} [gap] The server has lost messages before this one, or the
 *   numbers of a private sender skip some.
 * @property {'reply' | 'correction' | 'takeBack' | 'reaction'} [role]
 * @property {string} [target] The ID that the role refers to.
 * @property {string} [sent] The sender's number for the message (E3.3).
 * @property {string} [key] The key that an own message had in the outbox.
 * @property {string} [fileName] Known before the payload is loaded. Empty for an image.
 * @property {import('../alerts.js').Alert | null} [caption] Known before the payload is loaded.
 * @property {string} [claim] The sender that the server names for an unopened private message.
 * @property {string} [token] Permits the deletion of an own message (V3.2).
 * @property {string} [uploadToken] The same for an own upload.
 * @property {boolean} [isRepeat] An earlier entry has the same `sent`.
 * @property {boolean} [isDeleted]
 * @property {'message' | 'change'} [unstored] The server may not have stored this message, or the
 *   user's edit, retraction or reaction.
 * @property {boolean} [isQuiet] The entry never counts as unread.
 */

/**
 * The fields that exist only in memory.
 *
 * @typedef {object} EntryState
 * @property {boolean} [isDetached] The entry that precedes this one may not be in memory.
 * @property {boolean} [isBridged] The preceding entries are unreachable, so older ones are shown.
 * @property {boolean} [isLive] The entry arrived while the page was connected.
 * @property {'loading' | 'failed' | 'gone'} [payloadState]
 * @property {number} [loadedBytes] While the payload is loading.
 * @property {Outgoing} [outgoing]
 */

/** @typedef {StoredEntry & EntryState} Entry */

/** A larger payload is loaded only when it becomes visible. */
export const INLINE_BYTES_MAX = 4096;

/** The same on a private channel, where each stub costs a request. */
export const PRIVATE_INLINE_BYTES_MAX = 16_384;

let localCount = 0;

/**
 * Splits a server's ID into its parts. The server is empty for any other text.
 *
 * @param {string} id
 */
export function splitId(id) {
  const dot = id.indexOf('.');
  return dot === -1
    ? { server: '', number: 0 }
    : { server: id.slice(0, dot), number: Number(id.slice(dot + 1)) };
}

/**
 * Returns the ID under which the server knows an entry. On a private channel, it differs from `id`.
 *
 * @param {{ server: string, number: number }} entry
 */
export const serverIdOf = ({ server, number }) =>
  server === '' ? undefined : `${server}.${number}`;

/**
 * What `delete()` of a client needs for an entry, in a list that is empty without a server's ID.
 *
 * @param {Entry} entry
 * @returns {import('./deleter.js').Target[]}
 */
export function targetOf(entry) {
  const [id, token] = [serverIdOf(entry), entry.token ?? entry.uploadToken];
  return id === undefined ? [] : [token ? { id, token } : id];
}

/** @param {Uint8Array} frame At least the first 16 bytes of a private message (D4.3). */
export const privateIdOf = (frame) =>
  Array.from(frame.subarray(0, 16), (byte) => byte.toString(16).padStart(2, '0')).join('');

/** @param {Entry} entry */
export const hasId = ({ id }) => !id.startsWith('local-');

/** @param {Entry} entry */
export const isAmendment = ({ role }) => role === 'correction' || role === 'takeBack';

/** @param {Entry} entry */
export const firstIdOf = (entry) => (isAmendment(entry) ? entry.target : entry.id);

/** @param {Entry} entry */
export const isReaction = ({ role }) => role === 'reaction';

/** @param {Payload} data */
export const sizeOf = (data) =>
  typeof data === 'string' ? new TextEncoder().encode(data).length : data.length;

/**
 * @param {object} fields The event `message` or `stub` of a client fits.
 * @param {string} [fields.id]
 * @param {Envelope} [fields.envelope]
 * @param {string} [fields.uid]
 * @param {number | null} [fields.time]
 * @param {Payload | null} [fields.data]
 * @param {number} [fields.size]
 * @param {'text' | 'binary'} [fields.kind]
 * @param {boolean} [fields.expired]
 * @returns {Entry}
 */
export function newEntry({ id, envelope, uid, time = null, data = null, size, kind, expired }) {
  const ts = envelope?.position ?? envelope?.ts ?? 0;
  /** @type {Entry} */
  const entry = {
    id: id ?? `local-${(localCount += 1)}`,
    ...splitId(envelope?.id ?? ''),
    ts,
    order: ts,
    time,
    uid,
    data: null,
    size: size ?? 0,
    kind: kind ?? 'binary',
    hole: false,
  };
  if (envelope?.position !== undefined) entry.date = envelope.ts;
  if (envelope?.sent !== undefined) entry.sent = envelope.sent;
  if (expired) entry.payloadState = 'gone';
  if (data !== null) setPayload(entry, data);
  return entry;
}

/**
 * @param {Entry} entry
 * @param {Payload} data
 */
export function setPayload(entry, data) {
  entry.data = data;
  entry.size = sizeOf(data);
  entry.kind = typeof data === 'string' ? 'text' : 'binary';
  const reference = referenceOf(entry);
  if (reference !== null) [entry.role, entry.target] = [reference.kind, reference.id];
  const reaction = reactionOf(entry);
  if (reaction !== null) [entry.role, entry.target] = ['reaction', reaction.id];
  if (typeof data !== 'string') return noteCaption(entry, readCaptioned(data));
  const alert = readAlert(readText(data, new Set(), entry.uid).text);
  if (isQuiet(alert)) entry.isQuiet = true;
  if (entry.role === 'correction' && updateOf(alert)?.state === 'deleted') entry.role = 'takeBack';
}

/** @param {import('../alerts.js').Alert} alert */
const isQuiet = ({ priority }) => priority === 'min' || priority === 'low';

/**
 * Takes what the caption of a file says. The entry keeps that without the payload.
 *
 * @param {Entry} entry
 * @param {ReturnType<typeof readCaptioned>} captioned
 */
export function noteCaption(entry, captioned) {
  entry.caption = captioned?.caption ?? null;
  if (captioned === null) return;
  if (isQuiet(captioned.caption)) entry.isQuiet = true;
  if (captioned.reply && isSender(entry.uid))
    [entry.role, entry.target] = ['reply', captioned.reply.id];
}

/**
 * Only a text with a known sender can refer to another message.
 *
 * @param {Entry} entry
 */
const sendersTextOf = ({ data, uid }) =>
  typeof data === 'string' && isSender(uid) ? readText(data, new Set(), uid).text : '';

/** @param {Entry} entry */
const referenceOf = (entry) => readReference(sendersTextOf(entry));

/** @param {Entry} entry */
export const reactionOf = (entry) => readReaction(sendersTextOf(entry));

/**
 * Removes what a deletion covers: the entry's payload, the text of an edit, or a reply's quotation.
 *
 * @param {Entry} entry
 * @param {{ has(id: string | undefined): boolean }} deletions
 * @returns {boolean} Whether the entry has changed.
 */
export function scrub(entry, deletions) {
  if (entry.isDeleted) return false;
  if (deletions.has(serverIdOf(entry))) {
    Object.assign(entry, { data: null, size: 0, fileName: undefined, isDeleted: true });
    entry.outgoing = entry.payloadState = entry.caption = undefined;
    return true;
  }
  if (entry.role === 'takeBack' || !deletions.has(entry.target)) return false;
  const reference = referenceOf(entry);
  if (reference === null) return false;
  const { kind, id, text } = reference;
  if (kind === 'correction' && updateOf(readAlert(sendersTextOf(entry)))) return false;
  // The empty quotation stays, or the next call would take a line of the text for one.
  const rest = writeReference({ kind, id, text: kind === 'reply' ? text : '…' });
  const data = writeText(entry.uid ?? '', rest);
  if (data === entry.data) return false;
  setPayload(entry, data);
  return true;
}

/**
 * Orders entries as the conversation shows them.
 *
 * @param {Entry} a
 * @param {Entry} b
 */
export const compareEntries = (a, b) => a.order - b.order || a.number - b.number;
