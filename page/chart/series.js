// SPDX-License-Identifier: MPL-2.0
//
// Turns samples into one line for each field.

/**
 * @typedef {import('./samples.js').Sample} Sample
 *
 * @typedef {object} Point
 * @property {number} time
 * @property {number} number
 * @property {boolean} isStart No line leads to this point.
 *
 * @typedef {object} Series
 * @property {string} key
 * @property {string} name
 * @property {string} unit
 * @property {string} sender Empty unless the channel has several regular senders.
 * @property {Point[]} points Those within the period, oldest first.
 * @property {Point} latest It may be older than the period.
 */

export const FIELDS_MAX = 12;

/** A pause is a silence if it is this many times as long as the usual one. */
const SILENCE_FACTOR = 4;
/** A shorter pause is never a silence, in milliseconds. */
const SILENCE_MIN = 10_000;
/** The number of pauses on each side that show what is usual. */
const NEIGHBOURS = 5;
/** Fewer pauses don't show a new rate. */
const NEW_RATE_MIN = 3;
/** The number of messages before the period that supply such pauses. */
const LEAD_IN = 100;

/**
 * @param {Sample[]} samples Oldest first.
 * @param {number} from The start of the period.
 * @returns {{ series: Series[], leftOut: number, moreFields: number }} `leftOut` counts the
 *   messages within the period that are no readings.
 */
export function seriesOf(samples, from) {
  /** @type {Map<string, Series & { gaps: number }>} */
  const fields = new Map();
  let [leftOut, gaps] = [0, 0];

  // The newest readings choose the fields, so that one that was renamed does not crowd them out.
  const last = samples.findLast(({ values }) => values?.length);
  const start = Math.min(from, last?.time ?? from);
  const first = samples.findLastIndex(({ time }) => time < start) + 1;
  const senders = regularSenders(samples);
  const others = new Set();
  for (let at = samples.length - 1; at >= Math.max(0, first - LEAD_IN); at -= 1) {
    const { time, uid = '', values, followsGap } = samples[at];
    const sender = senders.has(uid) ? uid : '';
    if (values?.length === 0 && time >= from) leftOut += 1;

    for (const { name, unit, number } of values ?? []) {
      const key = `${sender}\0${unit}\0${name}`;
      const point = { time, number, isStart: false };
      let field = fields.get(key);
      if (field === undefined && at < first) continue;
      if (field === undefined && fields.size === FIELDS_MAX) {
        others.add(key);
        continue;
      }

      if (field === undefined) {
        field = { key, name, unit, sender, points: [], latest: point, gaps };
        fields.set(key, field);
      }
      const later = field.points.at(-1);
      if (later !== undefined) later.isStart = field.gaps !== gaps;
      field.gaps = gaps;
      field.points.push(point);
    }
    if (followsGap) gaps += 1;
  }

  const series = [...fields.values()];
  for (const { points } of series) {
    markSilences(points.reverse());
    points.splice(0, points.findLastIndex(({ time }) => time < from) + 1);
    if (points.length > 0) points[0].isStart = true;
  }
  return { series, leftOut, moreFields: others.size };
}

/**
 * Returns the senders that need lines of their own. A script may have a new name for each reading.
 *
 * @param {Sample[]} samples
 */
function regularSenders(samples) {
  const [seen, regular] = [new Set(), new Set()];
  for (const { uid, values } of samples) {
    if (values?.length) (seen.has(uid) ? regular : seen).add(uid);
  }
  return regular.size > 1 ? regular : new Set();
}

/**
 * A sensor can change its rate, so a silence must stand out from the pauses on both sides.
 *
 * @param {Point[]} points
 */
function markSilences(points) {
  const pauses = points.slice(1).map(({ time }, at) => time - points[at].time);
  const median = (/** @type {number[]} */ side) =>
    side.sort((a, b) => a - b)[(side.length - 1) >> 1];

  pauses.forEach((pause, at) => {
    if (pause <= SILENCE_MIN || pauses.length === 1) return;
    const before = median(pauses.slice(Math.max(0, at - NEIGHBOURS), at)) ?? 0;
    if (pause <= SILENCE_FACTOR * before) return;

    const later = pauses.slice(at + 1, at + 1 + NEIGHBOURS);
    const after = at === 0 || later.length >= NEW_RATE_MIN ? median(later) : 0;
    points[at + 1].isStart ||= pause > SILENCE_FACTOR * after;
  });
}

/**
 * Keeps the first, the lowest, the highest and the last point of each column, so no peak is lost.
 *
 * @param {Point[]} points
 * @param {number} width The time that a column covers.
 * @returns {Point[]}
 */
export function reduce(points, width) {
  const kept = [];
  for (let start = 0, end = 0; start < points.length; start = end) {
    const column = Math.floor(points[start].time / width);
    let [low, high, lastStart] = [start, start, start];
    for (; end < points.length && Math.floor(points[end].time / width) === column; end += 1) {
      if (points[end].number < points[low].number) low = end;
      if (points[end].number > points[high].number) high = end;
      if (points[end].isStart) lastStart = end;
    }

    const indexes = new Set([start, low, high, lastStart, end - 1].sort((a, b) => a - b));
    kept.push(...[...indexes].map((at) => points[at]));
  }
  return kept;
}

/**
 * Returns the index of the point that is closest to a time.
 *
 * @param {Point[]} points Not empty.
 * @param {number} time
 */
export function nearest(points, time) {
  let [low, high] = [0, points.length - 1];
  while (high - low > 1) {
    const middle = (low + high) >> 1;
    if (points[middle].time <= time) low = middle;
    else high = middle;
  }
  return time - points[low].time < points[high].time - time ? low : high;
}
