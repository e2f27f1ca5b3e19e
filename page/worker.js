// SPDX-License-Identifier: MPL-2.0
//
// The service worker: it shows what the server pushes, and opens the channel. It has no `fetch` handler, so it never serves an
// old page. It is no module, because Firefox could not load that; its one text comes in its address.

const { scope } = self.registration;

/** { channel, uid, text, count }, of which all may be missing. */
function read(data) {
  try {
    return data.json() ?? {};
  } catch {
    return {};
  }
}

/** Without the characters that change the direction of the text around it. */
const tame = (name) => String(name).replace(/[\p{Cc}\u200e\u200f\u202a-\u202e\u2066-\u2069]/gu, '\ufffd');

/** What the sender has written, without the name before it, a quotation, and the id that it refers to (spec/chat.md). */
function wordsOf(uid, text) {
  const words = text.startsWith(`${uid}: `) ? text.slice(uid.length + 2) : text;
  return words.replace(/^> .*\n/, '').replace(/ ?\((replies to|corrects|takes back) [0-9a-f]{12}\.\d+\)$/, '');
}

/** Whether the page has joined a channel without a secret (push.js). Of any other push, the worker believes nothing (D4.6). */
const isPlain = (channel) => self.caches.match(`${scope}?${new URLSearchParams({ channel })}`).catch(() => undefined);

/** Every push shows a notification: Safari withdraws the permission otherwise. */
async function show({ channel = '', ...told }) {
  const { title = '', uid, text, count } = await isPlain(channel) ? { ...told, title: channel } : {};
  const words = (typeof text === 'string' && wordsOf(uid, text)) || new URLSearchParams(self.location.search).get('text');
  return self.registration.showNotification(`${tame(title) || 'Mles'}${count > 1 ? ` (${count})` : ''}`, {
    body: uid === undefined ? words : `${tame(uid)}: ${words}`,
    tag: channel || 'Mles',
    renotify: true,
    icon: 'icon-192.png',
    data: channel,
  });
}

/** The page is at `/`, too, unless a web site is there. */
const isPage = ({ url }) => url.replace(/[?#].*/, '') === scope
  || (url.replace(/[?#].*/, 'mles/') === scope && /#(channel|secret)=/.test(url));

async function open(channel) {
  const hash = await isPlain(channel) ? `#channel=${encodeURIComponent(channel)}` : /^[\w-]{22}$/.test(channel) ? `#secret=&id=${channel}` : '';
  const page = (await self.clients.matchAll({ type: 'window', includeUncontrolled: true })).find(isPage);
  if (page === undefined) return self.clients.openWindow(scope + hash);
  page.postMessage({ hash });
  return page.focus();
}

self.addEventListener('install', () => self.skipWaiting());
self.addEventListener('push', (event) => event.waitUntil(show(read(event.data))));
self.addEventListener('notificationclick', (event) => {
  event.notification.close();
  event.waitUntil(open(event.notification.data));
});
