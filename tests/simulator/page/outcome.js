// Says in one sentence what came of the user's last change.

/** @import {Actor, Actors, Run} from './trace.js' */
import { actorsAt } from './trace.js';

const list = new Intl.ListFormat('en');

/** @type {(count: number, noun: string) => string} */
const counted = (count, noun) => (count === 1 ? `one ${noun}` : `${count} ${noun}s`);

/** @type {(now: Actor, before?: Actor) => string[]} */
function placeOf({ name, home, isUp, upstream }, before) {
  if (isUp === before?.isUp && upstream === before.upstream) return [];
  if (home) return [isUp ? `${name} is connected to ${home}` : `${name} is offline`];
  if (!isUp) return [`${name} is down`];
  return [upstream ? `${name} links to ${upstream}` : `${name} is a root`];
}

/** @type {(now: Actors, before: Actors) => string[]} */
function messagesOf(now, before) {
  /** @type {Map<number, string[]>} */
  const groups = new Map();
  /** @type {string[]} */
  const restarted = [];
  for (const [key, { name, count, isUp }] of Object.entries(now)) {
    // What a server held while it was down is unknown here, so a difference would be a guess.
    if (before[key]?.isUp === false && isUp && !now[key].home) {
      restarted.push(`${name} holds ${counted(count, 'message')}`);
      continue;
    }
    const gain = count - (before[key]?.count ?? 0);
    if (gain && isUp) groups.set(gain, [...(groups.get(gain) ?? []), name]);
  }
  const differences = [...groups].map(([gain, names]) => {
    const verb = `${names.length > 1 ? 'have' : 'has'} ${gain > 0 ? 'gained' : 'lost'}`;
    return `${list.format(names)} ${verb} ${counted(Math.abs(gain), 'message')}`;
  });
  return [...restarted, ...differences];
}

/** @type {(run: Run, change: number) => string} */
export function outcomeOf(run, change) {
  const before = actorsAt(run, change - 1);
  const now = actorsAt(run, run.moments.length);
  const changes = [
    ...Object.keys(now).flatMap((key) => placeOf(now[key], before[key])),
    ...messagesOf(now, before),
  ];
  const trees = Object.values(now).filter(({ isRoot }) => isRoot).length;
  const summary = changes.join(', ') || 'all links and histories are as before';
  return `In the end, ${summary}, and the network has ${counted(trees, 'tree')}.`;
}
