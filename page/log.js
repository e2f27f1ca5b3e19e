// SPDX-License-Identifier: MPL-2.0
//
// The conversation: draws what a Client gives, and knows what has been read. Nothing received is taken for HTML.

import { Days } from './days.js';
import { element, nameElement } from './dom.js';
import { Message, messageOf } from './message.js';
import { ReplayMatcher, fingerprint } from './mles.js';
import { dayOf, isProgram } from './text.js';

const ENTRIES_MAX = 2000;
const BYTES_MAX = 64 * 1024 * 1024; // of messages shown
const READ_MAX = 500; // messages remembered as read
const END = 40; // px from the end that count as being there
const ANCHORS = CSS.supports('overflow-anchor', 'auto'); // what is read stays in place when something above it changes

/** `actions`: those of a Message, and scrolled() when following changes. */
export class Log {
  following = true; // shows the end, and stays there
  fresh = 0; // messages below what is seen
  days;

  #root;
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
  #lineDue = true; // the next message of somebody else is the first new one
  #line = element('p', 'line', 'New');
  #quiet = new Set(); // names that joined and have not written since

  constructor(root, actions) {
    this.#root = root;
    this.days = new Days(root);
    this.#actions = actions;
    root.addEventListener('scroll', () => {
      const atEnd = root.scrollHeight - root.scrollTop - root.clientHeight < END;
      if (atEnd || root.scrollTop < this.#top) this.follow(atEnd); // new entries do not count as scrolling up
      this.#top = root.scrollTop;
    });
    root.addEventListener('copy', (event) => {
      const messages = [...root.querySelectorAll('.message')].filter((entry) => getSelection().containsNode(entry.querySelector('.bubble'), true));
      if (messages.length < 2) return;
      event.preventDefault();
      event.clipboardData.setData('text/plain', messages.map((entry) => messageOf(entry).plainText).join('\n'));
    });
    new ResizeObserver(() => this.following && this.toEnd()).observe(root);
  }

  get isEmpty() {
    return this.#root.querySelector('.message') === null;
  }

  /** Begins a conversation. `read` is what save() gave before the page was reloaded. */
  begin(client, read = null) {
    [...this.#root.children].forEach((entry) => this.#remove(entry));
    this.#own.clear();
    this.#quiet.clear();
    this.#client = client;
    this.#liveEntry = null;
    this.#before = read?.messages ?? [];
    this.#read = new ReplayMatcher(this.#before);
    this.#resumed = this.#before.length > 0;
    this.#place = read?.place ?? null;
    this.#lineDue = true;
    this.follow(true);
  }

  /** What has been read, to be given to begin(). */
  save() {
    const messages = [...this.#root.querySelectorAll('.message')].slice(-READ_MAX);
    const top = this.#root.getBoundingClientRect().top;
    const place = this.following ? undefined : messages.find((entry) => entry.getBoundingClientRect().bottom > top);
    const unread = new Set(this.fresh === 0 ? [] : messages.filter((entry) => !entry.matches('.own')).slice(-this.fresh));
    return {
      messages: messages.map((entry) => {
        const { key, at } = messageOf(entry);
        return { key, at, own: entry.matches('.own'), unread: unread.has(entry) };
      }),
      place: place ? messageOf(place).key : null,
    };
  }

  // What the client tells

  /** A new connection: its replay is inserted before what is not sent yet. */
  connecting() {
    this.#liveEntry = this.#own.get(this.#client.unsent[0]) ?? null;
    this.#lineDue = true;
  }

  /** The history is over. */
  live(returning) {
    const resumed = this.#resumed;
    this.#resumed = false;
    if (returning || resumed) this.#lineDue = document.hidden; // the replay is read, or has the line
    const place = this.#place === null ? undefined
      : [...this.#root.querySelectorAll('.message')].find((entry) => messageOf(entry).key === this.#place);
    this.#place = null;
    const first = place ?? (resumed || returning ? this.#line : null);
    if (first?.parentNode !== this.#root || !this.following) return;
    const top = first.offsetTop - this.#root.offsetTop;
    if (place === undefined && this.#root.scrollHeight - top <= this.#root.clientHeight) return; // all new ones are seen
    this.follow(false);
    this.#root.scrollTop = this.#top = top;
    this.fresh = [...this.#root.querySelectorAll('.line ~ .message:not(.own)')].length;
    this.#actions.scrolled();
  }

  /** Says above the first message what is missing there; '' for nothing. */
  above(text) {
    if (text === '' || this.isEmpty) return;
    this.#root.prepend(element('p', 'above', text));
    if (this.following) this.toEnd();
  }

  /** The history does not reach back to the lost connection (E2.2). */
  gap() {
    if (this.#lastBefore(this.#liveEntry)?.matches('.gap')) return;
    this.#append(element('p', 'gap', 'Messages may be missing here.'), this.#liveEntry);
  }

  /** The page is not looked at: what comes next is new. */
  unseen() {
    this.#lineDue = true;
  }

  /**
   * A message of somebody else, or an own one of the history; `uid` and `time` are undefined without entries. Returns
   * { name, text, isNew }; text is null for an image.
   */
  message(data, when, { uid, time }) {
    const known = when === 'history' ? this.#read.take(fingerprint(data)) : null;
    const past = when !== 'live';
    const { element: entry, name, text } = this.#newMessage(data, time ?? (past ? known?.at ?? null : Date.now()), { past, uid });
    const own = entry.matches('.own');
    const isRead = known !== null && !known.unread;
    const isNew = !own && !isRead && (when !== 'history' || this.#resumed);
    if (isRead) { // what came before it is older
      this.#removeLine();
      this.#lineDue = true;
    }
    if (isNew && this.#lineDue) this.#drawLine(past ? this.#liveEntry : null);
    this.#append(entry, past ? this.#liveEntry : null);
    if (time !== undefined) this.#headDay(entry, time);
    if (!past) this.#liveEntry ??= entry;
    if (isNew && !this.following) this.fresh += 1;
    this.#quiet.delete(name);
    this.#actions.scrolled();
    return { name, text, isNew };
  }

  /** A message that is being sent. */
  sending(message, at = Date.now()) {
    const entry = this.#newMessage(message.data, at, { outgoing: message }).element;
    this.#own.set(message, entry);
    this.#append(entry);
    this.#liveEntry ??= entry;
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
    if (entry?.parentNode !== this.#root) return;
    if (moved) {
      const next = entry.nextElementSibling;
      const first = this.#own.get(this.#client.unsent[0]) ?? null;
      this.#root.insertBefore(entry, moved === 'first' && first !== entry ? first : null);
      if (moved === 'first' && this.#liveEntry === first) this.#liveEntry = entry; // the replay is older
      this.#regroup(next);
      this.#regroup(entry);
    }
    messageOf(entry).showSending();
  }

  /** The server has accepted an own message, and has mostly told when. */
  accepted(message) {
    const entry = this.#own.get(message);
    if (entry?.parentNode !== this.#root) return;
    messageOf(entry).showSending();
    if (message.time === undefined) return;
    messageOf(entry).setTime(message.time, this.days.time(message.time));
    this.#headDay(entry, message.time);
    if (this.following) this.toEnd();
  }

  /** Somebody joined: told once until they write. Programs come and go, and are seen when they write. */
  joined(name, when, time) {
    this.#nameKnown(name);
    if (name === this.#client.name || isProgram(name) || this.#quiet.has(name)) return;
    this.#quiet.add(name);
    const past = when !== 'live';
    const before = past && this.#liveEntry?.parentNode === this.#root ? this.#liveEntry : null;
    const last = this.#lastBefore(before);
    const day = time === undefined ? '' : String(dayOf(time));
    const fits = last?.matches('.note') && last.classList.contains('past') === past && last.dataset.day === day
      && last.firstChild.childElementCount < 20;
    let entry = fits ? last : null;
    if (entry === null) {
      entry = element('p', past ? 'note past' : 'note');
      entry.append(element('span'), ' joined');
      entry.dataset.day = day;
      this.#append(entry, before);
      if (time !== undefined) this.#headDay(entry, time);
      if (!past) this.#liveEntry ??= entry;
    }
    entry.firstChild.append(...(entry.firstChild.childElementCount > 0 ? [', '] : []), nameElement(name));
  }

  // Entries

  #lastBefore(entry) {
    return entry?.parentNode === this.#root ? entry.previousElementSibling : this.#root.lastElementChild;
  }

  /** `at`: Unix time in ms, or null if it is not known. */
  #newMessage(frame, at, about) {
    const message = new Message(frame, { client: this.#client, actions: this.#actions, ...about });
    if (at !== null) message.setTime(at, this.days.time(at));
    return message;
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
    this.#root.insertBefore(entry, before?.parentNode === this.#root ? before : null);
    this.#regroup(entry);
    this.#trim();
    if (!this.following) return;
    cancelAnimationFrame(this.#frame);
    this.#frame = requestAnimationFrame(() => this.following && this.toEnd());
  }

  /** Removes the oldest entries beyond what is kept. */
  #trim() {
    const isFull = () => this.#root.childElementCount > ENTRIES_MAX || this.#bytes > BYTES_MAX;
    if (!isFull()) return;
    const keepsPlace = this.following || ANCHORS;
    const height = keepsPlace ? 0 : this.#root.scrollHeight;
    while (isFull()) {
      const { firstElementChild: first } = this.#root;
      const second = first.nextElementSibling;
      this.#remove(first.matches('.day') && second?.matches(':not(.day)') ? second : first); // a heading stays with its day
    }
    if (!keepsPlace) this.#root.scrollTop = this.#top -= height - this.#root.scrollHeight;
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
      const time = (of) => of.querySelector('time')?.textContent;
      before?.classList.toggle('continued', more && time(before) === time(it)); // one time for both
    }
  }

  /** A history has only the latest announcement of a name, which may follow what was written before. */
  #nameKnown(name) {
    for (const entry of this.#root.querySelectorAll('.message[data-name=""]')) {
      if (messageOf(entry).recognise(name)) this.#regroup(entry);
    }
  }

  // Scrolling

  toEnd() {
    this.#root.scrollTop = this.#root.scrollHeight;
    this.#top = this.#root.scrollTop;
  }

  follow(yes) {
    this.following = yes;
    this.#root.classList.toggle('following', yes);
    if (yes) this.fresh = 0;
    this.#actions.scrolled();
  }
}
