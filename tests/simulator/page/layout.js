// Places the servers in two columns. Their links run between the columns, and their clients are
// outside, so no line crosses a card.

/**
 * @import {Run} from './trace.js'
 * @typedef {{x: number, y: number}} Point
 * @typedef {Point & {width: number, height: number}} Box The point is its centre.
 * @typedef {Box & {row: number, slots: Box[]}} Place A server, and the room for its clients.
 * @typedef {{height: number, places: Record<string, Place>}} Layout
 * @typedef {[Point, Point, Point]} Curve A quadratic Bézier curve.
 */

export const WIDTH = 1120;
const SERVER = { width: 192, height: 164 };
const CLIENT = { width: 124, height: 104 };
const COLUMN_X = 208;
const CLIENT_DISTANCE = 286;
const CLIENT_PITCH = CLIENT.height + 8;
const SLOTS_MAX = 3;
const ROW_GAP = 64;
const MARGIN = 22;

/**
 * One layout serves the whole run, so that nothing moves. The origin is the centre.
 * @type {(run: Run) => Layout}
 */
export function layOut(run) {
  /** @type {Record<string, Set<string>>} */
  const clients = {};
  for (const [key, { home }] of run.moments.flatMap(({ changes }) => Object.entries(changes))) {
    clients[home ?? key] ??= new Set();
    if (home) clients[home].add(key);
  }
  const keys = Object.keys(clients).sort();
  const isAlone = keys.length === 1;
  /** @param {string} key */
  const depthOf = (key) => Math.min(SLOTS_MAX, Math.ceil(clients[key].size / (isAlone ? 2 : 1)));
  const stack = Math.max(0, ...keys.map(depthOf)) * CLIENT_PITCH;
  const pitch = Math.max(SERVER.height + ROW_GAP, stack + MARGIN);
  // Clockwise from the top left, so that a ring looks like one.
  const rows = Math.ceil(keys.length / 2);
  const columns = [
    [...keys.slice(0, 1), ...keys.slice(rows + 1).reverse()],
    keys.slice(1, rows + 1),
  ];
  /** @type {Layout['places']} */
  const places = {};
  for (const [index, column] of columns.entries()) {
    const sides = isAlone ? [-1, 1] : [2 * index - 1];
    for (const [row, key] of column.entries()) {
      const x = isAlone ? 0 : sides[0] * COLUMN_X;
      const y = spread(column.length, pitch)[row];
      const slots = spread(depthOf(key), CLIENT_PITCH).flatMap((offset) =>
        sides.map((side) => ({ ...CLIENT, x: x + side * CLIENT_DISTANCE, y: y + offset })),
      );
      places[key] = { ...SERVER, x, y, row, slots };
    }
  }
  const height = (rows - 1) * pitch + Math.max(SERVER.height, stack) + 2 * MARGIN;
  return { places, height: Math.max(300, height) };
}

/** @type {(count: number, pitch: number) => number[]} */
function spread(count, pitch) {
  return Array.from({ length: count }, (_, index) => (index - (count - 1) / 2) * pitch);
}

/** @type {(from: Box & {row?: number}, to: Box & {row?: number}) => Curve} */
export function curveBetween(from, to) {
  const rows = from.x === to.x ? Math.abs((from.row ?? 0) - (to.row ?? 0)) : 0;
  const inward = -Math.sign(from.x);
  /** @type {(box: Box, other: Box) => Point} */
  const anchor = ({ x, y, width, height }, other) => {
    if (rows === 1) return { x, y: y + (Math.sign(other.y - y) * height) / 2 };
    const slope = Math.tanh((other.y - y) / (rows ? 200 : 600));
    return {
      x: x + ((Math.sign(other.x - x) || inward) * width) / 2,
      y: y + slope * height * 0.42,
    };
  };
  const [start, end] = [anchor(from, to), anchor(to, from)];
  const bulge = rows > 1 ? inward * 60 * rows : 0;
  return [start, { x: (start.x + end.x) / 2 + bulge, y: (start.y + end.y) / 2 }, end];
}

/** @type {(a: Box, b: Box) => boolean} */
function touches(a, b) {
  return (
    2 * Math.abs(a.x - b.x) < a.width + b.width + 4 &&
    2 * Math.abs(a.y - b.y) < a.height + b.height + 4
  );
}

/**
 * Finds room for a frame, on the right-hand side of its line if possible.
 * @type {(curve: Curve, width: number, height: number, taken: Box[]) => Box | undefined}
 */
export function roomOn([start, middle, end], width, height, taken) {
  const angle = Math.atan2(end.y - start.y, end.x - start.x);
  const isVertical = start.x === middle.x;
  const candidates = [1, 0, -1, 3].flatMap((side) =>
    [0.5, 0.4, 0.6, 0.3, 0.7, 0.2, 0.8].map((t) => {
      /** @param {'x' | 'y'} axis */
      const along = (axis) =>
        (1 - t) ** 2 * start[axis] + 2 * t * (1 - t) * middle[axis] + t ** 2 * end[axis];
      const x = along('x') - (isVertical ? side * Math.sin(angle) * (width / 2 + 8) : 0);
      return { x, y: along('y') + side * Math.cos(angle) * (height / 2 + 6), width, height };
    }),
  );
  return candidates.find((box) => !taken.some((other) => touches(box, other)));
}
