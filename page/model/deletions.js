// SPDX-License-Identifier: MPL-2.0
//
// The IDs that the server has deleted on a channel.

import { splitId } from './entry.js';

/** @typedef {import('../mles.js').Range} Range */
/** @typedef {{ ranges: Range[], privateIds: string[] }} StoredDeletions */

const PRIVATE_IDS_MAX = 1000;

export class Deletions {
  /** @type {Map<string, [number, number][]>} For each server, sorted ranges that do not touch. */
  #ranges = new Map();
  /** @type {Set<string>} Replies on a private channel refer to IDs that the server does not know. */
  #privateIds = new Set();

  /**
   * @param {readonly Range[]} ranges
   * @returns {Range[]} The ranges that were not known yet.
   */
  add(ranges) {
    return ranges.filter(({ server, low, high }) => {
      const known = this.#ranges.get(server) ?? [];
      this.#ranges.set(server, known);
      const first = firstReaching(known, low - 1);
      if (known[first]?.[0] <= low && known[first][1] >= high) return false;
      let end = first;
      while (known[end]?.[0] <= high + 1) end += 1;
      const touched = known.slice(first, end);
      const merged = [touched[0]?.[0] ?? low, touched.at(-1)?.[1] ?? high];
      known.splice(first, end - first, [Math.min(low, merged[0]), Math.max(high, merged[1])]);
      return true;
    });
  }

  /** @param {string} id */
  addPrivateId(id) {
    this.#privateIds.add(id);
    if (this.#privateIds.size > PRIVATE_IDS_MAX) this.#privateIds.delete([...this.#privateIds][0]);
  }

  /** @param {string | undefined} id */
  has(id) {
    if (id === undefined) return false;
    const { server, number } = splitId(id);
    if (server === '') return this.#privateIds.has(id);
    const known = this.#ranges.get(server) ?? [];
    return known[firstReaching(known, number)]?.[0] <= number;
  }

  /** @returns {StoredDeletions} */
  toStored() {
    const ranges = [...this.#ranges].flatMap(([server, known]) =>
      known.map(([low, high]) => ({ server, low, high })),
    );
    return { ranges, privateIds: [...this.#privateIds] };
  }

  /** @param {StoredDeletions} stored */
  restore({ ranges, privateIds }) {
    this.add(ranges);
    for (const id of privateIds) this.addPrivateId(id);
  }
}

/**
 * Returns the index of the first range that ends at a number or later.
 *
 * @param {[number, number][]} ranges
 * @param {number} number
 */
function firstReaching(ranges, number) {
  let [low, high] = [0, ranges.length];
  while (low < high) {
    const middle = (low + high) >> 1;
    if (ranges[middle][1] < number) low = middle + 1;
    else high = middle;
  }
  return low;
}
