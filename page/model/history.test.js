// SPDX-License-Identifier: MPL-2.0
import assert from 'node:assert/strict';
import test from 'node:test';

import { FakeCopy, FakeServer, Page, numbers, randomOf, settle } from './testing.js';

function serverWith(count, options) {
  const server = new FakeServer(options);
  server.publishNumbers(0, count);
  return server;
}

test('a channel opens with its newest messages, and without a request', async () => {
  const server = serverWith(5000);
  const page = await Page.open(server);
  assert.deepEqual(page.rows, ['<more>', ...numbers(4950, 5000)]);
  assert.deepEqual(server.requests, []);
});

test('scrolling shows each message in order, and memory does not grow', async () => {
  const page = await Page.open(serverWith(5000));
  assert.deepEqual(await page.scrollAll('older'), numbers(0, 5000));
  assert.equal(page.rows[0], '<start>');
  assert.ok(page.model.conversation.timeline.entries.length < 800);
  assert.deepEqual(await page.scrollAll('newer'), numbers(0, 5000));
  assert.ok(page.model.conversation.timeline.entries.length < 800);
});

test('a later page reads the copy, and receives only what is new', async () => {
  const server = serverWith(1000);
  let page = await Page.open(server, { copy: new FakeCopy() });
  await page.scrollAll('older');
  server.requests = [];
  page = await page.reopen(() => server.publishNumbers(1000, 1003));
  assert.deepEqual(page.news, numbers(1000, 1003));
  assert.deepEqual(await page.scrollAll('older'), numbers(0, 1003));
  assert.deepEqual(await page.scrollAll('newer'), numbers(0, 1003));
  assert.deepEqual(server.requests, []);
});

test('scrolling forwards finds the next page across bursts and long pauses', async () => {
  const server = new FakeServer();
  const random = randomOf(1);
  for (let number = 0; number < 3000; number += 1) {
    const step = random(200) === 0 ? 30 * 86_400e6 : number % 1000 < 500 ? 1 : 60e6;
    server.publish(`${number}`, { step });
  }
  const page = await Page.open(server);
  await page.jump(server.messages[0].id);
  assert.deepEqual(await page.scrollAll('newer'), numbers(0, 3000));
  assert.ok(server.requests.length < 700, `${server.requests.length} requests`);
});

test('a jump finds its message even if the page is drawn while the neighbours load', async () => {
  const server = serverWith(500);
  const page = await Page.open(server, { copy: new FakeCopy() });
  const { viewport, conversation } = page.model;
  await page.scrollAll('older');
  await page.scrollAll('newer');
  viewport.anchor = null;
  viewport.rows();
  // Fills the memory until the next entry causes an eviction.
  const receive = async () => {
    const before = conversation.timeline.entries.length;
    await page.say('more');
    viewport.rows();
    return before - conversation.timeline.entries.length;
  };
  let room = 0;
  while (room <= 0) room = await receive();
  for (; room > 0; room -= 1) await receive();
  const { older } = page.copy;
  page.copy.older = (...request) => {
    viewport.rows();
    return older.apply(page.copy, request);
  };
  assert.equal((await page.jump(server.messages[50].id))?.data, '50');
});

test('offline, the copy is readable across a hole, which is closed after the next join', async () => {
  const server = serverWith(10);
  let page = await Page.open(server, { copy: new FakeCopy() });
  page = await page.reopen(() => server.publishNumbers(10, 1400));
  page.readAll();
  page = await page.reopen(() => (server.isDown = true));
  await page.scrollAll('older');
  const rows = page.rows;
  assert.deepEqual(rows.slice(0, 12), ['<start>', ...numbers(0, 10), '<gap>']);
  server.isDown = false;
  await page.connect();
  page.model.viewport.anchor = server.messages[0].id;
  assert.deepEqual(await page.scrollAll('newer'), numbers(0, 1400));
});

test('a gap after the newest page is shown at the end', async () => {
  const server = serverWith(3);
  const { conversation, history } = (await Page.open(server)).model;
  for (const gap of [undefined, 'lost']) {
    server.endsWithGap = gap === 'lost';
    conversation.timeline.hasHoleAtEnd = true;
    await history.catchUp();
    assert.equal(conversation.timeline.gapAtEnd, gap);
  }
});

test('a failed request is shown, and is repeated only on request', async () => {
  const server = serverWith(200);
  const page = await Page.open(server);
  server.isDown = true;
  await page.scroll('older');
  server.isDown = false;
  await page.scroll('older');
  assert.equal(page.rows[0], '<failed>');
  page.model.history.retry();
  assert.deepEqual(await page.scrollAll('older'), numbers(0, 200));
});

test('a page that adds nothing counts as a failure', async () => {
  const server = serverWith(200);
  const page = await Page.open(server);
  page.model.history.archive.beforeEntry = async () => ({ entries: [], next: 'somewhere' });
  await page.scroll('older');
  assert.equal(page.rows[0], '<failed>');
});

test('a message that its sender repeats after a crash is shown once (E4.1)', async () => {
  const server = new FakeServer();
  const publish = () => server.publish('one', { sent: '0123456789abcdef.1' });
  publish();
  const page = await (await Page.open(server, { copy: new FakeCopy() })).reopen(publish);
  assert.deepEqual(page.texts, ['one']);
});

test('a long text is loaded on demand, and only once', async () => {
  const server = new FakeServer();
  const [long, gone] = ['x', 'y'].map((letter) => server.publish(letter.repeat(5000)));
  let page = await Page.open(server, { copy: new FakeCopy() });
  assert.deepEqual(page.texts, ['Long message', 'Long message']);
  server.messages.pop();
  const load = ({ id }) => page.model.history.loadPayload(page.model.conversation.timeline.get(id));
  await Promise.all([load(long), load(long), load(gone)]);
  assert.equal(page.model.conversation.timeline.get(gone.id).payloadState, 'gone');
  page = await page.reopen();
  await load(long);
  assert.equal(page.texts[0], long.data);
  assert.equal(server.requests.filter((address) => !address.includes('?')).length, 2);
});

test('after a failed write, the stored position never skips a message', async () => {
  const [server, copy] = [serverWith(2), new FakeCopy()];
  let page = await Page.open(server, { copy });
  for (const number of [2, 3]) {
    copy.isFull = number === 2;
    server.publish(`${number}`);
    await settle();
  }
  assert.ok(page.hasCopyFailed);
  page = await page.reopen();
  assert.deepEqual(page.texts, numbers(0, 4));
});

for (const hasCopy of [false, true]) {
  test(`random use ${hasCopy ? 'with' : 'without'} a copy shows the server's messages`, async () => {
    for (let seed = 1; seed <= 6; seed += 1) {
      const random = randomOf(seed);
      const server = serverWith(random(400));
      let page = await Page.open(server, { copy: hasCopy ? new FakeCopy() : null });
      let read = server.messages.length;
      const publish = (count) =>
        server.publishNumbers(server.messages.length, server.messages.length + count);
      const some = () => [random(3), 48 + random(4), random(400)][random(3)];
      const steps = [
        () => publish(some()),
        async () => (page = await page.reopen(() => publish(some()))),
        () => {
          page.client.interrupt();
          publish(some());
          return page.connect();
        },
        () => page.scroll('older'),
        () => page.scroll('newer'),
        () =>
          server.messages.length > 0 &&
          page.jump(server.messages[random(server.messages.length)].id),
        () => {
          page.readAll();
          read = server.messages.length;
        },
      ];
      for (let count = 0; count < 30; count += 1) {
        await steps[random(steps.length)]();
        await settle();
        const { texts } = page;
        const where = `seed ${seed}, step ${count}`;
        assert.deepEqual(
          texts,
          numbers(Number(texts[0] ?? 0), Number(texts.at(-1) ?? -1) + 1),
          where,
        );
        assert.ok(!page.rows.includes('<gap>') && !page.model.history.hasFailed, where);
        const unread = server.messages.length - read;
        assert.equal(page.unread, unread > 999 ? '999+' : `${unread}`, where);
      }
      await page.scrollAll('older');
      assert.deepEqual(await page.scrollAll('newer'), server.texts, `seed ${seed}`);
    }
  });
}

test('after a reload, a repeated message is dropped even if its original is not in memory', async () => {
  const server = new FakeServer();
  const publish = () => server.publish('one', { sent: '0123456789abcdef.1' });
  const first = await Page.open(server, { copy: new FakeCopy() });
  publish();
  server.publishNumbers(0, 60);
  await settle();
  first.readAll();
  const page = await first.reopen(publish);
  assert.deepEqual(await page.scrollAll('older'), ['one', ...numbers(0, 60)]);
});

test('an older page does not repeat a message that the device has from before a crash', async () => {
  const server = new FakeServer();
  const publish = () => server.publish('one', { sent: '0123456789abcdef.1' });
  server.publish('zero');
  publish();
  const first = await Page.open(server, { copy: new FakeCopy() });
  const page = await first.reopen(() => {
    server.messages.pop();
    publish();
    server.publishNumbers(0, 60);
  });
  assert.deepEqual([page.texts, page.unread], [['zero', 'one', ...numbers(0, 60)], '60']);
});
