// SPDX-License-Identifier: MPL-2.0
//
// The conversation: draws what a Client gives, and knows what has been read. Nothing received is taken for HTML.

import { element, make, nameElement } from './dom.js';
import { Days, Message, messageOf } from './message.js';
import { ReplayMatcher, fingerprint } from './mles.js';
import { parts, t } from './strings.js';
import { dayOf, isProgram } from './text.js';

const ENTRIES_MAX = 2000;
const ENTRIES_SLACK = 100; // entries above the limit that are removed together, where each removal forces a layout
const BYTES_MAX = 64 * 1024 * 1024; // of messages shown
const READ_MAX = 500; // messages remembered as read
const DELETIONS_MAX = 1000; // notices remembered for the replies and edits that follow them
const NAMES_MAX = 20; // in one line about who joined
const END = 40; // px from the end that count as being there
const ANCHORS = CSS.supports('overflow-anchor', 'auto'); // what is read stays in place when something above it changes

const isAtEnd = (root) => root.scrollHeight - root.scrollTop - root.clientHeight < END;

/** `actions`: those of a Message, and changed() when the messages, their counts or `following` have. */
export class Log {
  root = make('div', { id: 'log', className: 'following', tabIndex: 0 }); // in the document only while it is shown
  days = new Days(this.root);
  following = true; // shows the end, and stays there
  fresh = 0; // messages below what is seen
  unread = 0; // messages since the conversation was looked at
  readBefore = null; // Unix time in ms up to which another window or an earlier page has read, or null

  #actions;
  #client = null;
  #own = new Map(); // own message -> its entry
  #bytes = 0;
  #top = 0; // scroll position
  #frame = 0; // the animation frame that scrolls to the end
  #liveEntry = null; // a replay is inserted before this one
  #before = []; // what was read before the page was loaded
  #read = new ReplayMatcher([]); // the same, to recognise it in the history
  #resumed = false; // something was
  #place = null; // fingerprint of the message that was at the top then, or null for the end
  #newest = null; // the server's time of the newest message
  #readUntil = null; // the same, when everything was read last
  #newestBefore = null; // the same, before the present connection
  #lineDue = true; // the next message of somebody else is the first new one
  #revealDue = false; // the line was drawn where nobody has seen it
  #line = element('p', 'line', t('new'));
  #quiet = new Set(); // names that joined or wrote
  #deletions = []; // `includes` of the last events `deleted`

  constructor(actions) {
    const { root } = this;
    this.#actions = { ...actions, goTo: (message) => this.goTo(message), cancel: (message) => this.#cancel(message) };
    root.setAttribute('role', 'log');
    root.setAttribute('aria-label', t('conversation'));
    root.addEventListener('scroll', () => {
      const atEnd = isAtEnd(root);
      if (atEnd !== this.following && (atEnd || root.scrollTop < this.#top)) this.follow(atEnd); // new entries do not count as scrolling up
      this.#top = root.scrollTop;
    });
    root.addEventListener('copy', (event) => {
      const messages = this.messages.filter(({ element: entry }) => getSelection().containsNode(entry.querySelector('.bubble'), true));
      if (messages.length < 2) return;
      event.preventDefault();
      event.clipboardData.setData('text/plain', messages.map((message) => message.plainText).join('\n'));
    });
    new ResizeObserver(() => this.following && this.toEnd()).observe(root);
  }

  get isEmpty() {
    return this.root.querySelector('.message') === null;
  }

  get messages() {
    return [...this.root.children].map(messageOf).filter(Boolean);
  }

  /** The last Message, or undefined. */
  get latest() {
    let entry = this.root.lastElementChild;
    while (entry !== null && messageOf(entry) === undefined) entry = entry.previousElementSibling;
    return messageOf(entry);
  }

  /** Unix time in ms up to which the messages were read. Null if the server tells no times. */
  get readUntil() {
    this.#noteRead();
    return this.#readUntil;
  }

  /** Begins a conversation. `read` and `readUntil` are what an earlier page has saved. */
  begin(client, read, readUntil) {
    this.clear();
    this.#client = client;
    this.#before = read?.messages ?? [];
    this.#read = new ReplayMatcher(this.#before);
    this.#resumed = this.#before.length > 0 || readUntil !== null;
    this.#place = read?.place ?? null;
    this.readBefore = this.#readUntil = this.#newest = readUntil;
    this.#lineDue = true;
    this.root.setAttribute('aria-live', 'off'); // screen readers do not read out the history
    this.follow(true);
  }

  clear() {
    [...this.root.children].forEach((entry) => this.#remove(entry));
    this.#quiet.clear();
    this.#deletions = [];
    this.#liveEntry = null;
    this.unread = 0;
  }

  /** Puts the conversation into the document, at its first new message or where it was. */
  show(parent) {
    parent.prepend(this.root);
    this.days.update();
    if (this.following) this.toEnd();
    else this.root.scrollTop = this.#top;
    if (this.#client.live) this.#reveal();
    this.seen();
  }

  /** Takes the conversation out of the document. */
  hide() {
    if (this.unread + this.fresh === 0) this.#removeLine();
    this.root.remove();
    this.root.setAttribute('aria-live', 'off');
    this.unseen();
  }

  seen() {
    if (!document.hidden) this.unread = 0;
  }

  /** What has been read, to be given to begin(). */
  save() {
    const messages = this.messages.filter(({ isDeleted }) => !isDeleted).slice(-READ_MAX);
    const { top } = this.root.getBoundingClientRect();
    const place = this.following || !this.root.isConnected ? undefined : messages.find(({ element: entry }) => entry.getBoundingClientRect().bottom > top);
    const count = Math.max(this.fresh, this.unread);
    const unread = count === 0 ? [] : messages.filter(({ isOwn }) => !isOwn).slice(-count);
    return {
      messages: messages.map((message) => ({ key: message.key, at: message.at, own: message.isOwn, unread: unread.includes(message) })),
      place: place?.key ?? null,
    };
  }

  // What the client tells

  /** A new connection: its replay is inserted before what is not sent yet. */
  connecting() {
    this.#liveEntry = this.#own.get(this.#client.unsent[0]) ?? null;
    this.#newestBefore = this.#newest;
    this.unseen();
  }

  /** The history is over. */
  live(returning) {
    const resumed = this.#resumed;
    this.#resumed = false;
    if (returning || resumed) this.#lineDue = !this.#isSeen && this.unread === 0; // the replay is read, or has the line
    if (this.#client.hasEntries) this.#newest ??= 0;
    if (this.root.isConnected) this.#reveal();
  }

  /** Screen readers read out what comes after the conversation is drawn. */
  #announce() {
    requestAnimationFrame(() => requestAnimationFrame(() => this.root.isConnected && this.root.setAttribute('aria-live', 'polite')));
  }

  /** Scrolls to where the reader was before a reload, or to the first new message. */
  #reveal() {
    this.#announce();
    const place = this.messages.find(({ key }) => key === this.#place)?.element;
    const first = place ?? (this.#revealDue ? this.#line : null);
    [this.#place, this.#revealDue] = [null, false];
    if (first?.parentNode !== this.root || !this.following) return;
    const top = first.offsetTop - this.root.offsetTop;
    if (place === undefined && this.root.scrollHeight - top <= this.root.clientHeight) return; // all new ones are seen
    this.fresh = this.root.querySelectorAll('.line ~ .message:not(.own)').length;
    this.root.scrollTop = this.#top = top;
    this.follow(false);
  }

  get #isSeen() {
    return this.root.isConnected && !document.hidden;
  }

  #noteRead() {
    if (this.unread + this.fresh === 0) this.#readUntil = this.#newest;
  }

  /** Says above the first message what is missing there; '' for nothing. */
  above(text) {
    if (text === '' || this.isEmpty) return;
    this.root.prepend(element('p', 'above', text));
    if (this.following) this.toEnd();
  }

  /** The history does not reach back to the lost connection (E2.2), or a sender's numbers skip some (D4.4). */
  gap(isLive, mayBeDeleted) {
    const before = isLive ? null : this.#liveEntry;
    if (this.#lastBefore(before)?.matches('.gap')) return;
    this.#append(element('p', 'gap', t(mayBeDeleted ? 'gapOrDeleted' : 'gap')), before);
  }

  /** Takes `includes` of the event `deleted`. Returns the messages that have changed. */
  deleted(includes) {
    this.#deletions = [...this.#deletions.slice(1 - DELETIONS_MAX), includes];
    const { messages } = this;
    const changed = messages.filter((message) => message.applyDeletion(includes));
    const byId = new Map(messages.map((message) => [message.id, message]));
    for (const reply of messages.filter(({ reference }) => reference?.kind === 'reply')) {
      const [quoted, isDeleted] = [byId.get(reply.reference.id), includes(reply.reference.id)];
      if (isDeleted) reply.dropQuote();
      if (isDeleted || changed.includes(quoted)) reply.showQuote(quoted);
    }
    if (this.following) this.toEnd();
    return changed;
  }

  /** The page is not looked at: what comes next is new. */
  unseen() {
    if (this.unread === 0) this.#lineDue = true;
  }

  /**
   * Takes the event of a message of somebody else, or of an own one of the history. Returns { message, isNew }. `isOld`: it is a
   * private one that the server may be repeating. Then it is new only if it is in order, and newer than what the page had.
   */
  message({ data, when, uid, time, id, isOld, isLate }) {
    const known = when === 'history' ? this.#read.take(fingerprint(data)) : null;
    const past = when !== 'live';
    const message = this.#newMessage(data, time ?? (past ? known?.at ?? null : Date.now()), { past, uid, id });
    const entry = message.element;
    if (this.#amend(message)) return { message, isNew: false };
    if (message.isAmendment) this.#standIn(message);
    const isStale = isOld && known === null && (isLate || time <= (past ? this.#newestBefore : this.#newest));
    const isRead = known === null ? past && !isStale && this.readBefore !== null && time <= this.readBefore : !known.unread;
    const isNew = !message.isOwn && !isRead && !isStale && (when !== 'history' || this.#resumed);
    if (isRead) { // what came before it is older
      this.#removeLine();
      this.#lineDue = true;
      this.unread = 0;
    }
    if (isNew && this.#lineDue) {
      this.#drawLine(past ? this.#liveEntry : null);
      this.#revealDue = past || !this.root.isConnected;
    }
    this.#append(entry, past ? this.#liveEntry : null);
    this.#noteRead();
    if (time !== undefined) {
      this.#headDay(entry, time);
      this.#newest = Math.max(this.#newest, time);
    }
    if (!past) this.#liveEntry ??= entry;
    if (isNew && !this.following) this.fresh += 1;
    if (isNew && !this.#isSeen) this.unread += 1;
    this.#noteName(message.name);
    return { message, isNew };
  }

  /** A message that is being sent. */
  sending(message, at = Date.now()) {
    const { element: entry, isAmendment } = this.#newMessage(message.data, at, { outgoing: message });
    this.#own.set(message, entry);
    this.#append(entry);
    this.#liveEntry ??= entry;
    if (isAmendment) return; // the reader stays at the message that it changes
    this.#lineDue = false;
    this.follow(true);
    this.toEnd();
  }

  /** The state of an own message has changed. */
  sent(message, moved) {
    const entry = this.#own.get(message);
    if (entry === undefined && message.state === 'doubt') { // it was sent before the page was reloaded
      const key = fingerprint(message.data);
      return this.sending(message, this.#before.find((item) => item.key === key)?.at ?? null);
    }
    if (entry?.parentNode !== this.root) return;
    if (moved) {
      const next = entry.nextElementSibling;
      const first = this.#own.get(this.#client.unsent[0]) ?? null;
      this.root.insertBefore(entry, moved === 'first' && first !== entry ? first : null);
      if (moved === 'first' && this.#liveEntry === first) this.#liveEntry = entry; // the replay is older
      this.#regroup(next);
      this.#regroup(entry);
    }
    messageOf(entry).showSending();
  }

  /** The server has accepted an own message, and has mostly told when. */
  accepted(message) {
    const entry = this.#own.get(message);
    if (entry?.parentNode !== this.root) return;
    messageOf(entry).showSending();
    if (this.#amend(messageOf(entry))) { // it stood at the end while it was under way
      this.#takeOut(entry);
    } else if (message.time !== undefined) {
      messageOf(entry).setTime(message.time, this.days.time(message.time));
      this.#headDay(entry, message.time);
    }
    if (this.following) this.toEnd();
    this.#actions.changed();
  }

  /** Somebody joined: told once, and not of who has written. Phones and programs come and go all the time. */
  joined(name, when, time) {
    this.#nameKnown(name);
    if (name === this.#client.name || isProgram(name) || this.#quiet.has(name)) return;
    this.#noteName(name);
    const past = when !== 'live';
    const before = past ? this.#liveEntry : null;
    const last = this.#lastBefore(before);
    const day = time === undefined ? '' : String(dayOf(time));
    const fits = last?.matches('.note') && last.classList.contains('past') === past && last.dataset.day === day
      && last.firstElementChild.childElementCount < NAMES_MAX;
    let entry = fits ? last : null;
    if (entry === null) {
      entry = element('p', past ? 'note past' : 'note', ...parts('haveJoined', element('span')));
      entry.dataset.day = day;
      this.#append(entry, before);
      if (time !== undefined) this.#headDay(entry, time);
      if (!past) this.#liveEntry ??= entry;
    }
    const names = entry.firstElementChild;
    names.append(...(names.childElementCount > 0 ? [', '] : []), nameElement(name));
  }

  // Entries

  #noteName(name) {
    this.#quiet.add(name);
    if (this.#quiet.size > ENTRIES_MAX) this.#quiet.delete(this.#quiet.values().next().value);
  }

  #lastBefore(entry) {
    return entry?.parentNode === this.root ? entry.previousElementSibling : this.root.lastElementChild;
  }

  /** `at`: Unix time in ms, or null if it is not known. */
  #newMessage(frame, at, about) {
    const message = new Message(frame, { client: this.#client, actions: this.#actions, ...about });
    if (at !== null) message.setTime(at, this.days.time(at));
    if (message.reference?.kind !== 'reply') return message;
    if (this.#deletions.some((includes) => includes(message.reference.id))) message.dropQuote();
    message.showQuote(this.messages.find(({ id }) => id === message.reference.id));
    return message;
  }

  /** The page lacks the original of an amendment. On a private channel, only a retraction tells that the original is gone. */
  #standIn(amendment) {
    for (const includes of this.#deletions) amendment.applyDeletion(includes);
    if (!amendment.isTakenBack) return;
    const quotesIt = ({ reference }) => reference?.id === amendment.firstId && reference.quote.startsWith(`${amendment.sender}: `);
    for (const reply of this.messages.filter(quotesIt)) reply.dropQuote();
  }

  /** Applies a correction or a taking back to its message. Returns whether it did; if not, it is a message itself. */
  #amend(amendment) {
    if (!amendment.isAmendment) return false;
    const { sender, reference: { id } } = amendment;
    const others = this.messages.filter((other) => other !== amendment);
    const standsIn = (other) => other.firstId === id && other.sender === sender && (other.outgoing?.accepted ?? true);
    const target = others.find((other) => other.id === id) ?? others.find(standsIn);
    if (target === undefined) return false;
    if (!target.amend(amendment)) {
      amendment.showWhole();
      return false;
    }
    target.bytes += amendment.bytes; // it keeps the text of each edit
    this.#bytes += amendment.bytes;
    for (const other of others) if (other.reference?.kind === 'reply' && other.reference.id === target.id) other.showQuote(target);
    this.#trim();
    if (this.following) this.toEnd();
    return true;
  }

  #headDay(entry, at) {
    this.days.head(entry, at);
    this.#regroup(entry);
  }

  #drawLine(before) {
    this.#lineDue = false;
    this.#removeLine();
    if (!this.isEmpty) this.#append(this.#line, before);
  }

  #removeLine() {
    const next = this.#line.nextElementSibling;
    this.#line.remove();
    this.#regroup(next);
  }

  #append(entry, before = null) {
    this.#bytes += messageOf(entry)?.bytes ?? 0;
    this.root.insertBefore(entry, before?.parentNode === this.root ? before : null);
    this.#regroup(entry);
    this.#trim();
    if (!this.following) return;
    cancelAnimationFrame(this.#frame);
    this.#frame = requestAnimationFrame(() => this.following && this.toEnd());
  }

  /** Removes the oldest entries beyond what is kept. */
  #trim() {
    const isFull = (slack = 0) => this.root.childElementCount > ENTRIES_MAX + slack || this.#bytes > BYTES_MAX;
    const keepsPlace = this.following || ANCHORS;
    if (!isFull(keepsPlace ? 0 : ENTRIES_SLACK)) return;
    const height = keepsPlace ? 0 : this.root.scrollHeight;
    while (isFull()) {
      const { firstElementChild: first } = this.root;
      const second = first.nextElementSibling;
      this.#remove(first.matches('.day') && second?.matches(':not(.day)') ? second : first); // a heading stays with its day
    }
    if (!keepsPlace) this.root.scrollTop = this.#top -= height - this.root.scrollHeight;
  }

  #cancel({ element: entry, outgoing }) {
    if (!this.#client.cancel(outgoing)) return;
    this.#takeOut(entry);
    this.root.focus(); // the button had it
    this.#actions.changed();
  }

  /** Removes an entry from among others. */
  #takeOut(entry) {
    const next = entry.nextElementSibling;
    if (this.#liveEntry === entry) this.#liveEntry = next;
    this.#remove(entry);
    this.#regroup(next);
  }

  #remove(entry) {
    const message = messageOf(entry);
    entry.remove();
    this.days.forget(entry);
    if (message === undefined) return;
    this.#bytes -= message.bytes;
    message.release();
    this.#own.delete(message.outgoing);
  }

  /** An entry that continues what the same person said does not name them again. */
  #regroup(entry) {
    for (const it of [entry, entry?.nextElementSibling]) {
      const before = it?.previousElementSibling;
      if (!it) continue;
      const more = it.matches('.message') && Boolean(before?.matches('.message')) && it.dataset.name !== ''
        && before.dataset.name === it.dataset.name && before.dataset.via === it.dataset.via
        && before.matches('.own') === it.matches('.own');
      it.classList.toggle('more', more);
    }
  }

  /** A history has only the latest announcement of a name, which may follow what was written before. */
  #nameKnown(name) {
    for (const entry of this.root.querySelectorAll('.message[data-name=""]')) {
      if (messageOf(entry).recognise(name)) this.#regroup(entry);
    }
  }

  // Scrolling

  /** Scrolls to a message, which gets the focus and a ring. */
  goTo({ element: entry }) {
    if (!entry.isConnected) return;
    const { root } = this;
    root.scrollTop = entry.offsetTop - Math.max(0, root.clientHeight - entry.offsetHeight) / 2;
    this.#top = root.scrollTop;
    this.follow(isAtEnd(root));
    entry.classList.add('found');
    entry.focus({ preventScroll: true });
  }

  toEnd() {
    this.root.scrollTop = this.root.scrollHeight;
    this.#top = this.root.scrollTop;
  }

  follow(yes) {
    this.following = yes;
    this.root.classList.toggle('following', yes);
    if (yes) this.fresh = 0;
    this.#actions.changed();
  }
}
