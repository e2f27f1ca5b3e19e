// SPDX-License-Identifier: MPL-2.0
//
// The bell of each channel, and the notifications that the open page shows.

import { save } from './channel.js';
import { toast } from './dom.js';
import { emit, on } from './events.js';
import { t } from './strings.js';
import { shortName } from './text.js';

const TEXT_MAX = 200; // characters of a message in a notification

export const rings = (channel) => channel.bell === true && globalThis.Notification?.permission === 'granted';

export const isAway = () => document.hidden || !document.hasFocus();

/** Shows a notification, which replaces the one of the same channel. Returns whether the browser can. */
function notify(channel, body) {
  try {
    const notice = new Notification(shortName(channel.name), { body, tag: channel.name, renotify: true, icon: 'icon.svg' });
    notice.addEventListener('click', () => {
      window.focus();
      emit('open', channel);
      notice.close();
    });
    return true;
  } catch {
    return false;
  }
}

/** Switches the bell on. Returns the key of the text for the user. */
async function switchOn(channel) {
  if (globalThis.Notification === undefined) return 'bellImpossible';
  if (await Notification.requestPermission() !== 'granted') return 'bellBlocked';
  channel.bell = notify(channel, t('bellOpen'));
  return channel.bell ? 'bellOpen' : 'bellImpossible';
}

export async function toggleBell(channel) {
  const wasOn = rings(channel);
  if (wasOn) channel.bell = false;
  toast(t(wasOn ? 'bellOff' : await switchOn(channel)));
  save();
  emit('change', channel);
}

on('message', (channel, { name, summary }) => {
  if (rings(channel) && isAway()) notify(channel, `${name === null ? '' : `${shortName(name)}: `}${summary.slice(0, TEXT_MAX)}`);
});
