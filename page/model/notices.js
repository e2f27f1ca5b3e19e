// SPDX-License-Identifier: MPL-2.0
//
// Decides which notification the open page shows for a new message, as spec/push.md does for the
// server.

/** Alarms of one channel that stay on the screen, and that make a sound within one minute. */
export const ALARMS_MAX = 10;
const MINUTE_MS = 60_000;

/**
 * An alarm has a notification of its own. An ordinary notification replaces the previous one.
 *
 * @param {import('./messages.js').Message} message A message that counts as unread, or ends an alarm.
 * @param {{ isPrivate: boolean, onlyMentions: boolean }} channel
 * @returns {'alarm' | 'ordinary' | null}
 */
export function noticeOf(message, { isPrivate, onlyMentions }) {
  if (isPrivate) return 'ordinary';
  const isAlarm = message.isAlarm || message.content.update?.isCalmed;
  if (isAlarm && message.id !== undefined) return 'alarm';
  return !onlyMentions || message.isAlarm || message.mentionsUser ? 'ordinary' : null;
}

/** Keeps a flood of alarms from ringing without a pause. */
export class AlarmSounds {
  /** @type {number[]} */
  #times = [];

  /**
   * Returns whether an alarm may make a sound, and counts it if so.
   *
   * @param {number} now In milliseconds.
   */
  take(now) {
    this.#times = this.#times.filter((at) => now - at < MINUTE_MS);
    if (this.#times.length >= ALARMS_MAX) return false;
    this.#times.push(now);
    return true;
  }
}
