// SPDX-License-Identifier: MPL-2.0
//
// The images that are about to be sent, in a strip above the field for a message.

import { element } from './dom.js';
import { prepare } from './images.js';
import { bytesText } from './text.js';

const IMAGES_MAX = 20; // in one go

export class Attachments {
  /** Whether all files of the last take() are in the strip. While they are being prepared, it is pending. */
  ready = Promise.resolve(true);

  #list;
  #progress;
  #actions;
  #images = new Map(); // entry -> { bytes, url }

  /** `actions`: removed() by the user, and refuse(text) with the reason why a file can't be sent. */
  constructor(list, progress, actions) {
    [this.#list, this.#progress, this.#actions] = [list, progress, actions];
  }

  get isEmpty() {
    return this.#images.size === 0;
  }

  get isPreparing() {
    return this.#progress.textContent !== '';
  }

  /** Prepares files after those that are being prepared. `most`: bytes of an image. */
  take(files, most) {
    const before = this.ready;
    this.#progress.textContent = 'Preparing…';
    this.ready = before.then(() => this.#prepare(files, most)).finally(() => { this.#progress.textContent = ''; });
    return this.ready;
  }

  async #prepare(files, most) {
    let isFine = true;
    for (const [at, file] of files.entries()) {
      if (this.#images.size >= IMAGES_MAX) {
        this.#actions.refuse(`${IMAGES_MAX} images can be sent in one go. Send these first.`);
        return false;
      }
      if (files.length > 1) this.#progress.textContent = `Preparing ${at + 1} of ${files.length}…`;
      try {
        this.add(await prepare(file, most));
      } catch (error) {
        this.#actions.refuse(error.message);
        isFine = false;
      }
    }
    return isFine;
  }

  /** Adds the bytes of an image that is prepared. */
  add(bytes) {
    const [entry, image, remove] = [element('li'), element('img'), element('button', 'quiet', 'Remove')];
    const url = URL.createObjectURL(new Blob([bytes]));
    Object.assign(image, { src: url, alt: 'Image to be sent' });
    remove.type = 'button';
    remove.addEventListener('click', () => {
      this.#remove(entry);
      this.#actions.removed();
    });
    entry.append(image, element('span', '', bytesText(bytes.length)), remove);
    this.#images.set(entry, { bytes, url });
    this.#list.append(entry);
    this.#list.hidden = false;
  }

  #remove(entry) {
    URL.revokeObjectURL(this.#images.get(entry).url);
    this.#images.delete(entry);
    entry.remove();
    this.#list.hidden = this.isEmpty;
  }

  /** Empties the strip. Returns the bytes of each image. */
  empty() {
    const images = [...this.#images];
    for (const [entry] of images) this.#remove(entry);
    return images.map(([, { bytes }]) => bytes);
  }
}
