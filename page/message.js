// SPDX-License-Identifier: MPL-2.0
//
// What a conversation is made of: messages, their times, and the headings of days.

import { extensionOf, guessText } from './binary-message.js';
import { isSender, readFile, readImage, readReference, readText } from './chat.js';
import { button, element, face, hueOf, icon, isTouch, label, make, nameElement } from './dom.js';
import { PIXELS_MAX, scaled, sizeOf } from './files.js';
import { fingerprint } from './mles.js';
import { bridgeOf } from './names.js';
import { parts, t } from './strings.js';
import { bytesText, dayOf, dayText, isEmoji, shortName, splitParts, timeText } from './text.js';

const TEXT_MAX = 1024 * 1024; // characters shown of one message
const LONG = 5000; // characters of a text that scrolls by itself
const PREVIEW = 384; // pixels of an image
const QUOTE_MAX = 200; // characters
const PROGRESS_MS = 250;
/** What the browser may play, by the end of the file's name. A player runs no scripts, whatever the file has in it. */
const PLAYABLE = new Map(Object.entries({
  mp3: 'audio/mpeg', m4a: 'audio/mp4', ogg: 'audio/ogg', opus: 'audio/ogg', wav: 'audio/wav', mp4: 'video/mp4', mov: 'video/mp4', webm: 'video/webm',
}));

const messages = new WeakMap();

/** The Message of an element of the conversation, or undefined. */
export const messageOf = (entry) => messages.get(entry);

/** The content of an element with the class `quote`. `name` may be null. */
export const quoteParts = (name, text) => [
  ...(name === null ? [] : [element('b', '', nameElement(name))]), element('bdi', '', text.slice(0, QUOTE_MAX)),
];

function textElement(text) {
  const cut = text.length - TEXT_MAX;
  const made = element('p', text === '' ? 'text odd' : text.length > LONG ? 'text long' : 'text');
  made.dir = 'auto';
  for (const part of splitParts(cut > 0 ? text.slice(0, TEXT_MAX) : text)) {
    if (typeof part === 'string') {
      made.append(part);
    } else if (part.code !== undefined) {
      const code = element('code', part.isBlock ? 'block' : '', part.code);
      if (part.isBlock) code.tabIndex = 0; // it scrolls
      made.append(code);
    } else {
      made.append(make('a', { href: part.href, target: '_blank', rel: 'noopener noreferrer nofollow' }, part.text ?? part.href));
    }
  }
  if (cut > 0) made.append(t('cut', cut));
  if (text === '') made.append(t('emptyMessage'));
  if (text.length > LONG) made.tabIndex = 0; // it scrolls
  return made;
}

export class Message {
  element = element('article', 'message');
  name = null; // of the sender
  text = null; // null for a binary message
  at = null; // Unix time in ms
  reference = null; // of readReference()
  isTakenBack = false; // it was retracted or deleted
  isDeleted = false;
  key; // fingerprint of the frame
  bytes;
  outgoing; // what Client.send() has returned, or null

  #client;
  #actions;
  #uid;
  #id;
  #versions; // { target, text } of the message and its edits that the server may still have; `target` is for Client.delete()
  #whole = null; // the text with its reference
  #frame = null; // a text whose sender is not known yet
  #urls = []; // of blobs
  #fileName = null; // or the words that stand for a download without a name
  #ticking = 0; // the timer of the progress
  #label = element('span', 'name');
  #content = element('div', 'content');
  #footer = element('footer');

  /**
   * `uid` and `id` are undefined without entries. `actions`: resend(outgoing), cancel(message), menu(message), goTo(message), and
   * open(image) with { src, alt, sender, type, at }.
   */
  constructor(frame, { client, actions, uid, id, past = false, outgoing = null }) {
    [this.#client, this.#actions, this.#uid, this.#id] = [client, actions, uid, id];
    Object.assign(this, { key: fingerprint(frame), bytes: frame.length, outgoing });
    messages.set(this.element, this);
    const body = element('div', 'body', this.#content, this.#footer);
    const bubble = element('div', 'bubble', this.#label, body);
    const more = label(button('do round plain', () => actions.menu(this)), t('actions'));
    more.setAttribute('aria-live', 'off');
    more.tabIndex = this.element.tabIndex = -1; // arrow keys lead here
    bubble.addEventListener('click', ({ target }) => {
      if (isTouch() && target.closest('a, button, audio, video') === null && getSelection().isCollapsed) actions.menu(this);
    });
    this.element.append(element('span'), bubble, more); // the first one becomes the face
    this.element.classList.toggle('past', past);
    if (typeof frame === 'string') this.#readText(frame);
    else this.#readBinary(frame);
    this.#setVersions(this.isTakenBack ? [] : [{ target: this.#target, text: this.text }]);
    this.#showName();
    if (outgoing === null && !(uid === undefined ? past && this.name === client.name : uid === client.name)) return;
    this.element.classList.add('own');
    this.#footer.appendChild(element('span', 'tick')).setAttribute('role', 'img');
    this.#showMark(uid === undefined ? null : 'arrived');
    if (outgoing === null) return;
    this.element.append(element('p', 'sending'));
    this.showSending();
  }

  get isOwn() {
    return this.element.matches('.own');
  }

  /** The id of its entry, or undefined. */
  get id() {
    return this.outgoing?.id ?? this.#id;
  }

  /** The same, unless it stands in for a message that it corrects. */
  get firstId() {
    return this.isAmendment ? this.reference.id : this.id;
  }

  /** What to pass to Client.delete() for the message and for each of its edits. */
  get targets() {
    return this.#versions.map(({ target }) => target);
  }

  get #target() {
    return this.outgoing ?? this.#id;
  }

  /** The sender that the server vouches for, or null. */
  get sender() {
    return this.outgoing !== null ? this.name : isSender(this.#uid) ? this.#uid : null;
  }

  /** The name for places that have no room for a label. A name that came over a bridge is only a claim, so the bridge follows it. */
  get author() {
    return this.name === null || this.#via === null ? this.name : this.name + t('via', this.#via);
  }

  /** Whether it corrects a message, or takes one back. */
  get isAmendment() {
    return this.reference !== null && this.reference.kind !== 'reply';
  }

  /** The text, or words for what is none. */
  get summary() {
    return this.text ?? this.#fileName ?? (this.element.matches('.media') ? t('image') : this.#content.textContent);
  }

  /** The message as it is copied together with others. */
  get plainText() {
    return `${this.#label.textContent}: ${this.#content.querySelector('img')?.alt ?? this.summary}`;
  }

  /** The address of the bridged server from which the message has come, or null. */
  get #via() {
    return bridgeOf(this.#uid);
  }

  /** Whether the uid only begins like that of a bridge. The page then shows the uid, and not the name that the message claims. */
  get #isFalseBridge() {
    return this.#uid !== undefined && !isSender(this.#uid) && this.#via === null;
  }

  /** `time` is the element for `at`. */
  setTime(at, time) {
    this.at = at;
    this.#footer.querySelector('time')?.remove();
    this.#footer.insertBefore(time, this.#footer.querySelector('.tick'));
  }

  /** Takes an amendment. Returns false, and changes nothing, if that does not count (spec/chat.md). */
  amend(amendment) {
    const { sender, reference: { kind, text } } = amendment;
    if (sender !== this.sender || (kind === 'correction' && this.text === null)) return false;
    if (kind === 'correction') this.#setVersions([...this.#versions, { target: amendment.#target, text }]);
    if (!this.isTakenBack) this.#showAmended(kind, text);
    return true;
  }

  /** Takes `includes` of the event `deleted`. Returns whether that concerns this message or one of its edits. */
  applyDeletion(includes) {
    const before = this.#versions;
    this.#setVersions(before.filter(({ target }) => !includes(target)));
    const isShorter = this.#versions.length < before.length;
    if (this.isDeleted) return isShorter;
    if (this.isAmendment ? includes(this.firstId) || (isShorter && this.#versions.length === 0) : includes(this.#target)) {
      this.#showDeleted();
      return true;
    }
    if (isShorter && !this.isTakenBack) { // the last version that remains is the text again
      this.#showAmended('correction', this.#versions.at(-1).text);
      if (!this.isAmendment && this.#versions.length === 1) this.#footer.querySelector('.corrected').remove();
    }
    return isShorter;
  }

  /** Removes the quotation that a reply contains. */
  dropQuote() {
    this.reference.quote = '';
    this.showQuote(undefined);
  }

  #setVersions(versions) {
    this.#versions = versions;
    this.element.classList.toggle('gone', versions.length === 0);
  }

  #showDeleted() {
    this.isDeleted = true;
    this.#whole = this.#frame = this.#fileName = null;
    this.reference &&= { ...this.reference, text: '', quote: '' };
    this.#setVersions(this.targets.map((target) => ({ target, text: null })));
    this.#showAmended('takeBack');
  }

  /** Shows an amendment that does not count as an ordinary text. */
  showWhole() {
    Object.assign(this, { text: this.#whole, reference: null, isTakenBack: false });
    this.#setVersions([{ target: this.#target, text: this.text }]);
    this.element.classList.remove('taken-back');
    this.#footer.querySelector('.corrected')?.remove();
    this.#showText();
  }

  /** Shows what a reply refers to: that Message, or without one, what the reply quotes. */
  showQuote(quoted) {
    this.element.querySelector('.quote')?.remove();
    if (this.isTakenBack || (quoted === undefined && this.reference.quote === '')) return;
    const content = quoted === undefined ? quoteParts(null, this.reference.quote) : quoteParts(quoted.author, quoted.summary);
    this.#label.after(Object.assign(button('quote', () => this.#actions.goTo(quoted), ...content), { disabled: quoted === undefined }));
  }

  /** Looks again for the sender of a text, after a name was announced. Returns whether it is that one. */
  recognise(name) {
    if (this.#frame === null || readText(this.#frame, this.#client.names).name !== name) return false;
    this.#readText(this.#frame);
    this.#showName();
    if (name === this.#client.name && this.element.matches('.past') && this.#via === null) this.element.classList.add('own');
    return true;
  }

  /** Shows the state of an own message. */
  showSending() {
    const { state, size, accepted } = this.outgoing;
    const line = this.element.querySelector('.sending');
    this.element.dataset.sending = state;
    line.textContent = state === 'sent' ? '' : t(state, bytesText(size));
    const waits = this.#client.hasEntries && (state === 'pending' || this.#client.unsure.includes(this.outgoing));
    this.#showMark(accepted ? 'arrived' : waits ? 'waits' : null);
    if (state === 'doubt') line.append(' ', button('link', () => this.#actions.resend(this.outgoing), t('sendAgain')));
    if (state === 'pending' && this.text === null) line.append(' ', button('link', () => this.#actions.cancel(this), t('cancel')));
    clearInterval(this.#ticking);
    if (this.text === null && state === 'sent' && !accepted) this.#showProgress(line);
  }

  /** Frees the memory of images and files. */
  release() {
    clearInterval(this.#ticking);
    for (const url of this.#urls.splice(0)) URL.revokeObjectURL(url);
  }

  #readText(frame) {
    Object.assign(this, readText(frame, this.#client.names, this.outgoing === null ? this.#uid : this.#client.name));
    if (this.#isFalseBridge) [this.name, this.text] = [this.#uid, frame];
    this.#frame = this.name === null ? frame : null;
    this.#whole = this.text;
    this.reference = this.sender === null ? null : readReference(this.text);
    if (this.isAmendment) return this.#showAmended(this.reference.kind, this.reference.text);
    this.text = this.reference?.text ?? this.text;
    // UTF-16 that contains only ASCII letters is also valid UTF-8, so it arrives as a text.
    if (!this.text.includes('\0') || !this.#showGuessedText(new TextEncoder().encode(this.text))) this.#showText();
  }

  #showAmended(kind, text) {
    this.isTakenBack = kind === 'takeBack';
    this.text = this.isTakenBack ? t(this.isDeleted ? 'deleted' : 'takenBack') : text;
    this.#showText();
    this.#footer.querySelector('.corrected')?.remove();
    if (!this.isTakenBack) return this.#footer.prepend(element('span', 'corrected', t('corrected')));
    this.release();
    this.element.querySelector('.quote')?.remove();
    this.element.classList.remove('media');
    this.element.classList.add('taken-back');
    this.#content.firstChild.classList.add('odd');
  }

  #showText() {
    this.#content.replaceChildren(textElement(this.text));
    this.element.classList.toggle('emoji', isEmoji(this.text));
  }

  #readBinary(frame) {
    const file = readFile(frame, this.#uid);
    const image = readImage(frame, this.#uid);
    this.name = (file ?? image)?.name ?? (isSender(this.#uid) ? this.#uid : null);
    if (this.#isFalseBridge) this.name = this.#uid;
    if (file !== null) {
      this.#showFile(file);
    } else if (image !== null) {
      this.#content.append(...this.#imageElements(image));
    } else if (!this.#showGuessedText(frame)) {
      this.#fileName = t('binary');
      this.#content.append(this.#downloadLink(new Blob([frame]), `message.${extensionOf(frame)}`, t('binary')));
    }
  }

  /** Shows bytes as text, with a download in case the encoding was guessed wrongly. Returns false if they are no text. */
  #showGuessedText(bytes) {
    const text = guessText(bytes);
    if (text === null) return false;
    this.text = text;
    this.#showText();
    this.#content.append(this.#downloadLink(new Blob([bytes]), 'message.txt', t('original')));
    return true;
  }

  #showName() {
    const { name, element: { dataset } } = this;
    dataset.name = name === null ? '' : `.${name}`;
    dataset.via = this.#via ?? '';
    dataset.hue = hueOf(this.author);
    this.element.firstChild.replaceWith(face('avatar', this.author));
    this.#label.replaceChildren(name === null ? t('unknownSender') : nameElement(name));
    if (this.#via !== null) this.#label.append(element('span', 'via', ...parts('via', nameElement(this.#via))));
  }

  /** `mark`: 'arrived', 'waits' or null. */
  #showMark(mark) {
    const tick = this.#footer.querySelector('.tick');
    tick.hidden = mark === null;
    label(tick, t(mark ?? 'waits'));
    tick.dataset.mark = mark ?? '';
  }

  /** Until the receipt comes. Without entries, until the message has left the browser. */
  #showProgress(line) {
    const { size } = this.outgoing;
    const [bar, words] = [make('progress', { max: size }), element('span')];
    words.setAttribute('aria-hidden', 'true');
    const tick = () => {
      const bytes = this.#client.progressOf(this.outgoing);
      if (bytes > 0) [bar.value, words.textContent] = [bytes, t('progress', bytesText(bytes), bytesText(size))];
      if (bytes < size || this.#client.hasEntries) return;
      clearInterval(this.#ticking);
      line.replaceChildren();
    };
    line.append(label(bar, t('waits')), words);
    this.#ticking = setInterval(tick, PROGRESS_MS);
  }

  #urlOf(blob, type) {
    this.#urls.push(URL.createObjectURL(blob.slice(0, blob.size, type)));
    return this.#urls.at(-1);
  }

  /** A blob has the origin of the page. With this type, no browser opens it as a page. */
  #downloadLink(blob, fileName, title = fileName) {
    const words = element('span', 'words', element('b', '', element('bdi', '', title)), element('small', '', bytesText(blob.size)));
    const link = element('a', 'file', icon('paper'), words, icon('save', t('download')));
    this.element.classList.add('saved');
    return Object.assign(link, { href: this.#urlOf(blob, 'application/octet-stream'), download: fileName });
  }

  #showFile({ file, fileName }) {
    const blob = new Blob([file]);
    this.#fileName = fileName;
    this.#content.append(this.#downloadLink(blob, fileName));
    const type = PLAYABLE.get(/\.(\w+)$/.exec(fileName)?.[1].toLowerCase());
    if (type === undefined) return;
    const player = make(type.split('/')[0], { controls: true, preload: 'none', src: this.#urlOf(blob, type) });
    player.addEventListener('error', () => player.remove());
    this.#content.prepend(player);
  }

  /** The image, or the reason why it is not shown and a download. */
  #imageElements({ file, type }) {
    const [size, blob, name] = [sizeOf(file), new Blob([file]), this.author];
    const instead = (reason) => {
      this.#fileName = reason;
      return [element('p', 'odd', reason), this.#downloadLink(blob, `message.${type.split('/')[1]}`, t('image'))];
    };
    if (size === null) return instead(t('imageUnreadable'));
    if (size[0] * size[1] > PIXELS_MAX) return instead(t('imageHuge', ...size));
    const [src, alt] = [this.#urlOf(blob, type), name === null ? t('image') : t('imageFrom', shortName(name))];
    const img = make('img', { src, alt, decoding: 'async' });
    [img.width, img.height] = scaled(...size, PREVIEW);
    const open = button('picture', () => this.#actions.open({ src, alt, sender: name, type, at: this.at }), img);
    img.addEventListener('error', () => {
      open.replaceWith(...instead(t('imageUnreadable')));
      this.element.classList.remove('media');
    });
    this.element.classList.add('media');
    return [open];
  }
}

/**
 * The times and the headings of days in a conversation. Each has all its forms, of which one is shown. Screen readers would
 * announce a text that changes on the next day, for each message.
 */
export class Days {
  #root;
  #today = 0; // when update() was called last
  #headings = new Map(); // day -> its heading, in the order of the conversation

  constructor(root) {
    this.#root = root;
  }

  /** Brings headings and times up to date when another day has begun. */
  update() {
    const today = dayOf(Date.now());
    if (today === this.#today) return;
    this.#today = today;
    for (const [day, heading] of this.#headings) this.#showHeading(day, heading);
    for (const time of this.#root.querySelectorAll('time')) this.#showDate(time);
  }

  /** The element for a Unix time in ms. */
  time(at) {
    this.update();
    const date = new Date(at);
    const made = element('time', '', element('span', '', timeText(at, at)), element('span', '', timeText(at, 0)));
    Object.assign(made, { dateTime: date.toISOString(), title: date.toLocaleString() });
    made.setAttribute('aria-live', 'off');
    this.#showDate(made);
    return made;
  }

  /** Puts a heading above the first entry of a day. Days only go forward: a late entry stays where it is, and shows its date. */
  head(entry, at) {
    this.update();
    const day = dayOf(at);
    const isAbove = ([, heading]) => heading.compareDocumentPosition(entry) & Node.DOCUMENT_POSITION_FOLLOWING;
    const [current = -Infinity] = [...this.#headings].reverse().find(isAbove) ?? [];
    if (day > current) {
      const heading = this.#headings.get(day) ?? element('h2', 'day'); // one further down moves up
      heading.setAttribute('aria-live', 'off');
      heading.replaceChildren(...[t('today'), t('yesterday'), dayText(day, this.#today)].map((text) => element('span', '', text)));
      this.#showHeading(day, heading);
      this.#headings.set(day, heading);
      (entry.previousElementSibling?.matches('.line') ? entry.previousElementSibling : entry).before(heading);
    }
    const time = entry.querySelector('time');
    if (time === null) return;
    time.dataset.day = Math.max(day, current);
    this.#showDate(time);
  }

  /** An entry has left the conversation. It may be a heading. */
  forget(entry) {
    for (const [day, heading] of this.#headings) if (heading === entry) this.#headings.delete(day);
  }

  #showHeading(day, heading) {
    const shown = day === this.#today ? 0 : day === dayOf(this.#today, -1) ? 1 : 2;
    [...heading.children].forEach((text, at) => { text.hidden = at !== shown; });
  }

  /** A time has its date unless it is of the day of its heading, or without one, of today. */
  #showDate(time) {
    const isPlain = dayOf(Date.parse(time.dateTime)) === Number(time.dataset.day ?? this.#today);
    [time.firstChild.hidden, time.lastChild.hidden] = [!isPlain, isPlain];
  }
}
