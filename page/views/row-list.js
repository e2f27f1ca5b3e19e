// SPDX-License-Identifier: MPL-2.0
//
// Keeps the children of the conversation's element equal to the rows of a viewport.

import { MessageView } from './message-view.js';
import { NoticeView } from './notice-view.js';

/** @typedef {import('../model/viewport.js').Row} Row */

export class RowList {
  /** @type {MessageView[]} In their order. */
  messages = [];

  #root;
  #sizeObserver;
  #actions;
  /** @type {Map<string, MessageView | NoticeView>} */
  #views = new Map();
  /** The `order` of the newest entry that was drawn. Screen readers announce only later ones. */
  #newest = -Infinity;
  #frame = 0;

  /**
   * @param {HTMLElement} root
   * @param {ResizeObserver} sizeObserver Observes each message, because a player may change its size.
   * @param {import('./message-view.js').Actions} actions
   */
  constructor(root, sizeObserver, actions) {
    this.#sizeObserver = sizeObserver;
    this.#root = root;
    this.#actions = actions;
  }

  /**
   * @param {Row[]} rows
   * @param {import('./notice-view.js').Context} context
   */
  draw(rows, context) {
    const root = this.#root;
    const hadFocus = root.contains(document.activeElement);
    if (rows.some((row) => this.#isOldNews(row))) this.#silence();
    const keys = new Set(rows.map(({ key }) => key));
    for (const [key, view] of this.#views) if (!keys.has(key)) this.#remove(key, view);
    this.messages = [];
    let next = root.firstElementChild;
    for (const row of rows) {
      const view = this.#update(row, context);
      if (view instanceof MessageView) {
        // A notice may have moved. Moving the message instead would take its focus.
        while (view.element.isConnected && next !== null && !next.matches('.message')) {
          const notice = next;
          next = next.nextElementSibling;
          notice.remove();
        }
        this.messages.push(view);
      }
      if (view.element === next) next = next.nextElementSibling;
      else root.insertBefore(view.element, next);
    }
    if (hadFocus && !root.contains(document.activeElement)) root.focus({ preventScroll: true });
  }

  clear() {
    for (const [key, view] of this.#views) this.#remove(key, view);
    [this.messages, this.#newest] = [[], -Infinity];
    this.#silence();
  }

  /**
   * Whether a row is about to be added although it has not just arrived.
   *
   * @param {Row} row
   */
  #isOldNews(row) {
    if (row.type !== 'message' || row.item !== undefined || this.#views.has(row.key)) return false;
    return !row.message.entry.isLive || row.message.entry.order <= this.#newest;
  }

  /** Screen readers ignore what is added until the browser has drawn it. */
  #silence() {
    this.#root.setAttribute('aria-live', 'off');
    cancelAnimationFrame(this.#frame);
    this.#frame = requestAnimationFrame(() => {
      this.#frame = requestAnimationFrame(() => this.#root.setAttribute('aria-live', 'polite'));
    });
  }

  /**
   * @param {Row} row
   * @param {import('./notice-view.js').Context} context
   */
  #update(row, context) {
    const known = this.#views.get(row.key);
    if (row.type === 'message') {
      const view = known instanceof MessageView ? known : new MessageView(row, this.#actions);
      if (view !== known) this.#sizeObserver.observe(view.element);
      view.update(row);
      this.#views.set(row.key, view);
      this.#newest = Math.max(this.#newest, row.message.entry.order);
      return view;
    }
    const view = known instanceof NoticeView ? known : new NoticeView(row);
    view.update(row, context);
    this.#views.set(row.key, view);
    return view;
  }

  /**
   * @param {string} key
   * @param {MessageView | NoticeView} view
   */
  #remove(key, view) {
    view.release();
    this.#sizeObserver.unobserve(view.element);
    view.element.remove();
    this.#views.delete(key);
  }
}
