// SPDX-License-Identifier: MPL-2.0
//
// The side bar: the list of channels with the latest message first, or in its place the results of a search.

import { channels } from './channel.js';
import { $, arrows, button, element, emit, face, icon, nameElement, on, setText } from './dom.js';
import { rings } from './notifications.js';
import { t } from './strings.js';
import { finderOf, shortTime } from './text.js';

const PREVIEW_MAX = 100; // characters
const COUNT_MAX = 999;
const FOUND_MAX = 100;

const rows = new Map(); // Channel -> { link, shown: what it shows, as JSON }

export const byLatest = () => [...channels.values()].sort((a, b) => b.latestAt - a.latestAt);

const timeOf = (message) => (message?.at ? shortTime(message.at, Date.now()) : '');

/** The second line of a row. `sender` may be null. */
const previewElement = (kind, sender, ...text) => element('span', `preview ${kind}`, ...(sender ? [nameElement(sender), ': '] : []), element('bdi', '', ...text));

/** What previewElement() needs for a channel. */
function previewOf({ state, hasEnded, draft, log: { latest } }, isCurrent) {
  if (hasEnded || state.status === 'elsewhere') return ['waiting', '', state.text];
  if (draft.trim() !== '' && !isCurrent) return ['draft', t('draft'), draft.slice(0, PREVIEW_MAX)];
  if (latest === undefined) return ['', '', state.status === 'waiting' ? t('disconnected') : ''];
  return ['', latest.isOwn ? t('you') : latest.author, latest.summary.slice(0, PREVIEW_MAX)];
}

function showRow(channel, isCurrent) {
  if (!rows.has(channel)) rows.set(channel, { link: element('li', '', element('a', 'row')).firstChild });
  const row = rows.get(channel);
  const { title: name, log: { unread, latest } } = channel;
  const [preview, isRinging, time] = [previewOf(channel, isCurrent), rings(channel), timeOf(latest)];
  const shown = JSON.stringify([name, preview, isRinging, time, unread, isCurrent]);
  if (row.shown === shown) return;
  row.shown = shown;
  const title = element('span', 'title', nameElement(name), channel.private ? icon('lock', t('isPrivate')) : '', isRinging ? icon('bell', t('notifyMe')) : '');
  row.link.href = channel.hash;
  row.link.setAttribute('aria-current', isCurrent ? 'page' : 'false');
  row.link.replaceChildren(face('tile', name), title, element('span', 'when', time), previewElement(...preview));
  if (unread === 0) return;
  const count = element('span', isRinging ? 'count' : 'count silent', unread > COUNT_MAX ? `${COUNT_MAX}+` : unread);
  count.setAttribute('role', 'img');
  count.setAttribute('aria-label', t(unread === 1 ? 'oneNew' : 'manyNew', unread));
  row.link.append(count);
}

/** `current`: the channel that is seen beside the list, or null. */
export function showList(current) {
  const focused = document.activeElement;
  const ordered = byLatest();
  for (const [channel, { link }] of rows) {
    if (ordered.includes(channel)) continue;
    link.parentNode.remove();
    rows.delete(channel);
  }
  ordered.forEach((channel, at) => {
    showRow(channel, channel === current);
    const [item, there] = [rows.get(channel).link.parentNode, $('list').children[at] ?? null];
    if (item !== there) $('list').insertBefore(item, there);
  });
  if (focused !== document.activeElement) focused.focus(); // a row loses the focus when it moves
}

export const focusList = (channel) => (rows.get(channel)?.link ?? $('add')).focus();

// --- Search in the messages that the page has, on all channels ---

function rowOf({ channel, message, excerpt: [before, match, after] }) {
  const go = () => {
    emit('link', null, channel.hash);
    channel.log.goTo(message);
  };
  return element('li', '', button('row', go,
    element('span', 'title', nameElement(channel.title)),
    element('span', 'when', timeOf(message)),
    previewElement('', message.author, before, element('mark', '', match), after)));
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

arrows(document.querySelector('nav'), '#search, .row');
on('deleted', search);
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
