// SPDX-License-Identifier: MPL-2.0
//
// Reads the tags with which alerts replace each other (spec/chat.md, "Updates of an alert").

/**
 * @typedef {import('../alerts.js').Alert} Alert
 * @typedef {{ state: string, isCalmed: boolean }} Update The state is 'open', or one of `ENDS`.
 */

const PREFIX = 'sid~';
const ENDS = ['deleted', 'cleared', 'resolved'];

/**
 * @param {Alert} correction `readAlert()` finds the tags of a correction only if it is an update.
 * @returns {Update | undefined}
 */
export function updateOf({ tags }) {
  if (tags.length === 0) return undefined;
  const has = (/** @type {string} */ flag) => tags.includes(`${PREFIX}:${flag}`);
  return { state: ENDS.find(has) ?? 'open', isCalmed: has('calmed') };
}

/** @type {(alert: Alert) => boolean} Whether it only clears or deletes another alert. */
export const isClosing = (alert) => ['cleared', 'deleted'].includes(updateOf(alert)?.state ?? '');

/** @type {(alert: Alert) => Alert} */
export const withoutSequence = (alert) => ({
  ...alert,
  tags: alert.tags.filter((tag) => !tag.startsWith(PREFIX)),
});
