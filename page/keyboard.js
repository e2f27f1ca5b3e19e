// SPDX-License-Identifier: MPL-2.0
//
// The arrow keys in the list, among messages and in a menu. The field for a message has its keys in composer.js.

import { $ } from './dom.js';
import { emit } from './events.js';

/** Moves the focus among the items of a container. From elsewhere in it, the focus goes to what `first` picks. */
function arrows(container, selector, first = (items) => items[0]) {
  container.addEventListener('keydown', (event) => {
    const step = { ArrowUp: -1, ArrowDown: 1 }[event.key];
    if (step === undefined || event.altKey || event.ctrlKey || event.metaKey || event.shiftKey) return;
    const items = [...container.querySelectorAll(selector)].filter((item) => item.offsetParent !== null);
    const at = items.indexOf(event.target);
    const next = at === -1 ? first(items, event.target) : items[at + step];
    if (next === undefined) return;
    event.preventDefault();
    next.focus();
  });
}

/** Inside a message, arrows scroll its text or move its player. */
function lastVisible(messages, target) {
  if (target.id !== 'log') return undefined;
  const { bottom } = target.getBoundingClientRect();
  return messages.filter((message) => message.getBoundingClientRect().top < bottom).at(-1);
}

arrows(document.querySelector('nav'), '#search, .row');
arrows($('menu'), 'button');
arrows($('scroll'), '.message', lastVisible);
$('scroll').addEventListener('keydown', (event) => {
  if (event.key === 'Escape') emit('write', null);
  if (event.key !== 'Enter' || !event.target.matches('.message')) return;
  event.preventDefault(); // it would press the first button of the menu
  event.target.querySelector('.do').click();
});
