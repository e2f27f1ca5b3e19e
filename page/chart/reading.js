// SPDX-License-Identifier: MPL-2.0
//
// Reads the numbers in the text of a message.

import { readAlert } from '../alerts.js';

/**
 * @typedef {object} Value
 * @property {string} name The member of a JSON object, or empty.
 * @property {string} unit
 * @property {number} number
 */

const NUMBER = /[-+\u2212]?(?:\d+(?:[.,]\d+)?|\.\d+)(?:e[-+]?\d+)?/;
/** It contains no digit except a power, so a date, a time or `1h30` has no unit. */
const UNIT = /[\p{L}\p{Sc}°%‰℃℉](?:[\p{L}°%/·²³]|[23](?!\d)){0,11}/u;
const WITH_UNIT = new RegExp(`^(${NUMBER.source})\\s?(${UNIT.source})?$`, 'iu');
/**
 * `1,234` has a decimal comma in some languages, and not in others. `0x2` is not zero. `4k2` and
 * `1m2s` continue their number after a letter.
 */
const AMBIGUOUS =
  /^[-+\u2212]?(?:[1-9]\d{0,2},\d{3}(?!\d)|0[xb]\d|0x[a-f]|\d+(?!e|m[23](?:\/|$))[a-z]\d)/i;

/**
 * @param {string} text Without the sender's name.
 * @returns {Value[]} Empty unless the text is certainly a reading.
 */
export function readValues(text) {
  // A sensor may add a priority, so that it notifies nobody.
  const plain = (text.endsWith(')') ? readAlert(text).text : text).trim();
  if (plain.startsWith('{')) return readObject(plain);

  const [, digits, unit = ''] = WITH_UNIT.exec(plain) ?? [];
  const number = Number(digits?.replace(',', '.').replace('\u2212', '-'));
  return Number.isFinite(number) && !AMBIGUOUS.test(plain) ? [{ name: '', unit, number }] : [];
}

/**
 * @param {string} text
 * @returns {Value[]}
 */
function readObject(text) {
  try {
    return Object.entries(JSON.parse(text))
      .filter(([, number]) => Number.isFinite(number))
      .map(([name, number]) => ({ name, unit: '', number }));
  } catch {
    return [];
  }
}
