// Moves through a recorded run. Everything that the servers and clients do comes from the simulator.

/**
 * @import {Flight, Run} from './trace.js'
 * @import {Edit, Script} from './editor.js'
 * @import {Controls} from './stage.js'
 */
import { byId, html } from './dom.js';
import { enableEditor, offerActions, offerActors, simulate } from './editor.js';
import { inspect, inspectFlight, listSteps } from './inspector.js';
import { outcomeOf } from './outcome.js';
import { Stage } from './stage.js';
import { actorsAt, arrivalAt, isMarked, secondsOf } from './trace.js';

const STEP_MS = 1000;
/** After the end of a run, this many microseconds pass before an edit, so that all disks are written. */
const REST = 3e6;

/** @type {{run: Run, scenes: {name: string, title: string}[]}} */
const data = JSON.parse(byId('data').textContent ?? '');
const slider = /** @type {HTMLInputElement} */ (byId('position'));
const details = /** @type {HTMLInputElement} */ (byId('details'));

let run = data.run;
/** @type {Script} */
let script = { scene: data.scenes[0]?.name, edits: [] };
/** @type {Stage} */
let stage;
/** The index of the current moment. */
let position = 0;
/** @type {number | undefined} Set while the run plays. */
let timer;
/** Requests wait for each other, because each builds on the result of the previous one. */
let pending = Promise.resolve(true);

/** The positions that the user can go to. */
const stops = () =>
  [...run.moments.keys()].filter((at) => details.checked || !run.moments[at].isDetail);
const nextStop = () => stops().find((stop) => stop > position);
/** @param {number} limit */
const stopUpTo = (limit) =>
  stops()
    .filter((stop) => stop <= limit)
    .pop() ?? 0;
/** @param {number} at */
const chapterOf = (at) => run.chapters.findIndex(({ last }) => at <= last);
/** @param {number} at */
const endOfChapter = (at) => stopUpTo(run.chapters[chapterOf(at)]?.last ?? Infinity);
const markedStops = () => stops().filter((stop) => isMarked(run, arrivalAt(run, stop)?.message));
const nextScene = () => data.scenes[data.scenes.findIndex(({ name }) => name === script.scene) + 1];

/** @type {Controls} */
const controls = {
  toggleLine: (from, to, isCut) =>
    applyEdit({ action: isCut ? 'heal' : 'cut', target: from.index, other: to.index, text: '' }),
  offerActions(server, card) {
    pause();
    offerActions(server, card, actorsAt(run, position), applyEdit);
  },
};

/** @param {Run} next */
function open(next) {
  run = next;
  /** @param {Flight} flight */
  const select = (flight) => {
    pause();
    inspectFlight(run, flight);
  };
  stage = new Stage(run, select, data.scenes.length ? controls : undefined);
  document.title = `${run.title} · Mles simulator`;
  byId('title').textContent = run.title;
  byId('guide').hidden = !run.chapters.length;
  byId('violation').hidden = !run.violation;
  byId('property').textContent = `Violated: ${run.violation?.property}.`;
  byId('evidence').textContent = run.violation?.evidence ?? '';
  byId('follow').hidden = !markedStops().length;
  byId('follow').textContent = `Go to the next arrival of m${run.violation?.message}`;
  for (const button of byId('scenes').children)
    button.ariaCurrent = `${button.textContent === run.title}`;
  byId('outcome').hidden = !script.edits.length || !!run.violation;
  if (!script.edits.length) return go(run.chapters.length || run.violation ? endOfChapter(0) : 0);
  const change = run.moments.map(({ isPlanned }) => isPlanned).lastIndexOf(true);
  byId('outcome').replaceChildren(html('b', {}, run.moments[change].title), outcomeOf(run, change));
  play(change);
}

/** @param {number} target */
function go(target) {
  const isAnimated = target === nextStop();
  position = stopUpTo(target);
  const [moment, arrival, all] = [run.moments[position], arrivalAt(run, position), stops()];
  stage.draw(position, { showsDetails: details.checked, isAnimated });
  listSteps(run, all, position, go);
  inspect(run, moment, arrival);
  offerActors(actorsAt(run, position));
  Object.assign(slider, {
    max: all.length - 1,
    value: all.indexOf(position),
    ariaValueText: moment.title,
  });
  byId('time').textContent = `${secondsOf(moment)} s`;
  byId('narration').replaceChildren(
    html('b', {}, moment.title),
    html('br', {}),
    arrival?.explanation ?? '',
  );
  const chapter = chapterOf(position);
  const caption = run.chapters[chapter]?.text ?? '';
  byId('chapter').textContent = `${chapter + 1} of ${run.chapters.length}`;
  // A screen reader would read the same text again.
  if (byId('caption').textContent !== caption) byId('caption').textContent = caption;
  pause();
}

function pause() {
  clearTimeout(timer);
  timer = undefined;
  byId('play').textContent = 'Play';
  byId('next').textContent = nextStop() ? 'Next' : nextScene() ? 'Next scene' : 'Start again';
}

/**
 * Plays up to the end of a chapter, or of the run.
 * @param {number} start
 */
function play(start) {
  go(start);
  if (position === endOfChapter(position)) return;
  timer = setTimeout(() => play(nextStop() ?? position), STEP_MS);
  byId('play').textContent = 'Pause';
  byId('next').textContent = 'Skip ahead';
}

/** @param {() => Script} compose */
function load(compose) {
  pause();
  pending = pending.then(async () => {
    const next = compose();
    const result = await simulate(next);
    if (!result) return false;
    script = next;
    open(result);
    return true;
  });
  return pending;
}

/** @param {string} scene */
const loadScene = (scene) => load(() => ({ scene, edits: [] }));

/** @param {Edit} edit It replaces everything after the current moment. */
function applyEdit(edit) {
  return load(() => {
    const { at } = run.moments[position];
    // The microsecond keeps the edits apart, so that the user can return to the time between them.
    return {
      ...script,
      edits: [
        ...script.edits.filter((old) => old.at <= at),
        { ...edit, at: at + (nextStop() ? 1 : REST) },
      ],
    };
  });
}

const stepBack = () => go(position - 1);
const stepForward = () => go(nextStop() ?? position);

byId('back').onclick = stepBack;
byId('step').onclick = stepForward;
byId('play').onclick = () => (timer ? pause() : play(nextStop() ?? 0));
byId('next').onclick = () => {
  const next = nextStop();
  // On a phone, the stage begins below the screen.
  if (matchMedia('(max-width: 34rem)').matches) byId('stage').scrollIntoView({ block: 'nearest' });
  if (timer) go(endOfChapter(position));
  else if (next) play(next);
  else if (nextScene()) loadScene(nextScene().name);
  else open(run);
};
byId('follow').onclick = () =>
  go(markedStops().find((stop) => stop > position) ?? markedStops()[0]);
slider.oninput = () => go(stops()[slider.valueAsNumber]);
details.onchange = () => go(position);
addEventListener('keydown', (event) => {
  const move = { ArrowLeft: stepBack, ArrowRight: stepForward }[event.key];
  const isInField = /** @type {Element} */ (event.target).matches('input:not(#details), select');
  if (!move || isInField || event.altKey || event.metaKey) return;
  event.preventDefault();
  move();
});
for (const { name, title } of data.scenes) {
  const button = html('button', {}, title);
  button.addEventListener('click', () => loadScene(name));
  byId('scenes').append(button);
}
byId('hint').hidden = !data.scenes.length;
if (data.scenes.length) enableEditor(applyEdit);
open(run);
