// SPDX-License-Identifier: MPL-2.0
//
// The list of channels, with the latest message first.

import { channels } from './channel.js';
import { $, element, face, icon, nameElement } from './dom.js';
import { rings } from './notifications.js';
import { t } from './strings.js';
import { shortTime } from './text.js';

const PREVIEW_MAX = 100; // characters
const COUNT_MAX = 999;

const rows = new Map(); // Channel -> { link, shown: what it shows, as JSON }

export const byLatest = () => [...channels.values()].sort((a, b) => b.latestAt - a.latestAt);

/** The second line of a row: [class, name or '', text]. */
function previewOf({ state, hasEnded, draft, log: { latest } }, isCurrent) {
  if (hasEnded || state.status === 'elsewhere') return ['waiting', '', state.text];
  if (draft.trim() !== '' && !isCurrent) return ['draft', t('draft'), draft.slice(0, PREVIEW_MAX)];
  if (latest === undefined) return ['', '', state.status === 'waiting' ? t('disconnected') : ''];
  return ['', latest.isOwn ? t('you') : latest.name ?? '', latest.summary.slice(0, PREVIEW_MAX)];
}

function showRow(channel, isCurrent) {
  if (!rows.has(channel)) rows.set(channel, { link: element('li', '', element('a', 'row')).firstChild });
  const row = rows.get(channel);
  const { title: name, log: { unread, latest } } = channel;
  const [[kind, sender, text], isRinging] = [previewOf(channel, isCurrent), rings(channel)];
  const time = latest?.at ? shortTime(latest.at, Date.now()) : '';
  const shown = JSON.stringify([kind, sender, text, isRinging, time, unread, isCurrent]);
  if (row.shown === shown) return;
  row.shown = shown;
  const preview = element('span', `preview ${kind}`, ...(sender === '' ? [] : [nameElement(sender), ': ']), element('bdi', '', text));
  const title = element('span', 'title', nameElement(name), channel.private ? icon('lock', t('isPrivate')) : '', isRinging ? icon('bell', t('notifyMe')) : '');
  row.link.href = channel.hash;
  row.link.setAttribute('aria-current', isCurrent ? 'page' : 'false');
  row.link.replaceChildren(face('tile', name), title, element('span', 'when', time), preview);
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
