// SPDX-License-Identifier: MPL-2.0
//
// Search in the messages that the page has, on all channels. What is found stands in place of the list of channels.

import { channels } from './channel.js';
import { $, button, element, nameElement, setText } from './dom.js';
import { emit } from './events.js';
import { t } from './strings.js';
import { finderOf, shortTime } from './text.js';

const FOUND_MAX = 100;

function rowOf({ channel, message, excerpt: [before, match, after] }) {
  const go = () => {
    emit('link', null, channel.hash);
    channel.log.goTo(message);
  };
  const sender = message.name === null ? [] : [nameElement(message.name), ': '];
  return element('li', '', button('row', go,
    element('span', 'title', nameElement(channel.title)),
    element('span', 'when', message.at === null ? '' : shortTime(message.at, Date.now())),
    element('span', 'preview', ...sender, element('bdi', '', before, element('mark', '', match), after))));
}

function search() {
  const find = finderOf($('search').value);
  const found = find === null ? [] : [...channels.values()].flatMap((channel) => channel.log.messages
    .filter((message) => !message.isTakenBack)
    .map((message) => ({ channel, message, excerpt: find(message.summary, message.name ?? '') }))
    .filter(({ excerpt }) => excerpt !== null)
    .reverse());
  found.sort((a, b) => b.message.at - a.message.at);
  $('list').hidden = find !== null;
  $('found').replaceChildren(...found.slice(0, FOUND_MAX).map(rowOf));
  setText($('found-count'), find === null ? '' : t(found.length > FOUND_MAX ? 'foundMany' : 'found', found.length, FOUND_MAX));
}

$('search').addEventListener('input', search);
$('search').addEventListener('keydown', (event) => {
  if (event.key === 'Enter' && !event.isComposing) {
    event.preventDefault(); // it would open the menu of the message
    $('found').querySelector('.row')?.click();
  } else if (event.key === 'Escape') {
    $('search').value = '';
    search();
    emit('write', null);
  }
});
