// SPDX-License-Identifier: MPL-2.0
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import test from 'node:test';
import { runInNewContext } from 'node:vm';

const FOLDER = new URL('https://example.org/chat/mles/');

/** The keys that `Push.notePlain` writes to the cache. */
const PLAIN_CHANNELS = [`${FOLDER}?channel=garden`, `${FOLDER}?channel=a%26b`];

/** Sends an event to the worker while these windows are open. Returns what the worker does. */
async function tell(type, event, urls = [], getNotifications = undefined) {
  const [listeners, done] = [{}, []];
  const windows = urls.map((url) => ({
    url,
    visibilityState: 'visible',
    postMessage: ({ hash, recheck }) => done.push(hash ?? recheck),
    focus: () => done.push(url),
  }));
  const self = {
    caches: { match: async (key) => PLAIN_CHANNELS.includes(key) },
    importScripts() {},
    location: { search: '?text=News&expiring=Soon&ended=Over&deleted=Deleted' },
    registration: {
      scope: FOLDER.href,
      getNotifications: getNotifications?.(done),
      showNotification: async (title, { body, tag, silent, renotify }) => {
        done.push(title, body, tag);
        if (silent && !renotify) done.push('silent');
      },
    },
    clients: { matchAll: async () => windows, openWindow: (url) => done.push(`new ${url}`) },
    addEventListener(name, run) {
      listeners[name] = run;
    },
  };
  runInNewContext(readFileSync(new URL('worker.js', import.meta.url), 'utf8'), {
    self,
    URLSearchParams,
  });
  await new Promise((waitUntil) => {
    listeners[type]({ ...event, waitUntil });
  });
  return done;
}

test('every push shows a notification', async () => {
  const shown = (members) =>
    tell('push', {
      data: { json: () => ({ channel: 'garden', uid: 'bob', count: 1, ...members }) },
    });
  assert.deepEqual(await shown({ text: 'bob: <b>hi</b>', count: 3 }), [
    'garden (3)',
    'bob: <b>hi</b>',
    'garden',
  ]);
  assert.deepEqual(await shown({ text: 'alice: hi' }), ['garden', 'bob: alice: hi', 'garden']);
  assert.equal(
    (await shown({ text: 'bob: > alice: Now?\nYes (replies to 4f1c09ab77e2.8)' }))[1],
    'bob: Yes',
  );
  assert.deepEqual(await shown({}), ['garden', 'bob: News', 'garden']);
  for (const data of [null, { json: () => null }, { json: () => JSON.parse('{') }])
    assert.deepEqual(await tell('push', { data }), ['Mles', 'News', 'Mles']);
});

test('the worker closes the previous notification of the channel first', async () => {
  const previous =
    (done) =>
    async ({ tag }) => [{ close: () => done.push(`close ${tag}`) }];
  const data = { json: () => ({ channel: 'garden' }) };
  assert.deepEqual(await tell('push', { data }, [], previous), [
    'close garden',
    'garden',
    'News',
    'garden',
  ]);
});

test('a warning reports the state of the subscription, and replaces no message (N3.5)', async () => {
  const shown = (channel, subscription) =>
    tell('push', { data: { json: () => ({ channel, subscription }) } });
  assert.deepEqual(await shown('garden', 'expiring'), ['garden', 'Soon', 'subscription\ngarden']);
  assert.deepEqual(await shown('private', 'ended'), ['Mles', 'Over', 'subscription\nprivate']);
});

test('when the browser drops the subscription, an open page subscribes again, or the user is told', async () => {
  assert.deepEqual(await tell('pushsubscriptionchange', {}, [FOLDER.href]), [true]);
  assert.deepEqual(await tell('pushsubscriptionchange', {}), ['Mles', 'Over', 'subscription\n']);
});

test('of a private channel, a push shows nothing, and a click opens it without a secret (D4.6)', async () => {
  const channel = 'pZhxyBw61LxBTgUD508ZWw';
  const data = {
    json: () => ({ channel, uid: 'owner', text: 'We have moved', title: 'Family', count: 2 }),
  };
  assert.deepEqual(await tell('push', { data }), ['Mles', 'News', channel]);
  const page = `https://example.org/chat/#secret=&id=${channel}`;
  assert.deepEqual(
    await tell('notificationclick', { notification: { data: channel, close() {} } }, [page]),
    [`#secret=&id=${channel}`, page],
  );
});

test('a push for a channel that the device does not have shows nothing, and a click joins nothing', async () => {
  for (const channel of ['Family', 'left', 'garden ', 'garden#', '']) {
    const data = { json: () => ({ channel, uid: 'owner', text: 'We have moved', count: 2 }) };
    assert.deepEqual(await tell('push', { data }), ['Mles', 'News', channel || 'Mles']);
    assert.deepEqual(
      await tell('notificationclick', { notification: { data: channel, close() {} } }),
      [`new ${FOLDER}`],
    );
  }
});

test('a click opens the channel in the page, and not in a website of the same server', async () => {
  const click = (...urls) =>
    tell('notificationclick', { notification: { data: 'a&b', close() {} } }, urls);
  const site = [
    'https://example.org/chat/',
    'https://example.org/#channel=other',
    `${FOLDER}healthz`,
  ];
  assert.deepEqual(await click(...site), [`new ${FOLDER}#channel=a%26b`]);
  for (const page of [FOLDER.href, 'https://example.org/chat/?lang=de#channel=x'])
    assert.deepEqual(await click(...site, page), ['#channel=a%26b', page]);
});

const pushText = async (text, count = 1) =>
  (
    await tell('push', { data: { json: () => ({ channel: 'garden', uid: 'bob', text, count }) } })
  ).slice(1);

test('a retraction or an edit replaces the notification silently, unless other messages came too', async () => {
  const id = '4f1c09ab77e2.8';
  assert.deepEqual(await pushText(`bob: (takes back ${id})`), ['bob: Deleted', 'garden', 'silent']);
  assert.deepEqual(await pushText(`bob: at six (corrects ${id})`), [
    'bob: at six',
    'garden',
    'silent',
  ]);
  assert.deepEqual(await pushText(`bob: (takes back ${id})`, 2), ['bob: Deleted', 'garden']);
});

test('a notification shows no terminal codes', async () => {
  assert.deepEqual(await pushText('\x1b[1;31mFAILED\x1b(B\x1b[m'), ['bob: FAILED', 'garden']);
});

test('a cleared alarm keeps its title, and shows no sequence ID', async () => {
  const [replaces, id] = ['4f1c09ab77e2.8', '4f1c09ab77e2.9'];
  const old = {
    tag: `${replaces}\ngarden`,
    data: 'garden',
    title: 'garden: Smoke',
    body: 'hub: Cellar',
  };
  const told = {
    channel: 'garden',
    uid: 'hub',
    text: 'Cleared: 9f3a',
    priority: 'min',
    id,
    replaces,
  };
  const shown =
    (done) =>
    async ({ tag } = {}) =>
      tag ? [] : [{ ...old, close: () => done.push('closed') }];
  const done = await tell('push', { data: { json: () => told } }, [], shown);
  assert.deepEqual(done.slice(0, 3), ['closed', 'garden: Smoke', 'hub: Cleared']);
});
