// SPDX-License-Identifier: MPL-2.0
//
// Which names the operator has bound to a key (spec/devices.md, Y2.3).

const BATCH_NAMES = 50;
/** Bytes of the names in one question. The rest of a header's 4,096 bytes is for the other fields. */
const BATCH_BYTES = 2000;
const NAMES_MAX = 10_000;
const RETRY_MS = 30_000;

export class Owners {
  /** @type {Map<string, string | null>} Null for a free name. */
  #owners = new Map();
  #isAsking = false;
  #failedAt = -Infinity;

  /**
   * The bound name that a name belongs to. Null if it is free, and undefined if that is not known.
   *
   * @param {string} name
   */
  get(name) {
    return this.#owners.get(name);
  }

  /**
   * Asks the server about some of the names that are not known yet.
   *
   * @param {Iterable<string>} names
   * @param {{ ownersOf(names: string[]): Promise<Map<string, string>> }} client
   * @returns {Promise<boolean>} Whether the server has answered. More names may then be unknown.
   */
  async ask(names, client) {
    if (
      this.#isAsking ||
      this.#owners.size >= NAMES_MAX ||
      performance.now() - this.#failedAt < RETRY_MS
    )
      return false;
    const batch = this.#nextBatch(names);
    if (batch.length === 0) return false;
    this.#isAsking = true;
    const answer = await client.ownersOf(batch).catch(() => null);
    this.#isAsking = false;
    if (answer === null) this.#failedAt = performance.now();
    else for (const name of batch) this.#owners.set(name, answer.get(name) ?? null);
    return answer !== null;
  }

  /** @param {Iterable<string>} names */
  #nextBatch(names) {
    /** @type {Set<string>} */
    const batch = new Set();
    let room = BATCH_BYTES;
    for (const name of names) {
      if (batch.size === BATCH_NAMES) break;
      if (this.#owners.has(name) || batch.has(name)) continue;
      const size = new TextEncoder().encode(JSON.stringify(name)).length + 1;
      if (size > room) continue;
      room -= size;
      batch.add(name);
    }
    return [...batch];
  }
}
