// SPDX-License-Identifier: MPL-2.0
//
// The state that a person's paired devices share, and its merge (spec/devices.md, Y5).
//
// A state is plain JSON, and is never changed in place.

/**
 * @typedef {Record<string, [number, number]>} ReadMark The highest number and a counter, by server.
 * @typedef {{ channel?: string, secret?: string, read?: ReadMark } & Record<string, any>} Join
 *   Each further field is a setting: a counter and a value.
 * @typedef {{ joins: Record<string, Join>, left: Record<string, number> }} State
 */

export const SNAPSHOT_BYTES_MAX = 256 * 1024;
const LEFT_MAX = 500;
const SERVERS_MAX = 8;
const CHANNEL_LENGTH_MAX = 1024;
const DEPTH_MAX = 16;

/** @type {State} */
export const EMPTY = { joins: {}, left: {} };

const isSetting = (/** @type {string} */ field) => !['channel', 'secret', 'read'].includes(field);

/** @param {any} value */
const isObject = (value) => typeof value === 'object' && value !== null && !Array.isArray(value);

/** The limit leaves room to count on. @param {any} value */
const isCounter = (value) => Number.isInteger(value) && value >= 0 && value < 2 ** 52;

/** @param {any} value */
const isPair = (value) => Array.isArray(value) && value.length === 2 && isCounter(value[0]);

/** @type {(value: any, depth?: number) => boolean} */
const isShallow = (value, depth = 0) =>
  typeof value !== 'object' ||
  (depth < DEPTH_MAX && Object.values(value ?? {}).every((it) => isShallow(it, depth + 1)));

/** @param {any} join */
function isJoin(join) {
  if (!isObject(join)) return false;
  const { channel, secret, read = {} } = join;
  const isOpen =
    secret === undefined &&
    typeof channel === 'string' &&
    /^[^\0]+$/.test(channel) &&
    channel.length <= CHANNEL_LENGTH_MAX;
  const isPrivate =
    channel === undefined &&
    typeof secret === 'string' &&
    /^[\w-]{42}[AEIMQUYcgkosw048]$/.test(secret);
  const isMark =
    isObject(read) && Object.values(read).every((it) => isPair(it) && isCounter(it[1]));
  const settings = Object.keys(join).filter(isSetting);
  return (isOpen || isPrivate) && isMark && settings.every((field) => isPair(join[field]));
}

/**
 * Returns the state in a message, or null if the message is invalid or too large (Y5.4).
 *
 * @param {unknown} text
 * @returns {State | null}
 */
export function parseSnapshot(text) {
  if (typeof text !== 'string' || new TextEncoder().encode(text).length > SNAPSHOT_BYTES_MAX)
    return null;
  try {
    const { joins, left } = JSON.parse(text);
    const isValid =
      isObject(joins) &&
      isObject(left) &&
      isShallow(joins) &&
      Object.values(joins).every(isJoin) &&
      Object.values(left).every(isCounter);
    return isValid ? merge(EMPTY, { joins, left }) : null;
  } catch {
    return null;
  }
}

/** @type {(a: string, b: string) => number} */
const compareTexts = (a, b) => (a < b ? -1 : a > b ? 1 : 0);

/**
 * Combines two objects. The result has sorted keys, so equal states have equal JSON.
 *
 * @template T
 * @param {Record<string, T>} a
 * @param {Record<string, T>} b
 * @param {(a: T, b: T, key: string) => T} combine Gets a value twice if only one object has it.
 * @returns {Record<string, T>}
 */
function unite(a, b, combine) {
  const [first, second] = [new Map(Object.entries(a)), new Map(Object.entries(b))];
  const keys = [...new Set([...first.keys(), ...second.keys()])].sort(compareTexts);
  const either = (/** @type {string} */ key, /** @type {Map<string, T>[]} */ ...maps) =>
    /** @type {T} */ (maps.find((map) => map.has(key))?.get(key));
  return Object.fromEntries(
    keys.map((key) => [key, combine(either(key, first, second), either(key, second, first), key)]),
  );
}

/**
 * @template T
 * @param {Record<string, T>} object
 * @param {number} count
 * @param {(value: T) => number} counterOf
 */
function keepHighest(object, count, counterOf) {
  const entries = Object.entries(object);
  const ranked = [...entries].sort(
    ([a, x], [b, y]) => counterOf(y) - counterOf(x) || compareTexts(b, a),
  );
  const kept = new Set(ranked.slice(0, count).map(([key]) => key));
  return Object.fromEntries(entries.filter(([key]) => kept.has(key)));
}

/**
 * @param {ReadMark} a
 * @param {ReadMark} b
 */
function mergeMarks(a, b) {
  const highest = unite(
    a,
    b,
    (x, y) => /** @type {[number, number]} */ ([Math.max(x[0], y[0]), Math.max(x[1], y[1])]),
  );
  return keepHighest(highest, SERVERS_MAX, ([, counter]) => counter);
}

/** @type {<T>(a: T, b: T) => T} */
const greater = (a, b) => (JSON.stringify(a) > JSON.stringify(b) ? a : b);

/**
 * Merges two versions of a join, or two joins of one channel.
 *
 * @param {Join} a
 * @param {Join} b
 * @returns {Join}
 */
export function mergeJoins(a, b) {
  // Only a faulty client uses one id for two channels.
  if (keyOf(a) !== keyOf(b)) return keyOf(a) > keyOf(b) ? mergeJoins(a, a) : mergeJoins(b, b);
  return unite(a, b, (x, y, field) => {
    if (field === 'read') return mergeMarks(x, y);
    if (!isSetting(field) || x[0] === y[0]) return greater(x, y);
    return x[0] > y[0] ? x : y;
  });
}

/**
 * Y5.3
 *
 * @param {State} a
 * @param {State} b
 * @returns {State}
 */
export function merge(a, b) {
  const left = unite(a.left, b.left, (x, y) => Math.max(x, y));
  const joins = Object.entries(unite(a.joins, b.joins, mergeJoins));
  return {
    joins: Object.fromEntries(joins.filter(([id]) => !Object.hasOwn(left, id))),
    left: keepHighest(left, LEFT_MAX, (counter) => counter),
  };
}

/**
 * Identifies the channel of a join.
 *
 * @param {{ channel?: string, secret?: string }} join
 */
export const keyOf = ({ channel, secret }) =>
  secret === undefined ? `open ${channel}` : `private ${secret}`;

/**
 * The counter for a change (Y5.2).
 *
 * @param {State} state
 */
export function nextCounter({ joins, left }) {
  const ofJoin = (/** @type {Join} */ join) => [
    ...Object.values(join.read ?? {}).map(([, counter]) => counter),
    ...Object.keys(join).flatMap((field) => (isSetting(field) ? join[field][0] : [])),
  ];
  const counters = [...Object.values(joins).flatMap(ofJoin), ...Object.values(left)];
  return Math.min(counters.reduce((a, b) => Math.max(a, b), 0) + 1, 2 ** 52 - 1);
}

/**
 * What a state has that the other devices lack, as far as their snapshots show.
 *
 * @param {State} state
 * @param {State} shared
 * @returns {'nothing' | 'marks' | 'list'}
 */
export function newsOf(state, shared) {
  const merged = merge(shared, state);
  if (JSON.stringify(merged) === JSON.stringify(shared)) return 'nothing';
  const listOf = (/** @type {State} */ { joins, left }) =>
    JSON.stringify([
      Object.entries(joins).map(([id, join]) => [id, { ...join, read: undefined }]),
      left,
    ]);
  return listOf(merged) === listOf(shared) ? 'marks' : 'list';
}
