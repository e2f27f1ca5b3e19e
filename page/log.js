// SPDX-License-Identifier: MPL-2.0
//
// The conversation: draws what a Client gives, and knows what has been read. Nothing received is taken for HTML.

import { isSender, readImage, readText } from './chat.js';
import { PIXELS_MAX, scaled, sizeOf } from './images.js';
import { ReplayMatcher, fingerprint } from './mles.js';
import { bytesText, dayOf, dayText, isEmoji, isProgram, shortName, splitParts, timeText } from './text.js';

const ENTRIES_MAX = 2000;
const BYTES_MAX = 64 * 1024 * 1024; // of messages shown
const TEXT_MAX = 1024 * 1024; // characters shown of one message
const LONG = 5000; // characters of a text that scrolls by itself
const PREVIEW = 384; // pixels of an image
const READ_MAX = 500; // messages remembered as read
const END = 40; // px from the end that count as being there
const ANCHORS = CSS.supports('overflow-anchor', 'auto'); // what is read stays in place when something above it changes

export function element(tag, className = '', text = '') {
  const made = document.createElement(tag);
  if (className !== '') made.className = className;
  made.textContent = text;
  return made;
}

const nameElement = (name) => element('bdi', '', shortName(name));

/** Shows or hides the mark beside an own message: 'arrived', 'waits' or null. */
function setMark(entry, mark) {
  const tick = entry.querySelector('.tick');
  const label = mark === 'arrived' ? 'Arrived at the server' : 'Not confirmed yet';
  Object.assign(tick, { hidden: mark === null, title: label });
  tick.setAttribute('aria-label', label);
  tick.dataset.mark = mark ?? '';
}

/** A message as it is copied together with others. */
function plainText(entry) {
  const [, name, bubble] = entry.children;
  return `${name.textContent}: ${bubble.querySelector('img')?.alt ?? bubble.textContent}`;
}

/** `actions`: resend(message), open(image) with { src, alt, sender, type }, and scrolled() when following changes. */
export class Log {
  following = true; // shows the end, and stays there
  fresh = 0; // messages below what is seen

  #root;
  #actions;
  #client = null;
  #about = new WeakMap(); // entry -> { bytes, url, frame of an unknown sender, via: a bridge or null, own, key, at: Unix time in ms or null }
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
  #today = 0; // when showDay() was called last
  #days = new Map(); // day -> its heading, in the order of the conversation
  #quiet = new Set(); // names that joined and have not written since

  constructor(root, actions) {
    this.#root = root;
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
      event.clipboardData.setData('text/plain', messages.map(plainText).join('\n'));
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
        const { key, at } = this.#about.get(entry);
        return { key, at, own: entry.matches('.own'), unread: unread.has(entry) };
      }),
      place: place ? this.#about.get(place).key : null,
    };
  }

  /** Brings headings and times up to date when another day has begun. */
  showDay() {
    const today = dayOf(Date.now());
    if (today === this.#today) return;
    this.#today = today;
    for (const [day, heading] of this.#days) this.#showHeading(day, heading);
    for (const time of this.#root.querySelectorAll('time')) this.#showDate(time);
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

  /** Puts a heading above the first entry of a day. Days only go forward: a late entry stays where it is, and shows its date. */
  #headDay(entry, at) {
    this.showDay();
    const day = dayOf(at);
    const isAbove = ([, heading]) => heading.compareDocumentPosition(entry) & Node.DOCUMENT_POSITION_FOLLOWING;
    const [current = -Infinity] = [...this.#days].reverse().find(isAbove) ?? [];
    if (day > current) {
      const heading = this.#days.get(day) ?? element('h2', 'day'); // one further down moves up
      heading.setAttribute('aria-live', 'off'); // see #timeElement
      heading.replaceChildren(...['Today', 'Yesterday', dayText(day, this.#today)].map((text) => element('span', '', text)));
      this.#showHeading(day, heading);
      this.#days.set(day, heading);
      (entry.previousElementSibling === this.#line ? this.#line : entry).before(heading);
    }
    const time = entry.querySelector('time');
    if (time !== null) {
      time.dataset.day = Math.max(day, current);
      this.#showDate(time);
    }
    this.#regroup(entry);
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
      : [...this.#root.querySelectorAll('.message')].find((entry) => this.#about.get(entry).key === this.#place);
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
    const key = fingerprint(data);
    const known = when === 'history' ? this.#read.take(key) : null;
    const past = when !== 'live';
    const { entry, name, text } = this.#messageEntry(data, { key, past, uid, at: time ?? (past ? known?.at ?? null : Date.now()) });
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
    const { entry } = this.#messageEntry(message.data, { key: fingerprint(message.data), past: false, at, own: message });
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
    this.#showSending(entry, message);
  }

  /** The server has accepted an own message, and has mostly told when. */
  accepted(message) {
    const entry = this.#own.get(message);
    if (entry?.parentNode !== this.#root) return;
    this.#showSending(entry, message);
    if (message.time === undefined) return;
    this.#about.get(entry).at = message.time;
    entry.querySelector('time')?.remove();
    entry.querySelector('footer').prepend(this.#timeElement(message.time));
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

  #messageEntry(frame, { key, past, at, uid, own = null }) {
    const image = typeof frame === 'string' ? null : readImage(frame, uid);
    const { name, text } = typeof frame === 'string' ? readText(frame, this.#client.names, uid)
      : { name: image?.name ?? (isSender(uid) ? uid : null), text: null };
    const via = uid === undefined || isSender(uid) ? null : uid;
    const isOwn = own !== null || (uid === undefined ? past && name === this.#client.name : uid === this.#client.name);
    const entry = element('article', `message${isOwn ? ' own' : ''}${past ? ' past' : ''}`);
    const about = { bytes: frame.length, url: null, frame: name === null && text !== null ? frame : null, via, own, key, at };
    this.#about.set(entry, about);
    const bubble = element('div', 'bubble');
    if (text !== null) bubble.append(this.#textElement(text));
    else bubble.append(this.#imageElement(image, about) ?? element('p', 'odd', `Binary message of ${bytesText(frame.length)}: encrypted, or not meant for people`));
    const foot = element('footer');
    if (at !== null) foot.append(this.#timeElement(at));
    entry.append(element('span', 'avatar'), element('span', 'name'), bubble, foot);
    entry.firstChild.setAttribute('aria-hidden', 'true');
    this.#setName(entry, name);
    this.#setEmoji(entry, text);
    if (isOwn) {
      foot.appendChild(element('span', 'tick')).setAttribute('role', 'img');
      setMark(entry, uid === undefined ? null : 'arrived');
    }
    if (own !== null) {
      entry.append(element('p', 'sending'));
      this.#showSending(entry, own);
    }
    return { entry, name, text };
  }

  #setName(entry, name) {
    const [avatar, label] = entry.children;
    const { via } = this.#about.get(entry);
    entry.dataset.name = name === null ? '' : `.${name}`;
    entry.dataset.via = via ?? '';
    entry.dataset.hue = name === null ? 'none' : fingerprint(name) >>> 29; // a capital changes these bits, not the last ones
    avatar.textContent = name === null ? '?' : [...shortName(name)][0];
    label.replaceChildren(name === null ? 'Unknown sender' : nameElement(name));
    if (via !== null) label.appendChild(element('span', 'via', ' via ')).append(nameElement(via.slice('wss://'.length)));
  }

  #setEmoji(entry, text) {
    entry.classList.toggle('emoji', text !== null && isEmoji(text));
  }

  #textElement(text) {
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
        const link = element('a', '', part.text ?? part.href);
        made.append(Object.assign(link, { href: part.href, target: '_blank', rel: 'noopener noreferrer nofollow' }));
      }
    }
    if (cut > 0) made.append(`… (${cut} more characters)`);
    if (text === '') made.append('Empty message');
    if (text.length > LONG) made.tabIndex = 0; // it scrolls
    return made;
  }

  #imageElement(image, about) {
    if (image === null) return null;
    const size = sizeOf(image.file);
    const unseen = element('p', 'odd', 'An image that this browser cannot show');
    if (size === null) return unseen;
    if (size[0] * size[1] > PIXELS_MAX) return element('p', 'odd', `Image of ${size[0]} × ${size[1]} pixels: too large to be shown`);
    about.url = URL.createObjectURL(new Blob([image.file], { type: image.type }));
    const open = element('button', 'picture');
    const img = element('img');
    open.type = 'button';
    [img.width, img.height] = scaled(...size, PREVIEW);
    const alt = image.name === null ? 'Image' : `Image from ${shortName(image.name)}`;
    Object.assign(img, { src: about.url, alt, decoding: 'async' });
    img.addEventListener('error', () => open.replaceWith(unseen));
    open.addEventListener('click', () => this.#actions.open({ src: about.url, alt, sender: image.name, type: image.type, at: about.at }));
    open.append(img);
    return open;
  }

  /**
   * The time without and with its date, of which one is hidden. Screen readers would announce the other one on the next day,
   * for each message, if it were part of the live region.
   */
  #timeElement(at) {
    this.showDay();
    const date = new Date(at);
    const made = Object.assign(element('time'), { dateTime: date.toISOString(), title: date.toLocaleString() });
    made.setAttribute('aria-live', 'off');
    made.append(element('span', '', timeText(at, at)), element('span', '', timeText(at, 0)));
    this.#showDate(made);
    return made;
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
    this.#bytes += this.#about.get(entry)?.bytes ?? 0;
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
    const about = this.#about.get(entry);
    entry.remove();
    for (const [day, heading] of this.#days) if (heading === entry) this.#days.delete(day);
    if (about === undefined) return;
    this.#bytes -= about.bytes;
    if (about.url !== null) URL.revokeObjectURL(about.url);
    this.#own.delete(about.own);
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
      const about = this.#about.get(entry);
      const known = about.frame === null ? { name: null } : readText(about.frame, this.#client.names);
      if (known.name !== name) continue;
      about.frame = null;
      if (name === this.#client.name && entry.matches('.past') && about.via === null) entry.classList.add('own');
      this.#setName(entry, name);
      this.#setEmoji(entry, known.text);
      entry.querySelector('.text').replaceWith(this.#textElement(known.text));
      this.#regroup(entry);
    }
  }

  #showSending(entry, message) {
    const texts = {
      pending: 'Waiting to be sent', sent: '', checking: 'Checking whether it arrived',
      doubt: 'May not have arrived', large: `Larger than this server takes (${bytesText(message.size)})`,
    };
    const made = entry.querySelector('.sending');
    entry.dataset.sending = message.state;
    made.textContent = texts[message.state];
    const waits = this.#client.hasEntries && (message.state === 'pending' || this.#client.unsure.includes(message));
    setMark(entry, message.accepted ? 'arrived' : waits ? 'waits' : null);
    if (message.state !== 'doubt') return;
    const again = element('button', 'link', 'Send again');
    again.type = 'button';
    again.addEventListener('click', () => this.#actions.resend(message));
    made.append(' ', again);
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
