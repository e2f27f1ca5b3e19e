// SPDX-License-Identifier: MPL-2.0
//
// Decides whether a text matches a search, by the same rules as the server (spec/history.md, V6.2).

import TABLE from './folding-table.js';

/** Characters of an excerpt before and after the match. */
const [BEFORE, AFTER] = [24, 120];

const REPLACEMENTS = new Map(
  Object.entries(TABLE).flatMap(([replacement, characters]) =>
    [...characters].map((character) => [character, replacement]),
  ),
);

/** A phrase in quotation marks, or else a word. */
const TERM = /"\s*([^"\s]+\s+[^"\s][^"]*)"(?!\S)|\S+/g;

/**
 * Removes the differences that a search ignores.
 *
 * @param {string} text
 */
export const fold = (text) =>
  text
    .replaceAll('\u00b4', "'") // NFKD would turn this substitute for an apostrophe into a space
    .normalize('NFKD')
    .toLowerCase()
    .replace(/\P{ASCII}/gu, (character) => REPLACEMENTS.get(character) ?? character);

/**
 * @param {string} text
 * @param {RegExpExecArray} match A match in the folded text.
 * @returns {number[]} The start and the end of the match in the original text.
 */
function rangeOf(text, match) {
  let [start, end, foldedLength] = [0, 0, 0];
  for (const [letter] of text.matchAll(/.\p{M}*/gsu)) {
    if (foldedLength >= match.index + match[0].length) break;
    if (foldedLength <= match.index) start = end;
    end += letter.length;
    foldedLength += /^\p{ASCII}$/u.test(letter) ? 1 : fold(letter).length;
  }
  return [start, end];
}

/** @param {string} term */
function patternOf(term) {
  const literal = term.trim().replace(/[$()*+.?[\\\]^{|}]/g, '\\$&');
  return new RegExp(literal.replace(/\s+/g, '\\s+'));
}

/**
 * Returns null for an empty query. Otherwise the result is a function that returns an excerpt
 * `[before, match, after]` if each term is in the text or in the sender's name.
 *
 * @param {string} query
 * @returns {((text: string, sender: string) => string[] | null) | null}
 */
export function finderOf(query) {
  const terms = [...fold(query).matchAll(TERM)].map(([word, phrase]) => patternOf(phrase ?? word));
  if (terms.length === 0) return null;
  return (text, sender) => {
    const folded = fold(text);
    const matches = terms.map((term) => term.exec(folded));
    if (!terms.every((term, at) => matches[at] !== null || term.test(fold(sender)))) return null;
    const first = matches.find(Boolean);
    const [start, end] = first ? rangeOf(text, first) : [0, 0];
    const before =
      start > BEFORE
        ? `…${text.slice(start - BEFORE, start).replace(/^\S* /, '')}`
        : text.slice(0, start);
    return [before, text.slice(start, end), text.slice(end, end + AFTER)];
  };
}
