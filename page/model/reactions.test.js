// SPDX-License-Identifier: MPL-2.0
import assert from 'node:assert/strict';
import test from 'node:test';

import { latestOf } from './channel-list.js';
import { Search } from './search.js';
import { FakeCopy, FakeServer, Page, settle } from './testing.js';

const reacting = (text, { id }) => `${text} (reacts to ${id})`.trim();

/** The reactions to a message. `!` marks the user's own, and `?` one that is not confirmed. */
function reactionsOf(page, { id }) {
  const { message } = page.model.viewport.rows().find((row) => row.message?.id === id);
  return message.reactions.map(
    ({ text, names, isOwn, isWaiting }) => `${text} ${names}${isWaiting ? '?' : isOwn ? '!' : ''}`,
  );
}

test("a reaction replaces the person's earlier one, and is neither a row nor news", async () => {
  const server = new FakeServer();
  const cake = server.publish('cake');
  const page = await Page.open(server);
  page.model.conversation.messages.ownerOf = (uid) => uid.replace(/^(alice|bob)-2$/, '$1');
  const react = async (uid, text) => {
    server.publish(`${uid}: ${reacting(text, cake)}`, { uid });
    await settle();
    return reactionsOf(page, cake);
  };
  assert.deepEqual(await react('bob', '👍'), ['👍 bob']);
  assert.deepEqual(await react('carol', '👍'), ['👍 bob,carol']);
  assert.deepEqual(await react('bob-2', '😂'), ['👍 carol', '😂 bob']);
  assert.deepEqual(await react('carol-2', ''), ['👍 carol', '😂 bob']);
  assert.deepEqual(await react('carol', ''), ['😂 bob']);
  assert.deepEqual(await react('alice-2', '😂'), ['😂 bob,alice!']);
  server.publish(reacting('👍', { id: '000000000000.1' }));
  await settle();
  assert.deepEqual([page.texts, page.unread, page.news], [['cake'], '0', []]);
  assert.equal(latestOf(page.model).summary, 'cake');
});

test('reactions outlast an edit, and go with a deleted or retracted message', async () => {
  const server = new FakeServer();
  const messages = ['edited', 'deleted', 'retracted'].map((text) => server.publish(text));
  for (const message of messages) server.publish(reacting('👍', message), { uid: 'carol' });
  const rude = server.publish(reacting('rude', messages[0]), { uid: 'dave' });
  const page = await Page.open(server, { copy: new FakeCopy() });
  server.publish(`new (corrects ${messages[0].id})`);
  server.publish(`(takes back ${messages[2].id})`);
  for (const message of [messages[1], rude]) server.delete(message);
  await settle();
  for (const shown of [page, await page.reopen(() => (server.isDown = true))]) {
    assert.deepEqual(shown.texts, ['new*', 'Deleted', 'Retracted']);
    assert.deepEqual(
      messages.map((it) => reactionsOf(shown, it)),
      [['👍 carol'], [], []],
    );
  }
});

test('a reaction without a connection is shown at once, and sent once by the next page', async () => {
  const server = new FakeServer();
  const cake = server.publish('cake');
  let page = await Page.open(server, { copy: new FakeCopy() });
  page = await page.reopen(() => (server.isDown = true));
  await page.say(reacting('👍', cake));
  assert.deepEqual([page.texts, reactionsOf(page, cake)], [['cake'], ['👍 alice?']]);
  assert.equal(latestOf(page.model).summary, 'cake');
  page = await page.reopen(() => (server.isDown = false));
  assert.deepEqual(reactionsOf(page, cake), ['👍 alice!']);
  assert.deepEqual(server.texts, ['cake', `alice: ${reacting('👍', cake)}`]);
});

test('a reaction that may not have arrived gets a row, so that the user can decide', async () => {
  const server = new FakeServer({ limit: 3 });
  const cake = server.publish('cake');
  let page = await Page.open(server, { copy: new FakeCopy() });
  server.mode = 'lose';
  await page.say(reacting('👍', cake));
  page = await page.reopen(() => server.publishNumbers(0, 5));
  assert.deepEqual([page.texts.at(-1), reactionsOf(page, cake)], ['👍', []]);
});

test('paging and searching find the reactions in the part that is not loaded', async () => {
  const server = new FakeServer();
  const cake = server.publish('cake');
  server.publishNumbers(0, 300);
  server.publish(reacting('cake!', cake), { uid: 'carol' });
  server.publish(reacting('👍', cake));
  server.publishNumbers(300, 600);
  server.publish(reacting('😂', cake));
  const [paging, searching] = [await Page.open(server), await Page.open(server)];
  await paging.scrollAll('older');
  const search = new Search('cake', [searching], () => {});
  await search.run();
  const found = search.results.map(({ message }) => message.entry);
  assert.deepEqual(
    found.map(({ id }) => id),
    [cake.id],
  );
  await searching.jump(cake.id, found[0]);
  for (const page of [paging, searching]) {
    assert.deepEqual(reactionsOf(page, cake), ['cake! carol', '😂 bob']);
  }
});
