// SPDX-License-Identifier: MPL-2.0
//
// The times and the headings of days in a conversation. Each has all its forms, of which one is shown. Screen readers would
// announce a text that changes on the next day, for each message.

import { element } from './dom.js';
import { t } from './strings.js';
import { dayOf, dayText, timeText } from './text.js';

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
