// Reads a recorded run. `src/trace.rs` explains the fields.

/**
 * @typedef {{number: number, text: string}} Message
 * @typedef {{name: string, index: number, home: string | null, isUp: boolean, isRoot: boolean,
 *   note: string, upstream: string | null, peers: string[], connected: string[],
 *   unreachable: string[], heading: string, count: number, messages: Message[]}} Actor
 * @typedef {Record<string, Actor>} Actors
 * @typedef {{from: string, to: string, sent: number, ended: number | null, bytes: string,
 *   label: string, clause: string, explanation: string, isDetail: boolean,
 *   message: Message | null}} Flight
 * @typedef {{actor: string, input: string, outputs: string[]}} Call
 * @typedef {{at: number, title: string, isPlanned: boolean, isDetail: boolean,
 *   clause: string | null, flight: number | null, calls: Call[], changes: Actors}} Moment
 * @typedef {{property: string, evidence: string, actor: string, message: number | null}} Violation
 * @typedef {{title: string, chapters: {text: string, last: number}[], moments: Moment[],
 *   flights: Flight[], clauses: Record<string, string>, violation: Violation | null}} Run
 */

/** @type {(run: Run, position: number) => Actors} */
export function actorsAt(run, position) {
  /** @type {Actors} */
  const actors = {};
  for (const moment of run.moments.slice(0, position + 1)) Object.assign(actors, moment.changes);
  return actors;
}

/** @type {(run: Run, position: number) => Flight[]} */
export function flightsAt(run, position) {
  return run.flights.filter(
    ({ sent, ended }) => sent <= position && position < (ended ?? Infinity),
  );
}

/** @type {(run: Run, position: number) => Flight | undefined} */
export function arrivalAt(run, position) {
  return run.flights[run.moments[position].flight ?? -1];
}

/**
 * Whether the violation names this message.
 * @type {(run: Run, message?: Message | null) => boolean}
 */
export function isMarked(run, message) {
  return !!message && message.number === run.violation?.message;
}

/** @param {Moment} moment */
export const secondsOf = (moment) => (moment.at / 1e6).toFixed(3);
