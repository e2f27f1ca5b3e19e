// The forms that change a run, and the request that makes the simulator run it.

/**
 * @import {Actors, Run} from './trace.js'
 * @typedef {{action: string, target: number, other: number, text: string}} Edit
 * @typedef {{scene: string, edits: (Edit & {at: number})[]}} Script
 */
import { byId } from './dom.js';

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
