// SPDX-License-Identifier: MPL-2.0
import assert from 'node:assert/strict';
import test from 'node:test';

import { fileNameOf } from './content.js';
import { Conversation } from './conversation.js';
import { newEntry } from './entry.js';
import { suggestMentions } from './mentions.js';
import { AlarmSounds, noticeOf } from './notices.js';
import { Search } from './search.js';
import { FakeServer, Page, settle } from './testing.js';

const ALARM =
  '**Smoke**\nSensor 3 (link https://example.org/cam) (tags fire,cellar) (priority urgent)';
const ID = '4f1c09ab77e2.1';

/** The message that Alice sees, and whether it counts as unread. */
function read(data, uid = 'bob') {
  const { messages } = new Conversation({ changed() {} });
  messages.member = { name: 'Alice Miller', names: new Set() };
  const entry = newEntry({ id: ID, uid, data });
  return Object.assign(messages.resolveAlone(entry), { isNews: messages.isNews(entry) });
}

test('summaries and quotations have no markers, and an edit replaces only the text', async () => {
  const server = new FakeServer();
  const alarm = server.publish(ALARM);
  server.publish(`> bob: Smoke\nOn my way (replies to ${alarm.id})`, { uid: 'carol' });
  const page = await Page.open(server);
  assert.deepEqual(page.texts, ['Smoke – Sensor 3', '[Smoke – Sensor 3] On my way']);
  assert.equal(new Search('cellar', [page], () => {}).results.length, 1);
  const first = () => page.model.viewport.rows().find(({ message }) => message).message;
  server.publish(`Sensor 4 (corrects ${alarm.id})`);
  await settle();
  assert.equal(first().copyText, 'Smoke\nSensor 4\nhttps://example.org/cam');
  assert.equal(first().isAlarm, true);
  server.publish(`(takes back ${alarm.id})`);
  await settle();
  assert.deepEqual([first().summary, first().copyText, first().isAlarm], ['Retracted', '', false]);
});

test('low and min messages are shown, but are not news', async () => {
  const server = new FakeServer();
  const page = await Page.open(server);
  for (const text of ['a (priority low)', 'b (priority min)', 'c (priority low) ']) {
    server.publish(text);
  }
  await settle();
  assert.deepEqual(page.texts, ['a', 'b', 'c (priority low) ']);
  assert.deepEqual([page.unread, page.news], ['1', ['c (priority low) ']]);
});

test('an ordinary text loses the space that escapes a title, but not its indentation', () => {
  const { text, alert } = read('bob:  **Look**\nhere');
  assert.deepEqual([text, alert], ['**Look**\nhere', null]);
  assert.equal(read('   total\nMem: 3').text, '   total\nMem: 3');
});

test('a captioned file is a file, an image or a binary message', () => {
  const frame = (file, name, caption) =>
    new TextEncoder().encode(`${file}\0${name}\0NAS\0${caption}\0note`);
  for (const [data, expected] of [
    [frame('%PDF-', 'a.pdf', '**Scan**\npage 1'), ['file', 'a.pdf', 'Scan – page 1', true]],
    [frame('%PDF-', 'a.pdf', ' (priority low)'), ['file', 'a.pdf', 'a.pdf', false]],
    [frame('GIF89a', 'cam.gif', 'Door'), ['image', '', 'Door', true]],
    [frame('other', '', 'Dump'), ['binary', undefined, 'Dump', true]],
  ]) {
    const { content, summary, isNews, text } = read(data);
    assert.deepEqual([content.type, fileNameOf(data), summary, isNews, text], [...expected, null]);
  }
});

test('with only mentions, the open page notifies of mentions, replies and alarms (N2.8)', () => {
  const texts = [
    'hello',
    'hello @ALICE!',
    `> Alice Miller: When?\nNow (replies to ${ID})`,
    'x (priority high)',
  ];
  const notices = (isPrivate, onlyMentions) =>
    texts.map((text) => noticeOf(read(text), { isPrivate, onlyMentions }));
  assert.deepEqual(notices(false, true), [null, 'ordinary', 'ordinary', 'alarm']);
  assert.deepEqual(notices(false, false), ['ordinary', 'ordinary', 'ordinary', 'alarm']);
  assert.deepEqual(notices(true, false), ['ordinary', 'ordinary', 'ordinary', 'ordinary']);
  assert.equal(read('I am @alice', 'Alice Miller').mentionsUser, false);
});

test('ten alarms a minute make a sound', () => {
  const sounds = new AlarmSounds();
  const first = Array.from({ length: 12 }, (_, at) => sounds.take(at * 1000));
  assert.equal(first.indexOf(false), 10);
  assert.deepEqual([sounds.take(60_000), sounds.take(60_500)], [true, false]);
});

test('names are suggested after an @ that starts a word', () => {
  const names = ['Bob Miller', 'bob-2', 'Berta', 'Carol', '🦊'];
  assert.deepEqual(suggestMentions('Hi @b', names), { start: 4, words: ['Bob', 'Berta'] });
  assert.deepEqual(suggestMentions('@', names).words, ['Bob', 'Berta', 'Carol']);
  for (const draft of ['mail@b', '@bob ', 'b']) {
    assert.deepEqual(suggestMentions(draft, names).words, [], draft);
  }
});

/** A page that has missed an urgent alert, and a text after it. */
async function withAlarm() {
  const server = new FakeServer();
  const page = await Page.open(server);
  const { id } = server.publish('**Down**\nnas (tags fire,sid~a) (priority urgent)');
  server.publish('between');
  async function update(text, options) {
    server.publish(`${text} (corrects ${id})`, options);
    await settle();
    return [page.texts, page.unread, page.model.conversation.reading.urgent?.summary];
  }
  return { page, update };
}

test('an update replaces the whole alert, which moves only if it needs attention again', async () => {
  const { page, update } = await withAlarm();
  assert.deepEqual(await update('**Up**\nnas (tags sid~a,sid~:calmed)'), [
    ['Up – nas*', 'between'],
    '2',
    undefined,
  ]);
  const { conversation } = page.model;
  conversation.markRead(conversation.timeline.last);
  assert.deepEqual(await update('again (tags x,sid~a) (priority urgent)'), [
    ['between', 'again*'],
    '1',
    'again',
  ]);
  assert.deepEqual(
    [conversation.latest.alert.tags, conversation.latest.targets.length],
    [['x'], 3],
  );
});

test('a cleared alert keeps its text, a deleted one loses it, and neither is unread', async () => {
  for (const [flag, text] of [
    ['cleared', 'Down – nas*'],
    ['deleted', 'Retracted'],
  ]) {
    const { update } = await withAlarm();
    assert.deepEqual(await update(`x (tags sid~a,sid~:${flag}) (priority min)`), [
      [text, 'between'],
      '1',
      undefined,
    ]);
  }
});

test('clearing or deleting an unknown alert shows nothing', async () => {
  const server = new FakeServer();
  const page = await Page.open(server);
  server.publish('before');
  for (const flag of ['cleared', 'deleted'])
    server.publish(`zz (tags sid~zz,sid~:${flag}) (priority min)`);
  await settle();
  assert.deepEqual([page.texts, page.model.conversation.latest.text], [['before'], 'before']);
});

test('nobody updates, clears or deletes the alert of another sender', async () => {
  for (const flag of ['', ',sid~:cleared', ',sid~:deleted']) {
    const { update } = await withAlarm();
    const [texts, , urgent] = await update(`x (tags sid~a${flag})`, { uid: 'carol' });
    assert.deepEqual([texts[0], texts.length, urgent], ['Down – nas', 3, 'Down – nas']);
  }
});

test('a quiet channel counts only alarms and mentions', async () => {
  const server = new FakeServer();
  const page = await Page.open(server);
  page.model.conversation.reading.isQuiet = true;
  for (const text of ['11.1', '**Cellar**\n11.2', '@carol', '@alice', 'x (priority high)'])
    server.publish(text);
  await settle();
  assert.equal(page.unread, '2');
});
