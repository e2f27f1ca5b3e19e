// The forms and menus that change a run, and the request that makes the simulator run it.

/**
 * @import {Actor, Actors, Run} from './trace.js'
 * @typedef {{action: string, target: number, other: number, text: string}} Edit
 * @typedef {{scene: string, edits: (Edit & {at: number})[]}} Script
 */
import { byId, html } from './dom.js';

/** @param {(edit: Edit) => Promise<boolean>} apply Returns whether the edit was valid. */
export function enableEditor(apply) {
  byId('editor').hidden = false;
  byId('editor').addEventListener('submit', async (event) => {
    event.preventDefault();
    const form = /** @type {HTMLFormElement} */ (event.target);
    const [data, input] = [new FormData(form), form.querySelector('input')];
    const isValid = await apply({
      action: /** @type {HTMLButtonElement} */ (event.submitter).value,
      target: Number(data.get('target')),
      other: Number(data.get('other')),
      text: input?.value ?? '',
    });
    if (isValid && input) input.value = '';
  });
}

/**
 * Opens the menu of a server on its card.
 * @type {(server: Actor, card: Element, actors: Actors, apply: (edit: Edit) => void) => void}
 */
export function offerActions(server, card, actors, apply) {
  const menu = byId('actions');
  /** @type {(label: string, press: () => void) => Element} */
  const item = (label, press) => {
    const button = html('button', {}, label);
    button.addEventListener('click', () => {
      menu.hidePopover();
      press();
    });
    return button;
  };
  /** @type {(label: string, action: string, other?: number) => Element} */
  const edit = (label, action, other = 0) =>
    item(label, () => apply({ action, target: server.index, other, text: '' }));
  const strangers = Object.values(actors).filter(
    ({ name, home }) => !home && name !== server.name && !server.peers.includes(name),
  );
  menu.ariaLabel = `Actions of ${server.name}`;
  menu.replaceChildren(
    ...(server.isUp ? [edit('Crash', 'crash')] : []),
    edit('Restart', 'start'),
    edit('Restart with an empty disk', 'wipe'),
    ...strangers.map(({ name, index }) => edit(`Add ${name} as a peer`, 'add-peer', index)),
    item('Add a client…', () => {
      /** @type {HTMLSelectElement} */ (byId('home')).value = `${server.index}`;
      byId('name').focus();
    }),
  );
  menu.showPopover();
  const { left, top } = card.getBoundingClientRect();
  menu.style.left = `${Math.max(0, Math.min(left + 20, innerWidth - menu.offsetWidth))}px`;
  menu.style.top = `${Math.max(0, Math.min(top + 34, innerHeight - menu.offsetHeight))}px`;
  menu.querySelector('button')?.focus();
}

/** @param {Actors} actors */
export function offerActors(actors) {
  for (const select of byId('editor').querySelectorAll('select')) {
    const wantsClients = select.dataset.list === 'clients';
    const offered = Object.values(actors).filter(({ home }) => !!home === wantsClients);
    // New options would close an open list.
    if (select.textContent === offered.map(({ name }) => name).join('')) continue;
    const chosen = 'prefersLast' in select.dataset ? offered.length - 1 : Number(select.value);
    select.replaceChildren(
      ...offered.map(({ name, index }) => new Option(name, `${index}`, false, index === chosen)),
    );
  }
}

/**
 * Shows the error if there is no run.
 * @type {(script: Script) => Promise<Run | undefined>}
 */
export async function simulate(script) {
  const error = byId('error');
  error.textContent = '';
  try {
    const response = await fetch(location.pathname, {
      method: 'POST',
      body: JSON.stringify(script),
    });
    if (response.ok) return await response.json();
    error.textContent = await response.text();
  } catch {
    error.textContent = 'The simulator does not answer. Start it again, and open its new address.';
  }
  error.scrollIntoView({ block: 'nearest' });
}
