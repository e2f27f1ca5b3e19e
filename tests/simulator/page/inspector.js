// The list of steps, and the details of one step or frame.

/** @import {Flight, Moment, Run} from './trace.js' */
import { byId, classes, html } from './dom.js';
import { arrivalAt, isMarked, secondsOf } from './trace.js';

/** The list contains this many steps on each side of the current one. */
const REACH = 100;
/** An input of this many characters is folded. */
const LONG_INPUT = 1000;

/** @type {(run: Run, stops: number[], position: number, go: (position: number) => void) => void} */
export function listSteps(run, stops, position, go) {
  const [list, current] = [byId('steps'), stops.indexOf(position)];
  const hadFocus = list.contains(document.activeElement);
  const items = stops.slice(Math.max(0, current - REACH), current + REACH).map((stop) => {
    const moment = run.moments[stop];
    const isVerdict = run.violation && stop === run.moments.length - 1;
    const marked = isVerdict || isMarked(run, arrivalAt(run, stop)?.message);
    const attributes = {
      class: classes({ planned: moment.isPlanned, future: stop > position, marked }),
      'aria-current': stop === position,
      tabindex: stop === position ? 0 : -1,
    };
    const button = html('button', attributes, html('span', {}, secondsOf(moment)), moment.title);
    button.addEventListener('click', () => go(stop));
    return html('li', {}, button);
  });
  list.replaceChildren(...items);
  const button = /** @type {HTMLElement} */ (list.querySelector('[aria-current=true]'));
  list.scrollTop = button.offsetTop - 4 * button.offsetHeight;
  if (hadFocus) button.focus({ preventScroll: true });
}

/** @type {(run: Run, flight: Flight) => void} */
export function inspectFlight(run, flight) {
  const arrival = run.moments.find((_, position) => arrivalAt(run, position) === flight);
  const title = `${flight.label} (does not arrive in this run)`;
  inspect(run, arrival ?? { ...run.moments[flight.sent], title }, flight);
}

/** @type {(run: Run, moment: Moment, flight?: Flight) => void} */
export function inspect(run, moment, flight) {
  /** @type {(heading: string, tag: string, texts: string[]) => Element[]} */
  const part = (heading, tag, texts) => [
    html('h3', {}, heading),
    ...texts.map((text) => html(tag, {}, text)),
  ];
  const { clause } = flight ?? moment;
  byId('inspector').replaceChildren(
    html('h2', {}, moment.title),
    ...(flight ? part('Bytes', 'pre', [flight.bytes]) : []),
    ...(flight?.message
      ? [html('p', {}, `m${flight.message.number} is the simulator's label, and not part of Mles.`)]
      : []),
    ...(clause ? part(`Clause ${clause}`, 'p', [run.clauses[clause]]) : []),
    ...moment.calls.flatMap(({ actor, input, outputs }) => {
      const results = outputs.length ? part('Outputs', 'pre', outputs) : [];
      if (outputs.length && input.length < LONG_INPUT)
        return [...part(`Input of ${actor}`, 'pre', [input]), ...results];
      const summary = `Input of ${actor}, ${outputs.length ? 'with' : 'without'} outputs`;
      return [
        html('details', {}, html('summary', {}, summary), html('pre', {}, input), ...results),
      ];
    }),
  );
  byId('inspector').scrollTop = 0;
}
