// SPDX-License-Identifier: MPL-2.0
//
// Tells a channel of readings from a conversation, before the code for charts is loaded.

/** @typedef {import('./entry.js').Entry} Entry */

/** The number of newest messages that decide. */
const WINDOW = 30;
/** A sensor may also report an error now and then. */
const SHARE_MIN = 0.75;

/** @param {Entry} entry */
const startsLikeReading = ({ data }) =>
  typeof data === 'string' && /^\s*(?:[-+\u2212]?\.?\d|\{)/.test(data);

/**
 * A chat message begins with its sender's name, so it never counts, even if its text is a number.
 *
 * @param {Pick<import('./conversation.js').Conversation, 'timeline'>} conversation
 * @param {(entry: Entry) => boolean} [isReading] A stricter test.
 */
export function hasReadings({ timeline }, isReading = () => true) {
  const newest = timeline.entries
    .slice(-WINDOW)
    .filter(({ isDeleted, role }) => !isDeleted && !role);
  const isFromProgram = (/** @type {Entry} */ entry) =>
    startsLikeReading(entry) && !String(entry.data).startsWith(`${entry.uid}: `);
  const readings = newest.filter((entry) => isFromProgram(entry) && isReading(entry));
  return readings.length > 0 && readings.length >= SHARE_MIN * newest.length;
}
