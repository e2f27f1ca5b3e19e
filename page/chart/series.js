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
 * @property {Point[]} points Those within the period, oldest first.
 * @property {Point} latest It may be older than the period.
 */

export const FIELDS_MAX = 12;

/** A pause is a silence if it is this many times as long as the usual one. */
const SILENCE_FACTOR = 4;
/** A shorter pause is never a silence, in milliseconds. */
const SILENCE_MIN = 10_000;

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
  const others = new Set();
  for (let at = samples.length - 1; at >= 0 && samples[at].time >= start; at -= 1) {
    const { time, values, followsGap } = samples[at];
    if (values?.length === 0 && time >= from) leftOut += 1;

    for (const { name, unit, number } of values ?? []) {
      const key = unit === '' ? name : `\0${unit}`;
      const point = { time, number, isStart: false };
      let field = fields.get(key);
      if (field === undefined && fields.size === FIELDS_MAX) {
        others.add(key);
        continue;
      }

      if (field === undefined) {
        field = { key, name, unit, points: [], latest: point, gaps };
        fields.set(key, field);
      }
      const later = field.points.at(-1);
      if (later !== undefined) later.isStart = field.gaps !== gaps;
      field.gaps = gaps;
      if (time >= from) field.points.push(point);
    }
    if (followsGap) gaps += 1;
  }

  const series = [...fields.values()];
  for (const { points } of series) markSilences(points.reverse());
  return { series, leftOut, moreFields: others.size };
}

/** @param {Point[]} points */
function markSilences(points) {
  if (points.length === 0) return;
  const pauses = new Float64Array(points.length - 1);
  pauses.forEach((_, at) => (pauses[at] = points[at + 1].time - points[at].time));
  const usual = pauses.slice().sort()[(pauses.length - 1) >> 1];
  const longest = Math.max(SILENCE_MIN, SILENCE_FACTOR * usual);

  points[0].isStart = true;
  pauses.forEach((pause, at) => (points[at + 1].isStart ||= pause > longest));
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
