// SPDX-License-Identifier: MPL-2.0
import assert from 'node:assert/strict';
import test from 'node:test';

import { Keys, newSecret } from '../private.js';
import { Search } from './search.js';
import { FakeCopy, FakeServer, Page, settle } from './testing.js';

const LONG = 'x'.repeat(20_000);
const SECRET = newSecret();

/** The message that starts with this id, as the page would show it. */
function messageOf(page, id) {
  const { timeline, messages } = page.model.conversation;
  return messages.resolveAlone(timeline.get(id));
}

async function search(page, words) {
  const found = new Search(words, [page], () => {});
  await found.run();
  return found.results.map(({ message }) => message.summary.slice(0, 10));
}

for (const isCurrent of [true, false]) {
  const kind = isCurrent ? 'current pages' : 'a server without current pages';

  test(`${kind}: the first unread message of a backlog has its later changes`, async () => {
    const server = new FakeServer({ isCurrent });
    server.publish('read');
    let first;
    const page = await (
      await Page.open(server, { copy: new FakeCopy() })
    ).reopen(() => {
      first = server.publish('at six');
      server.publishNumbers(0, 400);
      server.publish(`at seven (corrects ${first.id})`);
      server.publish(`👍 (reacts to ${first.id})`, { uid: 'carol' });
      server.publishNumbers(400, 2000);
    });

    await page.model.history.reachUnread();
    const { text, reactions } = messageOf(page, first.id);
    assert.equal(text, 'at seven');
    assert.deepEqual(reactions[0].names, ['carol']);
  });

  test(`${kind}: a long edit replaces its original, near and far`, async () => {
    for (const distance of [0, 500]) {
      const server = new FakeServer({ isCurrent });
      const first = server.publish('old words');
      server.publishNumbers(0, distance);
      const edit = server.publish(`new words ${LONG} (corrects ${first.id})`);
      server.publishNumbers(0, distance);
      const page = await Page.open(server);
      await page.jump(first.id);
      await settle();

      assert.equal(messageOf(page, first.id).source.id, edit.id);
      assert.deepEqual(await search(page, 'new'), ['new words ']);
      assert.deepEqual(await search(page, 'old'), []);
    }
  });

  test(`${kind}: a long update that has arrived meanwhile is shown and unread`, async () => {
    const server = new FakeServer({ isCurrent });
    const alert = server.publish('Full (tags sid~disk)');
    server.publishNumbers(0, 400);
    let page = await Page.open(server, { copy: new FakeCopy() });
    page = await page.reopen(() =>
      server.publish(`${LONG} (tags sid~disk) (corrects ${alert.id})`),
    );
    await settle();
    assert.deepEqual([page.texts.at(-1), page.unread], [`${LONG}*`, '1']);
  });
}

test('a private channel finds a long edit in a backlog', async () => {
  const server = new FakeServer();
  const keys = await Keys.of(SECRET);
  const sender = { session: '00000000000000b0', clock: Date.now(), name: 'bob' };
  const say = async (text) => {
    const sealed = await keys.seal({
      ...sender,
      number: server.messages.length,
      data: `bob: ${text}`,
    });
    server.publish(sealed);
    return (await keys.open(sealed)).id;
  };
  await say('read');
  let page = await Page.open(server, { copy: new FakeCopy(), secret: SECRET });
  await page.model.firstSettled;
  page.client.abort();
  const first = await say('at six');
  for (let number = 0; number < 1500; number += 1) {
    await say(number === 300 ? `at seven ${LONG} (corrects ${first})` : `${number}`);
  }
  page = await page.reopen();
  await page.model.firstSettled;

  await page.model.history.reachUnread();
  assert.equal(messageOf(page, first).text, `at seven ${LONG}`);
});

for (const isCurrent of [true, false]) {
  test(`a resolution shows the title and the time of a distant alert (${isCurrent})`, async () => {
    const server = new FakeServer({ isCurrent });
    const alert = server.publish('**Disk full** (tags sid~disk) (priority high)');
    server.publishNumbers(0, 1300);
    const page = await Page.open(server);
    server.publish(`Fine (tags sid~disk,sid~:resolved) (corrects ${alert.id})`);
    await settle();

    const { summary, versions } = page.model.conversation.latest;
    assert.equal(summary, 'Disk full – Fine');
    assert.equal(versions[0].ts, alert.ts);
  });
}

test('an update outlasts the deletion of its original', async () => {
  const server = new FakeServer();
  const alert = server.publish('Full (tags sid~disk)');
  server.publish(`Fuller (tags sid~disk) (corrects ${alert.id})`);
  const page = await Page.open(server);
  server.delete(alert);
  await settle();
  assert.deepEqual(page.texts, ['Fuller*']);
});

test('a retraction without its original has no row', async () => {
  const server = new FakeServer();
  const message = server.publish('secret');
  server.publish('answer');
  server.publish(`(takes back ${message.id})`);
  server.delete(message);
  assert.deepEqual((await Page.open(server)).texts, ['answer']);
});
