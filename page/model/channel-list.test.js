// SPDX-License-Identifier: MPL-2.0
import assert from 'node:assert/strict';
import test from 'node:test';

import { ChannelList, countText, previewOf, unreadText } from './channel-list.js';
import { FakeServer, Page, settle } from './testing.js';

async function channelWith(unread, fields = {}) {
  const server = new FakeServer();
  const page = await Page.open(server);
  server.publishNumbers(0, unread);
  await settle();
  return { model: page.model, page, draft: '', state: { status: 'joined' }, ...fields };
}

test('the list is ordered by the latest message, and counts unread messages', async () => {
  const old = await channelWith(2, { latestAt: 1, shownAt: 9 });
  const busy = await channelWith(1200, { latestAt: 2, shownAt: 3 });
  const list = new ChannelList(Object.entries({ old, busy }));
  assert.deepEqual([list.byLatest.indexOf(busy), list.lastShown === old], [0, true]);
  assert.equal(countText(list.unread()), '1001+');
  assert.equal(unreadText(list.unread(busy)), '2 new messages');
});

test('a row shows an error, or else a hidden draft, or else the last message', async () => {
  const channel = await channelWith(1, { draft: 'half' });
  const preview = (isShown) => Object.values(previewOf(channel, isShown)).join('|');
  assert.deepEqual([preview(true), preview(false)], ['|bob|0', 'draft|Draft|half']);
  channel.page.client.interrupt();
  await channel.page.say('\x1b[1mwaiting');
  assert.equal(preview(true), '|You|waiting');
  Object.assign(channel, { hasEnded: true, state: { text: 'Revoked' } });
  assert.equal(preview(false), 'waiting||Revoked');
});
