// SPDX-License-Identifier: MPL-2.0
//
// What the user can do with a message: reply, copy, correct, take back; and how the keyboard gets there.

import { writeReference, writeText } from './chat.js';
import { referTo } from './composer.js';
import { $, arrows, emit, on, toast } from './dom.js';
import { copy } from './header.js';
import { quoteParts } from './message.js';
import { t } from './strings.js';

const MARGIN = 8; // px between the menu and the edge of the window

const menu = $('menu');
let [channel, message] = [null, null];

const ACTIONS = {
  reply: () => referTo('reply', message),
  copy: () => copy(message.summary, t('copied')),
  correct: () => referTo('correction', message),
  'take-back': () => {
    channel.send(writeText(channel.client.name, writeReference({ kind: 'takeBack', id: message.firstId })));
    toast(t('takeBackLimit'));
  },
};

on('menu', (...chosen) => {
  [channel, message] = chosen;
  if (message.isTakenBack) return;
  const canRefer = message.id !== undefined && channel.client.rights !== 'read';
  $('reply').hidden = !canRefer;
  $('copy').hidden = message.text === null;
  $('correct').hidden = !canRefer || !message.isOwn || message.text === null;
  $('take-back').hidden = !canRefer || !message.isOwn;
  if (!canRefer && message.text === null) return;
  $('menu-quote').replaceChildren(...quoteParts(message.name, message.summary));
  menu.showModal();
  const { left, bottom } = message.element.querySelector('.do').getBoundingClientRect();
  const within = (place, room) => `${Math.max(MARGIN, Math.min(place, room - MARGIN))}px`;
  menu.style.setProperty('--left', within(left, innerWidth - menu.offsetWidth));
  menu.style.setProperty('--top', within(bottom, innerHeight - menu.offsetHeight));
});

for (const [id, run] of Object.entries(ACTIONS)) {
  $(id).addEventListener('click', () => {
    menu.close();
    run();
  });
}

/** Inside a message, arrows scroll its text or move its player. */
function lastVisible(messages, target) {
  if (target.id !== 'log') return undefined;
  const { bottom } = target.getBoundingClientRect();
  return messages.filter((message) => message.getBoundingClientRect().top < bottom).at(-1);
}

arrows(menu, 'button');
arrows($('scroll'), '.message', lastVisible);
$('scroll').addEventListener('keydown', (event) => {
  if (event.key === 'Escape') emit('write', null);
  if (event.key !== 'Enter' || !event.target.matches('.message')) return;
  event.preventDefault(); // it would press the first button of the menu
  event.target.querySelector('.do').click();
});
