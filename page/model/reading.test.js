// SPDX-License-Identifier: MPL-2.0
import assert from 'node:assert/strict';
import test from 'node:test';

import { covers, storedMark } from './reading.js';
import { FakeCopy, FakeServer, Page, numbers, settle } from './testing.js';

for (const hasCopy of [false, true]) {
  const open = (server) => Page.open(server, { copy: hasCopy ? new FakeCopy() : null });
  const suffix = hasCopy ? 'with a copy' : 'without a copy';

  test(`the count and the line are right after any absence, ${suffix}`, async () => {
    for (const missed of [1, 49, 50, 51, 300, 999, 1000, 5000]) {
      const server = new FakeServer();
      server.publishNumbers(0, 3);
      let page = await open(server);
      assert.equal(page.unread, '0');
      page = await page.reopen(() => server.publishNumbers(3, 3 + missed));
      assert.equal(page.unread, missed > 999 ? '999+' : `${missed}`);
      await page.model.history.reachUnread();
      page.model.viewport.anchor = page.model.conversation.reading.unread.first.id;
      const { rows } = page;
      assert.equal(rows[rows.indexOf('<line>') + 1], '3', `${missed} missed`);
    }
  });

  test(`the first unread message is followed by a screen of others, ${suffix}`, async () => {
    const server = new FakeServer();
    server.publishNumbers(0, 3);
    const page = await (
      await open(server)
    ).reopen(() => {
      server.publish('3');
      server.publish('4', { step: 86_400e6 });
      server.publishNumbers(5, 2000);
    });
    await page.model.history.reachUnread();
    page.model.viewport.anchor = page.model.conversation.reading.unread.first.id;
    const { rows } = page;
    const texts = rows.slice(rows.indexOf('<line>')).filter((row) => !row.startsWith('<'));
    assert.deepEqual(texts.slice(0, 50), numbers(3, 53));
  });

  test(`messages that the server has dropped are a gap above the line, ${suffix}`, async () => {
    for (const limit of [5, 200]) {
      const server = new FakeServer({ limit });
      server.publish('read');
      const page = await (await open(server)).reopen(() => server.publishNumbers(0, 300));
      assert.equal(page.unread, `${limit}`);
      page.model.viewport.anchor = server.messages[0].id;
      const expected = [
        '<start>',
        ...(hasCopy ? ['read'] : []),
        '<gap>',
        '<line>',
        `${300 - limit}`,
      ];
      assert.deepEqual(page.rows.slice(0, expected.length), expected);
    }
  });
}

test('a new member has missed nothing', async () => {
  const server = new FakeServer({ limit: 5 });
  server.publishNumbers(0, 9);
  assert.deepEqual((await Page.open(server)).rows, ['<start>', ...numbers(4, 9)]);
});

test('own, edited, retracted and deleted messages do not count', async () => {
  const server = new FakeServer();
  const page = await Page.open(server);
  const [edited, retracted, deleted] = ['a', 'b', 'c'].map((text) => server.publish(text));
  server.publish('from my other window', { uid: 'alice' });
  server.publish(`A (corrects ${edited.id})`);
  server.publish(`(takes back ${retracted.id})`);
  server.delete(deleted);
  await settle();
  assert.equal(page.unread, '1');
  assert.deepEqual(page.news, ['a', 'b', 'c']);
});

test('a message is unread even if the clock of the server has gone back', async () => {
  const server = new FakeServer();
  server.publish('earlier');
  server.publish('tomorrow', { step: 86_400e6 });
  const page = await (
    await Page.open(server, { copy: new FakeCopy() })
  ).reopen(() => {
    server.publish('today', { step: -86_000e6 });
  });
  assert.deepEqual(page.rows, ['<start>', 'earlier', 'tomorrow', '<line>', 'today']);
});

test('each day has one heading, and a late message stays at the end with its date', async () => {
  const server = new FakeServer();
  const steps = { a: 0, b: 1, c: 0, d: 1, late: -1, e: 1 };
  for (const [text, days] of Object.entries(steps))
    server.publish(text, { step: days * 86_400e6 + 1 });
  const rows = (await Page.open(server)).model.viewport.rows();
  const shown = rows.map(
    ({ type, message, isDated }) => (message?.summary ?? `<${type}>`) + (isDated ? '!' : ''),
  );
  assert.equal(shown.join(' '), '<start> <day> a <day> b c <day> d late! e');
});

test('the read position of release 0.1.0 is converted, and cannot be in the future', () => {
  const isRead = (record, ts) => covers(storedMark(record, 9000), { server: 'a', order: ts });
  assert.ok(isRead({ readUntil: 5000 }, 5_000_999) && !isRead({ readUntil: 5000 }, 5_001_000));
  assert.ok(!isRead({ readUntil: 86_400_000 }, 9_001_000));
  assert.equal(storedMark({ readUntil: null, readMark: 'damaged' }, 9000), null);
});
