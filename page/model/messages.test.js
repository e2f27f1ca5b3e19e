// SPDX-License-Identifier: MPL-2.0
import assert from 'node:assert/strict';
import test from 'node:test';

import { Deletions } from './deletions.js';
import { FakeCopy, FakeServer, Page, randomOf, settle } from './testing.js';

const quoting = ({ id, data }, text) => `> bob: ${data}\n${text} (replies to ${id})`;

test('only the sender can edit or retract a message', async () => {
  const server = new FakeServer();
  const [one, two] = ['one', 'two'].map((text) => server.publish(text));
  server.publish(quoting(two, 'reply'), { uid: 'carol' });
  server.publish(`ONE (corrects ${one.id})`);
  server.publish(`(takes back ${one.id})`, { uid: 'mallory' });
  server.publish(`(takes back ${two.id})`);
  server.publish(`again (corrects ${two.id})`);
  const { texts } = await Page.open(server);
  assert.deepEqual(texts, ['ONE*', 'Retracted', '[Retracted] reply', `(takes back ${one.id})`]);
});

test('an edit waits for its original, and stands in for it if the server lacks it', async () => {
  for (const limit of [Infinity, 80]) {
    const server = new FakeServer({ limit });
    const { id } = server.publish('old');
    server.publishNumbers(0, 100);
    server.publish(`new (corrects ${id})`);
    const page = await Page.open(server);
    assert.equal(page.texts.at(-1), '99');
    await page.scrollAll('older');
    assert.equal(page.texts.at(limit === Infinity ? 0 : -1), 'new*');
  }
});

test('after a jump, retractions in the part that is not loaded still apply', async () => {
  const server = new FakeServer();
  const [wanted, secret] = ['wanted', 'secret'].map((text) => server.publish(text));
  server.publishNumbers(0, 500);
  server.publish(`(takes back ${secret.id})`);
  server.publishNumbers(500, 1000);
  const page = await Page.open(server);
  await page.jump(wanted.id);
  assert.deepEqual(page.texts.slice(0, 3), ['wanted', 'Retracted', '0']);
});

test('a deletion removes the text, its edits and its quotations from the copy', async () => {
  const [server, copy] = [new FakeServer(), new FakeCopy()];
  let page = await Page.open(server, { copy });
  const secret = server.publish('hunter2');
  server.publish(`hunter3 (corrects ${secret.id})`);
  server.publish(quoting(secret, 'oops'), { uid: 'carol' });
  server.publishNumbers(0, 200);
  await settle();
  page.readAll();
  assert.match(copy.json, /hunter/);
  page = await page.reopen(() => server.delete(secret));
  assert.doesNotMatch(copy.json, /hunter/);
  assert.deepEqual((await page.scrollAll('older')).slice(0, 3), ['Deleted', '[Deleted] oops', '0']);
});

test('a deletion leaves the lines of a reply that look like a quotation', async () => {
  const [server, copy] = [new FakeServer(), new FakeCopy()];
  const page = await Page.open(server, { copy });
  const [secret, other] = [server.publish('hunter2'), server.publish('other')];
  server.publish(quoting(secret, '> first\n> second\nthird'), { uid: 'carol' });
  await settle();
  for (const message of [secret, other]) {
    server.delete(message);
    await settle();
  }
  await page.reopen();
  assert.match(copy.json, /> first\\n> second\\nthird/);
});

test('a reply to a missing message shows only the name that it quotes', async () => {
  const server = new FakeServer();
  const page = await Page.open(server);
  server.publish('> bob:\nYes (replies to 000000000000.1)', { uid: 'carol' });
  await settle();
  assert.deepEqual(await page.scrollAll('older'), ['[] Yes']);
});

test('a copy that can no longer be written does not keep a deleted message', async () => {
  const [server, copy] = [new FakeServer(), new FakeCopy()];
  const secret = server.publish('hunter2');
  await Page.open(server, { copy });
  copy.isFull = true;
  server.publish('more');
  await settle();
  server.delete(secret);
  await settle();
  assert.doesNotMatch(copy.json, /hunter/);
});

test('after the deletion of an edit, the previous version is shown', async () => {
  const server = new FakeServer();
  const { id } = server.publish('one');
  const edits = ['two', 'three'].map((text) => server.publish(`${text} (corrects ${id})`));
  const page = await Page.open(server);
  for (const expected of ['two*', 'one']) {
    server.delete(edits.pop());
    await settle();
    assert.deepEqual(page.texts, [expected]);
  }
});

test('ranges of deletions behave like a set of numbers', () => {
  const random = randomOf(7);
  const [deletions, numbers] = [new Deletions(), new Set()];
  for (let count = 0; count < 150; count += 1) {
    const [low, { size }] = [random(500), numbers];
    const high = low + random(6);
    for (let number = low; number <= high; number += 1) numbers.add(number);
    assert.equal(deletions.add([{ server: 'a', low, high }]).length === 1, numbers.size > size);
  }
  const restored = new Deletions();
  restored.restore(deletions.toStored());
  for (let number = 0; number < 510; number += 1) {
    assert.equal(restored.has(`a.${number}`), numbers.has(number));
    assert.equal(restored.has(`b.${number}`), false);
  }
});
