// SPDX-License-Identifier: MPL-2.0
//
// The page of a Mles server: the form, the header, writing, and coming back after a reload. The conversation itself is
// log.js. mles.js and chat.js are the JavaScript package of this project; README.md says what is where.

import { Attachments } from './attachments.js';
import { nameFault, readImage, writeImage, writeText } from './chat.js';
import { load, notify, ring, showBell, store } from './device.js';
import { $, element } from './dom.js';
import { Invitations, RIGHTS, explainKey, fragmentOf } from './invitations.js';
import { Log } from './log.js';
import { Client, explainClose, faultOf } from './mles.js';
import { askServer, explainRefusal, missingText } from './server.js';
import { People, bytesText, hashOf, isProgram, nextName, parseHash, shortName, tidy, timeText } from './text.js';

const TEXT_MAX = 1024 * 1024; // bytes of a text that is sent
const IMAGE_FRAME = 1024; // bytes kept free for what follows an image
const TOAST_MS = 3000;
const SAVE_MS = 1000; // after a key, what is written is kept for a browser that crashes
const LOBBY = 'lobby'; // the channel if none is named
const PEOPLE_SHOWN = 50;
const ROWS_MAX = 12; // of the field for a message
const COVERED = 100; // px: what covers more of the page is a keyboard
/** The address of the page, which may be below a path of a proxy. */
const HERE = new URL('.', location.origin + location.pathname); // without a password that may be in the address
const PATH = HERE.pathname.slice(0, -1);
const SESSION = `mles.session${PATH}`; // in sessionStorage: what a reload goes on with
const NAME = 'mles.name'; // in localStorage
const isWebKit = () => navigator.vendor.startsWith('Apple'); // also where others use it
const TOUCH = '(hover: none) and (pointer: coarse)'; // the only keyboard may be one on the screen

const [say, jump, banner] = ['say', 'jump', 'banner'].map($);
const fields = { name: $('name'), channel: $('channel'), key: $('key') };
let client = null;
let people = new People();
let returning = false; // this is not the client's first connection that joined
let before = null; // what had been read before the page was reloaded
let unread = 0; // messages since the page was looked at
let ticking = 0; // the timer of the countdown
let toasting = 0;
let saving = 0;
let said = ''; // the last text that was sent
let isComposing = false; // an input method has not finished a word
let invitation = null; // that of the client
let refusal = {}; // the last one: its `code`, and the `field` of the form that can mend it
let needsKey = false; // for this channel, as far as is known
let hasKeys = false; // the server has a key for each person, and perhaps open channels
let limits = null; // of the history, if the server has told them
let asked = null; // pending while the server is asked for both

const log = new Log($('log'), {
  resend(message) {
    client.resend(message);
    goOnWriting();
  },
  open: openImage,
  scrolled: showJump,
});
const invitations = new Invitations(PATH);
const attachments = new Attachments($('attached'), $('preparing'), { removed: goOnWriting, refuse: hint });

// --- Coming back after a reload ---

/**
 * Keeps what a reload, or a phone that drops the page, would lose. The tab forgets it when it is closed. Returns whether
 * nothing is lost if it is closed now.
 */
function save() {
  if (client === null || document.body.dataset.view !== 'chat') return true;
  const texts = (messages) => messages.map(({ data }) => data).filter((data) => typeof data === 'string');
  const { name, channel, key, unsent, unsure } = client;
  const read = returning ? log.save() : before;
  const session = { name, channel, key, invitation, needsKey, hasKeys, read, draft: '', unsent: [], unsure: [] };
  const written = { draft: say.value, unsent: texts(unsent), unsure: texts(unsure) };
  const isStored = store('sessionStorage', SESSION, { ...session, ...written });
  if (!isStored) store('sessionStorage', SESSION, session); // the texts are too long
  return attachments.isEmpty && unsent.length === 0 && (isStored || say.value === '');
}

/** Goes on where the page was before it was loaded anew. Returns whether there is such a place. */
function resume({ channel, key }) {
  if (key !== '' && key !== load('sessionStorage', SESSION)?.key) store('sessionStorage', SESSION, null); // a new invitation
  const session = load('sessionStorage', SESSION);
  if (session === null || (channel !== '' && channel !== session.channel)) return false;
  hasKeys = session.hasKeys === true;
  showKey(session.needsKey);
  $('channel-field').hidden = true;
  try {
    enter(session, true);
  } catch {
    return false; // stored by another version
  }
  if (invitation === null) fields.key.value = session.key;
  say.value = session.draft;
  grow();
  return true;
}

// --- Joining and leaving ---

const chosenChannel = () => tidy(fields.channel.value) || LOBBY;

async function join() {
  const channel = chosenChannel();
  const invited = invitations.find(channel);
  const bound = invited?.name ?? '';
  const [name, key] = [bound || tidy(fields.name.value), invited?.key ?? fields.key.value];
  const fault = (bound === '' && nameFault(name)) || faultOf({ name, channel, key });
  if (fault !== '') return showForm(fault, fields.name);
  if (key === '') await (needsKey ? ask() : asked);
  if (bound === '') store('localStorage', NAME, name);
  if (client?.channel === channel && (invitation?.name ?? '') === bound && (bound !== '' || client.name === name)) { // goes on
    client.key = key;
    invitation = invited;
    return connect();
  }
  client?.close();
  if (client?.channel === channel) takeBack();
  enter({ name, channel, key, invitation: invited });
}

/** Learns from the server whether it wants a key, and how much history it keeps. */
function ask() {
  asked = askServer().then((server) => {
    limits = server ?? limits;
    if (typeof server?.needsKey !== 'boolean') return;
    hasKeys = server.hasKeys;
    showKey(server.needsKey && !hasKeys);
  });
  return asked;
}

/** Connects, but not without a key to a server that wants one: its log would show somebody who tries to get in. */
function connect() {
  if (client.key === '' && needsKey) showStatus({ status: 'refused', code: 4001 });
  else client.connect();
}

/** The form asks for a key unless there is an invitation, and for a name unless the invitation has one. */
function showKey(isNeeded = needsKey) {
  needsKey = isNeeded;
  const invited = invitations.find(chosenChannel());
  $('key-field').hidden = invited !== null || !(needsKey || hasKeys);
  $('key-label').textContent = hasKeys ? 'Key, if you have one' : 'Key of this server';
  $('forget').hidden = invited === null;
  if (invited?.name || fields.name.readOnly) fields.name.value = invited?.name || load('localStorage', NAME) || '';
  fields.name.readOnly = Boolean(invited?.name);
  const lead = invited === null ? 'Chat with everybody who has the same channel name.' : 'You are invited. Choose a channel.';
  const naming = fields.name.readOnly ? 'Your invitation is for this name.' : 'Choose the name that others see.';
  $('join-lead').textContent = $('channel-field').hidden ? naming : lead;
  if (needsKey && invited === null && document.activeElement === $('enter')) fields.key.focus();
}

function enter({ name, channel, key, invitation: invited = null, read = null, unsent = [], unsure = [] }, resumed = false) {
  const link = HERE.href.replace(/^http/, 'ws') + (invited === null ? '' : fragmentOf(invited));
  const made = new Client(link, { name, channel, key, marked: true, retryFirst: resumed });
  invitation = invited;
  client = made;
  fields.name.value = name;
  fields.channel.value = channel;
  history.replaceState(null, '', hashOf(channel));
  people = new People();
  returning = false;
  before = read;
  log.begin(made, read);
  const kept = { messages: 0, bytes: 0 }; // in the history
  $('empty').hidden = true;
  const on = (type, run) => made.addEventListener(type, (event) => { if (client === made) run(event); });
  on('status', showStatus);
  on('message', ({ data, when, uid, time }) => {
    const { name: sender, text, isNew } = log.message(data, when, { uid, time });
    $('empty').hidden = true;
    if (when === 'history') {
      kept.messages += 1;
      kept.bytes += new Blob([data]).size;
    }
    if (sender !== null) people.note(sender, 'wrote', time ?? (when === 'live' ? Date.now() : null));
    if (isNew && isAway()) tell(sender, text);
  });
  on('join', ({ name: who, when, time }) => {
    people.note(who, 'joined', time ?? (when === 'live' ? Date.now() : null));
    log.joined(who, when, time);
  });
  on('gap', () => log.gap());
  on('live', () => {
    $('loading').hidden = true;
    $('log').removeAttribute('aria-busy');
    $('empty').hidden = !log.isEmpty;
    log.live(returning);
    if (!returning) asked.then(() => client === made && limits !== null && log.above(missingText(kept, limits)));
    returning = true;
    if (invitation !== null) invitations.keep(invitation, made);
    save();
  });
  on('sending', ({ message, moved }) => log.sent(message, moved));
  on('accepted', ({ message }) => log.accepted(message));
  for (const text of unsure) made.recover(text);
  for (const text of unsent) log.sending(made.send(text));
  if (resumed) showChat();
  connect();
}

/** What could not be sent under one name is there to be sent under the next one. */
function takeBack() {
  const frames = client.unsent.map(({ data }) => data);
  const texts = frames.filter((frame) => typeof frame === 'string').map((frame) => frame.slice(writeText(client.name, '').length));
  const images = frames.filter((frame) => typeof frame !== 'string');
  if (texts.length > 0) say.value = [...texts, say.value].filter((text) => text !== '').join('\n');
  for (const frame of images) attachments.add(readImage(frame).file);
}

/** `forgets`: the user wants to leave, and does not only follow a link to another channel. */
function leave(forgets) {
  if (forgets && invitation !== null) invitations.leave(invitation, client.channel);
  client.close(); // it stays, with what it could not send, for who comes back
  store('sessionStorage', SESSION, null);
  showStatus({ status: 'idle' });
  showForm('', fields.channel, true);
  fields.channel.select();
}

/** Shows the form. Who comes by a link is only asked for a name; the key is asked for when the server wants one. */
function showForm(fault, field, whole = !$('channel-field').hidden) {
  document.body.dataset.view = 'join';
  document.title = 'Mles';
  $('title').textContent = 'Mles';
  $('join-hint').textContent = fault;
  $('channel-field').hidden = !whole;
  $('elsewhere').hidden = whole;
  $('other-name').hidden = true;
  $('join-title').replaceChildren(...(whole ? ['Join a channel'] : ['Join ', element('bdi', '', shortName(fields.channel.value))]));
  showKey();
  field.focus();
}

function showChat() {
  if (document.body.dataset.view === 'chat') return;
  document.body.dataset.view = 'chat';
  $('title').replaceChildren(element('bdi', '', shortName(client.channel)));
  showTitle();
  goOnWriting();
  log.toEnd();
}

// --- The state of the connection ---

/** What a close means for the user: { text, field, isUnknown }, as in invitations.js. `said` is the sentence of mles.js. */
function advise(code, reason, said) {
  if (code === 4000) return { text: 'The server does not accept this name or channel. Correct it and join again.', field: 'name' };
  if (code === 4001) return explainKey({ reason, said, key: client.key, isInvited: invitation !== null, hasKeys });
  if (code !== 4002 || invitation?.name) return { text: said };
  return { text: `Somebody on this channel is called ${shortName(client.name)}. Choose another name, or close the other window.`, field: 'name' };
}

/** After 4001: the next try does not repeat the mistake. */
function dropKey({ field, isUnknown }) {
  if (invitation !== null) {
    if (isUnknown) invitations.forget(invitation);
    else if (field !== 'name') invitations.refuse(invitation, client.channel);
    else if (invitation.name !== '') invitations.offer({ ...invitation, name: '' }); // the user may type the name
  }
  if (!isUnknown) return;
  invitation = null;
  client.key = ''; // a reload does not try it again
  showKey(true);
}

function showStatus({ status, code, reason = '', text = '', retryIn }) {
  document.body.dataset.status = status;
  clearInterval(ticking);
  const ended = status === 'refused' || status === 'closed';
  const detail = code === undefined ? '' : `Close code ${code}${reason === '' ? '' : `: ${reason}`}`;
  const isChat = document.body.dataset.view === 'chat';
  const advice = advise(code, reason, text);
  const words = { connecting: 'Connecting…', waiting: 'Disconnected', closed: 'Disconnected', refused: 'Disconnected' };
  $('status').replaceChildren(...(status === 'joined' ? [element('span', 'unseen', 'Connected as '), element('bdi', '', shortName(client.name))] : [words[status] ?? '']));
  $('enter').disabled = status === 'connecting';
  $('enter').textContent = status === 'connecting' ? 'Joining…' : 'Join';

  if (status === 'connecting') {
    log.connecting();
    $('countdown').textContent = 'Connecting…';
  } else {
    $('why').textContent = advice.text;
    banner.title = detail;
    $('countdown').textContent = '';
    if (text === explainClose(1006, false).text) {
      explainRefusal().then((cause) => {
        if (cause === null) return;
        for (const place of [$('why'), $('join-hint')]) if (place.textContent === text) place.textContent = cause;
      });
    }
  }
  banner.hidden = status === 'idle' || status === 'joined' || (status === 'connecting' && banner.hidden);
  $('retry').hidden = code === 4001 && Boolean(advice.isUnknown || advice.field); // the same would be refused again
  $('retry').textContent = code === 4001 ? 'Join again' : ended ? 'Try again' : 'Try now';
  $('change').hidden = invitation !== null && advice.field === undefined;
  $('change').textContent = invitation === null ? 'Change name or key' : `Change ${advice.field}`;
  document.body.dataset.rights = client.rights;
  $('rights').textContent = ended ? '' : RIGHTS[client.rights] ?? '';
  $('retry').classList.toggle('quiet', status === 'refused');
  $('change').classList.toggle('quiet', status !== 'refused');
  if (status === 'waiting') {
    const until = performance.now() + retryIn;
    const tick = () => {
      $('countdown').textContent = `Disconnected, trying again in ${Math.max(0, Math.ceil((until - performance.now()) / 1000))} s.`;
    };
    tick();
    ticking = setInterval(tick, 250);
  }

  const loads = status === 'joined' ? !client.live : status === 'connecting' && !returning;
  $('loading').hidden = !loads;
  $('log').toggleAttribute('aria-busy', false);
  if (loads) $('log').setAttribute('aria-busy', 'true');
  if (status === 'joined') {
    showChat();
  } else if (ended) {
    if (code === 4001) dropKey(advice);
    refusal = { code, field: advice.field };
    if (!isChat || !returning) showRefusal();
  }
  if (document.activeElement === document.body && document.body.dataset.view === 'chat') goOnWriting();
}

/** Back to the form, with what the server said. */
function showRefusal() {
  const wrong = fields[refusal.field] ?? $('enter');
  showForm($('why').textContent, wrong, wrong === fields.channel || !$('channel-field').hidden);
  $('join-hint').title = banner.title;
  $('other-name').hidden = refusal.code !== 4002 || wrong !== fields.name;
  $('other-name').replaceChildren('Join as ', element('bdi', '', nextName(client.name)));
  wrong.select?.();
}

// --- Away from the page ---

const isAway = () => document.hidden || !document.hasFocus();

function showTitle() {
  if (client === null || document.body.dataset.view !== 'chat') return;
  document.title = `${unread > 0 ? `(${unread}) ` : ''}${shortName(client.channel)} – Mles`;
}

function seen() {
  if (document.hidden) return;
  unread = 0;
  showTitle();
}

function tell(sender, text) {
  unread += 1;
  showTitle();
  const from = sender === null ? client.channel : `${sender} on ${client.channel}`;
  notify(shortName(from), text ?? 'Sent an image', client.channel);
}

// --- Around the conversation ---

function showJump() {
  jump.hidden = log.following;
  $('jump-count').textContent = log.fresh === 0 ? 'Latest' : log.fresh === 1 ? '1 new message' : `${log.fresh} new messages`;
}

function toast(text) {
  clearTimeout(toasting);
  $('toast').textContent = text;
  toasting = setTimeout(() => { $('toast').textContent = ''; }, TOAST_MS + 40 * text.length);
}

function showPeople() {
  const list = people.list();
  const did = ({ did: what, at }) => (at === null ? `${what} earlier` : `${what} ${timeText(at, Date.now())}`);
  const item = (who) => {
    const made = element('li', isProgram(who.name) ? 'program' : '');
    made.append(element('bdi', '', shortName(who.name)), ' ', element('span', 'did', did(who)));
    return made;
  };
  const you = element('li');
  you.append(element('bdi', '', shortName(client.name)), ' ', element('span', 'did', 'you'));
  const others = list.filter(({ name }) => name !== client.name);
  $('people-list').replaceChildren(you, ...others.slice(0, PEOPLE_SHOWN).map(item));
  if (others.length > PEOPLE_SHOWN) $('people-list').append(element('li', 'did', `and ${others.length - PEOPLE_SHOWN} more`));
}

async function copyLink() {
  try {
    await navigator.clipboard.writeText(HERE.href + hashOf(client.channel));
    const isClosed = (hasKeys || invitation !== null) && (client.key !== '' || needsKey);
    toast(isClosed ? 'Link copied, without your key. Others need an invitation of their own from whoever runs the server.'
      : 'Link copied. Whoever opens it can join.');
  } catch {
    toast('The browser does not let this page copy. Copy the address from the address bar.');
  }
}

function openImage({ src, alt, sender, type, at }) {
  Object.assign($('large-image'), { src, alt });
  const date = new Date(at ?? Date.now());
  const stamp = new Date(date - date.getTimezoneOffset() * 60_000).toISOString().slice(0, 16).replace(/\D/g, '-');
  const from = (sender ?? 'image').replace(/[^\p{L}\p{N}._-]+/gu, '-').replace(/^[.-]+/, '') || 'image';
  Object.assign($('save'), { href: src, download: `${from}-${stamp}.${type.split('/')[1]}` });
  $('large').showModal();
  $('large').querySelector('button').focus();
}

// --- Writing ---

function hint(text) {
  $('say-hint').textContent = text;
}

/** On a touch screen, the keyboard would cover what is being read. */
function goOnWriting() {
  if (!matchMedia(TOUCH).matches) say.focus();
}

function send() {
  const isWriting = document.activeElement === say;
  // Without the focus, an input method finishes its word. On iOS it always has to: the keyboard would put back the last Korean
  // syllable.
  if (isComposing || CSS.supports('-webkit-touch-callout', 'none')) say.blur();
  sendWritten();
  if (isWriting) say.focus();
  else goOnWriting();
}

async function sendWritten() {
  if (attachments.isPreparing && !await attachments.ready) return; // the hint says why
  const text = say.value.trimEnd();
  if (text.trim() === '' && attachments.isEmpty) return;
  const frame = writeText(client.name, text);
  const most = Math.min(TEXT_MAX, client.maxBytes);
  if (new TextEncoder().encode(frame).length > most) {
    return hint(`This text is too long: ${bytesText(most)} is the most that can be sent.`);
  }
  $('empty').hidden = true;
  for (const bytes of attachments.empty()) log.sending(client.send(writeImage(client.name, bytes)));
  if (text.trim() !== '') {
    log.sending(client.send(frame));
    said = text;
  }
  people.note(client.name, 'wrote', Date.now());
  hint('');
  say.value = '';
  grow();
}

const isImage = ({ type }) => type.startsWith('image/');

/** The image of the clipboard, in a list, if there is one. In WebKitGTK the event does not have it. */
async function readClipboard() {
  try {
    const items = await navigator.clipboard.read();
    const found = items.flatMap((item) => item.types.map((type) => ({ item, type }))).find(isImage);
    return found === undefined ? [] : [await found.item.getType(found.type)];
  } catch {
    return []; // the user does not allow it
  }
}

async function take(files) {
  if (client.rights === 'read') return;
  hint('');
  if (files.length > 0 && await attachments.take([...files], client.maxBytes - IMAGE_FRAME)) goOnWriting();
}

/** The field grows with its text, up to what the style sheet allows. */
function grow() {
  if (CSS.supports('field-sizing', 'content')) return;
  say.rows = 1;
  while (say.rows < ROWS_MAX && say.scrollHeight > say.clientHeight) say.rows += 1;
}

// --- Events ---

for (const [form, run] of [[$('join-form'), join], [$('say-form'), send]]) {
  form.addEventListener('submit', (event) => {
    event.preventDefault();
    run();
  });
}
say.addEventListener('input', (event) => { if (!event.isComposing) grow(); }); // Safari drops a word whose field changes its size
say.addEventListener('input', () => {
  clearTimeout(saving);
  saving = setTimeout(save, SAVE_MS);
});
say.addEventListener('compositionstart', () => { isComposing = true; });
say.addEventListener('compositionend', () => {
  isComposing = false;
  grow();
});
addEventListener('resize', grow);
say.addEventListener('keydown', (event) => {
  const pages = { PageUp: -1, PageDown: 1 }[event.key];
  if (pages !== undefined && say.scrollHeight <= say.clientHeight) { // there is nothing to scroll in the field
    event.preventDefault();
    $('log').scrollBy(0, pages * $('log').clientHeight * 0.9);
  }
  if (event.key === 'ArrowUp' && say.value === '') {
    event.preventDefault(); // the cursor stays at the end
    say.value = said;
    grow();
  }
  // Enter may choose a word of an input method. Safari has ended the composition by then, and tells only by the code 229.
  if (event.key !== 'Enter' || event.shiftKey || event.isComposing || event.keyCode === 229) return;
  if (matchMedia(TOUCH).matches && !event.ctrlKey && !event.metaKey) return; // a new line, for which there is no other key
  event.preventDefault();
  send();
});
say.addEventListener('paste', async (event) => {
  const { files, types } = event.clipboardData;
  if (types.includes('text/plain') && types.includes('text/html')) return; // office programs add a picture of the text
  const images = [...files].filter(isImage);
  if (images.length === 0 && (types.length > 0 || !isWebKit())) return;
  event.preventDefault();
  take(images.length > 0 ? images : await readClipboard());
});
for (const name of ['dragover', 'drop']) {
  addEventListener(name, (event) => {
    if (!event.dataTransfer.types.includes('Files')) return;
    event.preventDefault(); // the browser would leave the page to show the file
    if (name === 'drop' && document.body.dataset.view === 'chat') take(event.dataTransfer.files);
  });
}
$('send').addEventListener('mousedown', (event) => event.preventDefault()); // else the keyboard on the screen goes
$('attach').addEventListener('click', () => $('file').click());
$('file').addEventListener('change', () => {
  take($('file').files);
  $('file').value = '';
});
$('elsewhere').addEventListener('click', () => {
  showForm('', fields.channel, true);
  fields.channel.select();
});
$('other-name').addEventListener('click', () => {
  fields.name.value = nextName(client.name);
  join();
});
$('forget').addEventListener('click', () => {
  const invited = invitations.find(chosenChannel());
  if (invited !== null) invitations.forget(invited); // another tab may have done it
  store('sessionStorage', SESSION, null);
  showForm('', fields.name);
});
fields.channel.addEventListener('input', () => showKey());
$('leave').addEventListener('click', () => leave(true));
$('change').addEventListener('click', () => {
  client.close();
  showRefusal();
});
for (const id of ['link', 'empty-link']) $(id).addEventListener('click', copyLink);
$('bell').addEventListener('click', async () => toast(await ring($('bell'))));
$('people-open').addEventListener('click', () => {
  showPeople();
  $('people').showModal();
});
$('people').addEventListener('click', ({ target }) => target === $('people') && $('people').close()); // outside of it
$('retry').addEventListener('click', () => {
  connect();
  goOnWriting();
});
jump.addEventListener('click', () => {
  log.follow(true);
  log.toEnd();
  goOnWriting();
});
$('large').addEventListener('click', ({ target }) => target.id !== 'save' && $('large').close());

addEventListener('pageshow', () => { if (client?.status === 'waiting') client.connect(); });
addEventListener('pagehide', () => {
  save();
  client?.interrupt(); // a page that the browser keeps for "back" would keep its place on the channel
});
addEventListener('beforeunload', (event) => {
  if (!save()) event.preventDefault(); // the browser asks whether to leave
});
/** Safari on iOS has the keyboard cover the page, and scrolls it out of sight. */
visualViewport.addEventListener('resize', () => {
  const { height, scale } = visualViewport;
  const isCovered = scale === 1 && document.documentElement.clientHeight - height > COVERED;
  document.body.style.height = isCovered ? `${height}px` : '';
  if (isCovered) scrollTo(0, 0);
});
document.addEventListener('visibilitychange', () => {
  if (document.hidden) {
    save(); // a phone may drop the page without another event
    log.unseen();
  } else {
    log.days.update();
  }
  seen();
});
addEventListener('focus', seen);
addEventListener('hashchange', () => {
  const link = readLink();
  if (document.body.dataset.view === 'chat') {
    const isHere = link.channel === '' || link.channel === client.channel;
    if (isHere && (link.key === '' || link.key === client.key)) return history.replaceState(null, '', hashOf(client.channel));
    leave(false);
  }
  showLink(link);
});

/** The link in the address. Its key leaves the address, which people copy and browsers remember. */
function readLink() {
  const link = parseHash(location.hash);
  if (link.key !== '') {
    invitations.offer(link);
    history.replaceState(null, '', hashOf(link.channel));
  }
  return link;
}

function showLink({ channel: named, key, name }) {
  const channel = named || invitations.channel;
  fields.channel.value = channel;
  showKey();
  if (!fields.name.readOnly) fields.name.value = (key === '' && name) || fields.name.value || load('localStorage', NAME) || '';
  const next = channel === '' ? fields.channel : $('enter');
  showForm('', fields.name.value === '' ? fields.name : next, channel === '');
}

function begin() {
  const link = readLink();
  if (resume(link)) return;
  showLink(link);
  const display = invitations.findDisplay(chosenChannel());
  if (display !== null) enter({ name: display.joinedAs, channel: display.channel, key: display.key, invitation: display }, true);
}

// --- Beginning ---

$('server').textContent = location.host + PATH;
$('unstarted').remove();
if (matchMedia(TOUCH).matches) say.enterKeyHint = 'enter';
if (!isWebKit()) document.querySelector('meta[name=viewport]').content += ', interactive-widget=resizes-content'; // WebKit would warn
showBell($('bell'));
ask();
begin();
