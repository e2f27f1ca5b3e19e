// SPDX-License-Identifier: MPL-2.0
//
// Draws one message. Each part is drawn again only if it has changed, so a player keeps playing.

import {
  button,
  element,
  face,
  hueOf,
  icon,
  isTouch,
  label,
  make,
  nameElement,
} from '../base/dom.js';
import { isAmendment } from '../model/entry.js';
import { hasFailed, stateOf } from '../model/outbox.js';
import { parts, t } from '../text/strings.js';
import { bytesText, dayOf } from '../text/text.js';
import { changeDetector, quoteParts } from '../base/elements.js';
import { MessageContent, PROGRESS_MS } from './message-content.js';
import { ReactionsView } from './reactions-view.js';

/**
 * @typedef {import('../model/viewport.js').MessageRow} MessageRow
 * @typedef {import('../model/messages.js').Message} Message
 *
 * @typedef {object} Actions
 * @property {(message: Message, button: HTMLElement) => void} openMenu
 * @property {(picture: import('./message-content.js').Picture) => void} openImage
 * @property {(id: string) => void} goTo
 * @property {(message: Message, text: string) => void} react
 * @property {(message: Message) => void} load
 * @property {(view: MessageView) => void} loadWhenVisible
 * @property {(row: MessageRow) => void} resend
 * @property {(row: MessageRow) => void} cancel
 * @property {(item: import('../model/outbox.js').Item) => number} progressOf
 */

const UNSTORED_NOTES = { message: 'unstored', change: 'changeUnstored' };
const CLOCK = /** @type {const} */ ({ hour: 'numeric', minute: '2-digit' });
const FORMATS = {
  plain: new Intl.DateTimeFormat(undefined, CLOCK),
  dated: new Intl.DateTimeFormat(undefined, { month: 'short', day: 'numeric', ...CLOCK }),
  full: new Intl.DateTimeFormat(undefined, { dateStyle: 'medium', timeStyle: 'medium' }),
};

/**
 * @param {number} at
 * @param {boolean} isDated
 */
function drawTime(at, isDated) {
  const date = new Date(at);
  const members = { dateTime: date.toISOString(), title: FORMATS.full.format(date) };
  const time = make('time', members, FORMATS[isDated ? 'dated' : 'plain'].format(date));
  time.classList.toggle('dated', isDated);
  time.setAttribute('aria-live', 'off');
  return time;
}

export class MessageView {
  /** @type {HTMLElement} */
  element = element('article', 'message');

  #actions;
  #name = element('span', 'name');
  #body = element('div', 'content');
  #footer = element('footer');
  #sending = element('p', 'sending');
  /** @type {MessageContent | null} */
  #content = null;
  /** @type {ReactionsView | null} */
  #reactions = null;
  #progressTimer = 0;
  #hasChanged = {
    name: changeDetector(),
    quote: changeDetector(),
    content: changeDetector(),
    footer: changeDetector(),
    sending: changeDetector(),
    reactions: changeDetector(),
  };

  /**
   * @param {MessageRow} row
   * @param {Actions} actions
   */
  constructor(row, actions) {
    this.row = row;
    this.#actions = actions;
    const bubble = element(
      'div',
      'bubble',
      this.#name,
      element('div', 'body', this.#body, this.#footer),
    );
    const openMenu = () => actions.openMenu(this.row.message, more);
    /** @type {HTMLElement} */
    const more = label(button('do round plain', openMenu), t('actions'));
    more.setAttribute('aria-live', 'off');
    more.tabIndex = this.element.tabIndex = -1; // the arrow keys lead here
    bubble.addEventListener('click', (/** @type {MouseEvent} */ { target }) => {
      const isControl = /** @type {Element} */ (target).closest('a, button, audio, video');
      if (isTouch() && !isControl && getSelection()?.isCollapsed) openMenu();
    });
    this.element.append(element('span'), bubble, more); // the span becomes the avatar
  }

  /** The message as it is copied together with others. */
  get plainText() {
    const { body, summary } = this.row.message;
    const picture = this.#body.querySelector('img')?.alt;
    const text = picture === undefined ? summary : [picture, body].filter(Boolean).join(': ');
    return `${this.#name.textContent}: ${text}`;
  }

  /** @param {MessageRow} row */
  update(row) {
    this.row = row;
    const { message, item, continues } = row;
    const { classList } = this.element;
    classList.toggle('own', message.isOwn);
    classList.toggle('past', !message.entry.isLive);
    classList.toggle('more', continues);
    classList.toggle('taken-back', message.state !== 'shown');
    classList.toggle('gone', message.versions.length === 0 && item === undefined);
    classList.toggle('mention', message.mentionsUser);
    for (const priority of ['high', 'urgent']) {
      classList.toggle(priority, message.alert?.priority === priority);
    }
    this.#drawName(message);
    this.#drawQuote(message);
    this.#drawContent(message);
    this.#drawFooter(row);
    this.#drawReactions(message);
    this.#drawSending(row);
  }

  release() {
    clearInterval(this.#progressTimer);
    this.#content?.release();
  }

  /** @param {Message} message */
  #drawName({ name, via, author, hasBadge }) {
    if (!this.#hasChanged.name(name, via, hasBadge)) return;
    this.element.dataset.hue = String(hueOf(author));
    this.element.firstChild?.replaceWith(face('avatar', author));
    this.#name.replaceChildren(name === null ? t('unknownSender') : nameElement(name));
    if (hasBadge) this.#name.append(icon('badge', t('reservedName')));
    if (via !== null) this.#name.append(element('span', 'via', ...parts('via', nameElement(via))));
  }

  /** @param {Message} message */
  #drawQuote({ quote }) {
    if (!this.#hasChanged.quote(quote?.author, quote?.text, quote?.isReachable)) return;
    this.element.querySelector('.quote')?.remove();
    if (quote === null) return;
    const goTo = () => this.#actions.goTo(quote.id);
    const made = button('quote', goTo, ...quoteParts(quote.author, quote.text || t('original')));
    made.disabled = !quote.isReachable;
    this.#name.after(made);
  }

  /** @param {Message} message */
  #drawContent(message) {
    const { state, text, source } = message;
    const isStub = state === 'shown' && source.data === null;
    const stub = isStub ? [source.payloadState, source.fileName] : [];
    const alert = [message.update?.id, message.alert?.title];
    if (!this.#hasChanged.content(state, text ?? source.data, ...alert, ...stub)) return;
    const hadFocus = this.#body.contains(document.activeElement);
    this.#content?.release();
    this.#content = new MessageContent(message, {
      openImage: this.#actions.openImage,
      load: () => this.#actions.load(this.row.message),
    });
    this.#body.replaceChildren(...this.#content.elements);
    for (const style of ['emoji', 'media', 'saved']) {
      this.element.classList.toggle(style, style === this.#content.style);
    }
    if (hadFocus) this.element.focus({ preventScroll: true });
    if (isStub && source.payloadState === undefined) this.#actions.loadWhenVisible(this);
  }

  /** @param {MessageRow} row */
  #drawFooter({ message, item, isStoring, isDated }) {
    const { entry, update, isOwn, isEdited, isCleared, isResolved, mentionsUser } = message;
    const hasArrived =
      (entry.server !== '' || entry.outgoing?.accepted) && entry.unstored !== 'message';
    const mark = !isOwn ? null : item || isStoring ? 'waits' : hasArrived ? 'arrived' : '';
    const change = isCleared
      ? 'cleared'
      : isResolved
        ? 'resolved'
        : update
          ? 'updated'
          : 'corrected';
    const note = isEdited && t(change);

    // An alert shows when it fired, if the page still has that version, and when it last changed.
    const time = update?.time ?? entry.time;
    const first = message.versions[0];
    const fired = update && first && !isAmendment(first) ? first.time : null;
    if (!this.#hasChanged.footer(time, fired, isDated, note, mentionsUser, mark)) return;

    const needsDate = (/** @type {number} */ at) =>
      isDated || dayOf(at) !== dayOf(entry.time ?? at);
    const spansDays = fired !== null && time !== null && dayOf(fired) !== dayOf(time);
    this.#footer.replaceChildren(
      ...(mentionsUser ? [icon('at', t('mentionsYou'))] : []),
      ...(fired === null ? [] : [drawTime(fired, spansDays || needsDate(fired)), '–']),
      ...(note ? [element('span', 'corrected', note)] : []),
      ...(time === null ? [] : [drawTime(time, spansDays || needsDate(time))]),
    );
    if (mark === null) return;
    const tick = label(
      make('span', { className: 'tick', hidden: mark === '' }),
      t(mark || 'waits'),
    );
    tick.setAttribute('role', 'img');
    tick.dataset.mark = mark;
    this.#footer.append(tick);
  }

  /** @param {Message} message */
  #drawReactions({ reactions }) {
    if (this.#reactions === null && reactions.length === 0) return;
    if (!this.#hasChanged.reactions(JSON.stringify(reactions))) return;
    if (this.#reactions === null) {
      this.#reactions = new ReactionsView((text) => this.#actions.react(this.row.message, text));
      this.element.append(this.#reactions.element);
    }
    this.#reactions.update(reactions);
  }

  /** @param {MessageRow} row */
  #drawSending({ message: { entry }, item }) {
    const note = entry.unstored && UNSTORED_NOTES[entry.unstored];
    const last = entry.uploadToken === undefined ? entry.outgoing?.state : 'sent';
    const state =
      item === undefined
        ? (note ?? last ?? (this.#sending.parentNode ? 'sent' : undefined))
        : stateOf(item);
    const isAtRisk = item?.isStored === false;
    const isUpload = item?.ticket !== undefined;
    if (!this.#hasChanged.sending(state, isAtRisk, isUpload, item === undefined)) return;
    if (state === undefined) return;
    const line = this.#sending;
    const action = (/** @type {'resend' | 'cancel'} */ name, /** @type {string} */ key) =>
      line.append(
        ' ',
        button('link', () => this.#actions[name](this.row), t(key)),
      );
    clearInterval(this.#progressTimer);
    this.element.dataset.sending = state;
    this.element.append(line);
    const key =
      state === 'pending' && isAtRisk
        ? 'notStored'
        : state === 'refused'
          ? 'messageRefused'
          : state;
    line.textContent = state === 'sent' ? '' : t(key, bytesText(entry.size));
    if (state === 'doubt') action('resend', 'sendAgain');
    if (item === undefined) return;
    if (state === 'sent' && entry.kind === 'binary') this.#drawProgress(item);
    if (state === 'pending' || (isUpload && ['sent', 'checking'].includes(state)))
      action('cancel', 'cancel');
    if (hasFailed(item)) action('cancel', 'discard');
  }

  /** @param {import('../model/outbox.js').Item} item */
  #drawProgress(item) {
    const { size } = item.entry;
    const [bar, words] = [make('progress', { max: size }), element('span')];
    words.setAttribute('aria-hidden', 'true');
    this.#sending.append(label(bar, t('waits')), words);
    this.#progressTimer = setInterval(() => {
      const bytes = this.#actions.progressOf(item);
      if (bytes === 0) return;
      bar.value = bytes;
      words.textContent = t('progress', bytesText(bytes), bytesText(size));
    }, PROGRESS_MS);
  }
}
