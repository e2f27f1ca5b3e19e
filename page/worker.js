// SPDX-License-Identifier: MPL-2.0
//
// The service worker: it shows what the server pushes, and opens the channel. It is no module, because Firefox could not load
// that; its texts come in its address.

self.importScripts('offline-worker.js');

const { scope } = self.registration;
const texts = new URLSearchParams(self.location.search);

const ALARMS_MAX = 10; // notifications of one channel's high and urgent messages
const ID = /^[0-9a-f]{12}\.\d+$/;

/** { channel, uid, title, text, count, id, priority, replaces, subscription }, of which all may be missing. */
function read(data) {
  try {
    return data.json() ?? {};
  } catch {
    return {};
  }
}

/** Without the characters that change the direction of the text around it. */
const tame = (name) => String(name).replace(/[\p{Cc}\u200e\u200f\u202a-\u202e\u2066-\u2069]/gu, '\ufffd');

/** The same sequences as in formatting.js, which a script cannot import. */
const TERMINAL_CODE = /\x1b(?:\[[0-?]*[ -/]*[@-~]|\][^\x07\x1b\n]*(?:\x07|\x1b\\)|[()][0-~]|[78=>])/g;

/** The end of a message that refers to another one (spec/chat.md). */
const REFERENCE = /(?:^| )\((replies to|corrects|takes back) [0-9a-f]{12}\.\d+\)$/;

/** What the sender has written, without the name before it, a quotation, and the id that it refers to (spec/chat.md). */
function wordsOf(uid, text) {
  const words = `${text} `.startsWith(`${uid}: `) ? text.slice(uid.length + 2) : text;
  return words.replace(/^> .*\n/, '').replace(REFERENCE, '').replace(TERMINAL_CODE, '');
}

/** Whether the page has joined a channel without a secret (push.js). Of any other push, the worker believes nothing (D4.6). */
const isPlain = (channel) => self.caches.match(`${scope}?${new URLSearchParams({ channel })}`).catch(() => undefined);

/** Safari ignores the tag, so the worker closes the previous notification itself. */
async function replace(title, options) {
  try {
    for (const old of await self.registration.getNotifications({ tag: options.tag })) old.close();
  } catch { /* the new notification matters more */ }
  return self.registration.showNotification(title, { renotify: !options.silent, ...options, icon: 'icon-192.png' });
}

/**
 * An alarm has its message's id and its channel as the tag, so that no other message replaces it (N2.7). An open page uses the same
 * tag (alarms.js), and may have made the sound already. The tag of an update also contains the id that it `replaces`.
 */
async function showAlarm(heading, options, isReplaced, isUntitledEnd) {
  let shown = [];
  try {
    shown = (await self.registration.getNotifications()).filter(({ tag, data }) => data === options.data && tag !== data && ID.test(tag.split('\n')[0]));
  } catch { /* the new notification matters more */ }
  const others = shown.filter(({ tag }) => tag !== options.tag).sort((a, b) => (a.timestamp ?? 0) - (b.timestamp ?? 0));
  // An urgent alarm is the last to make room.
  const surplus = others.filter((old) => !isReplaced(old)).sort((a, b) => !!a.requireInteraction - !!b.requireInteraction).slice(0, 1 - ALARMS_MAX);
  const title = isUntitledEnd && others.find(isReplaced)?.title || heading;
  for (const old of [...others.filter(isReplaced), ...surplus]) old.close();
  return replace(title, { ...options, renotify: false, silent: options.silent || others.length < shown.length });
}

/** Reports the state of a subscription (N3.5). The notification has a tag of its own, so that it hides no message. */
async function warn(channel, state) {
  const title = await isPlain(channel) ? tame(channel) : 'Mles';
  return replace(title, { body: texts.get(state) ?? texts.get('text'), tag: `subscription\n${channel}`, data: channel });
}

/** Every push shows a notification: Safari withdraws the permission otherwise. */
async function show({ channel = '', subscription, ...told }) {
  if (subscription === 'expiring' || subscription === 'ended') return warn(channel, subscription);
  const { name = '', uid, title, text, count, id, priority, replaces } = await isPlain(channel) ? { ...told, name: channel } : {};
  const [written, verb] = typeof text === 'string' ? [wordsOf(uid, text), REFERENCE.exec(text)?.[1]] : [];
  const isRetraction = verb === 'takes back' && written === '';
  // The server names a cleared or deleted alert by its sequence ID, which means nothing to people.
  const ending = replaces && !title && /^(Cleared|Deleted): [\w-]+$/.exec(written)?.[1];
  const words = ending || written || (isRetraction && texts.get('deleted')) || (title ? '' : texts.get('text'));
  const heading = `${tame(name) || 'Mles'}${count > 1 ? ` (${count})` : ''}${title ? `: ${tame(title)}` : ''}`;
  const body = [uid !== undefined && tame(uid), words].filter(Boolean).join(': ');
  if ((['high', 'urgent'].includes(priority) || ID.test(replaces)) && ID.test(id)) {
    // Anybody can name any id, so only an alarm of the same sender is replaced.
    const isReplaced = (old) => old.tag.split('\n').includes(replaces) && old.body.split(': ')[0] === tame(uid);
    const [tag, silent] = [[id, channel, replaces].filter(Boolean).join('\n'), ['min', 'low'].includes(priority)];
    return showAlarm(heading, { body, tag, silent, data: channel, requireInteraction: priority === 'urgent' }, isReplaced, Boolean(ending));
  }
  return replace(heading, {
    body,
    silent: (isRetraction || verb === 'corrects') && !(count > 1), // of several messages, the others may be new
    tag: channel || 'Mles',
    data: channel,
  });
}

/** The page is at `/`, too, unless a web site is there. */
const isPage = ({ url }) => url.replace(/[?#].*/, '') === scope
  || (url.replace(/[?#].*/, 'mles/') === scope && /#(channel|secret)=/.test(url));

const pages = async () => (await self.clients.matchAll({ type: 'window', includeUncontrolled: true })).filter(isPage);

/** The browser has dropped or replaced the subscription. Only a page has the names and keys to subscribe again. */
async function resubscribe() {
  const all = await pages();
  for (const page of all) page.postMessage({ recheck: true });
  if (!all.some((page) => page.visibilityState === 'visible')) await warn('', 'ended').catch(() => {}); // the permission may be gone
}

async function open(channel) {
  const hash = await isPlain(channel) ? `#channel=${encodeURIComponent(channel)}` : /^[\w-]{22}$/.test(channel) ? `#secret=&id=${channel}` : '';
  const [page] = await pages();
  if (page === undefined) return self.clients.openWindow(scope + hash);
  page.postMessage({ hash });
  return page.focus();
}

self.addEventListener('push', (event) => event.waitUntil(show(read(event.data))));
self.addEventListener('pushsubscriptionchange', (event) => event.waitUntil(resubscribe()));
self.addEventListener('notificationclick', (event) => {
  event.notification.close();
  event.waitUntil(open(event.notification.data));
});
