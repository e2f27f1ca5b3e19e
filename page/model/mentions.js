// SPDX-License-Identifier: MPL-2.0
//
// Suggests names while the user types a mention.

import { mentionWordOf } from '../alerts.js';
import { fold } from './matching.js';

const SUGGESTIONS_MAX = 5;
const UNFINISHED = /(?:^|\p{White_Space})@([\p{Alphabetic}\p{N}]{0,64})$/u;

/**
 * @param {string} before The draft up to the cursor.
 * @param {string[]} names The most likely name comes first.
 * @returns {{ start: number, words: string[] }} A word replaces the text from `start` on.
 */
export function suggestMentions(before, names) {
  const typed = UNFINISHED.exec(before)?.[1];
  if (typed === undefined) return { start: before.length, words: [] };
  /** @type {Map<string, string>} Names with the same first word share one mention. */
  const words = new Map();
  for (const word of names.map(mentionWordOf)) {
    const key = word.toLowerCase();
    if (word !== '' && fold(word).startsWith(fold(typed)) && !words.has(key)) words.set(key, word);
  }
  const start = before.length - typed.length;
  return { start, words: [...words.values()].slice(0, SUGGESTIONS_MAX) };
}
