// SPDX-License-Identifier: MPL-2.0
//
// The images that are about to be sent, in a strip above the field for a message.

import { readImage, writeImage } from './chat.js';
import { button, element, icon, label } from './dom.js';
import { emit } from './events.js';
import { prepare } from './images.js';
import { t } from './strings.js';
import { bytesText } from './text.js';

const FILES_MAX = 20; // in one go
const TRAILER_MAX = 1024; // bytes kept free for what follows a file in its frame

export class Attachments {
  /** Whether all files of the last take() are in the strip. While they are being prepared, it is pending. */
  ready = Promise.resolve(true);

  #list = Object.assign(element('ul'), { id: 'attached', hidden: true });
  #progress = Object.assign(element('p'), { id: 'preparing' });
  #files = new Map(); // entry -> { bytes, url }

  get elements() {
    return [this.#list, this.#progress];
  }

  get isEmpty() {
    return this.#files.size === 0;
  }

  get isPreparing() {
    return this.#progress.textContent !== '';
  }

  /** Prepares files after those that are being prepared. `most`: bytes of a message. `refuse` gets the reason why a file can't be sent. */
  take(files, most, refuse) {
    this.#progress.textContent = t('preparing');
    const ready = this.ready.then(() => this.#prepare(files, most - TRAILER_MAX, refuse)).finally(() => {
      if (this.ready === ready) this.#progress.textContent = '';
    });
    this.ready = ready;
    return ready;
  }

  /** Adds the file of a frame that was not sent. */
  addFrame(frame) {
    this.#add({ bytes: readImage(frame).file });
  }

  /** Empties the strip. Returns a frame from this sender for each file. */
  empty(sender = '') {
    const files = [...this.#files];
    for (const [entry] of files) this.#remove(entry);
    return files.map(([, { bytes }]) => writeImage(sender, bytes));
  }

  async #prepare(files, most, refuse) {
    let isFine = true;
    for (const [at, file] of files.entries()) {
      if (this.#files.size >= FILES_MAX) {
        refuse(t('tooManyFiles', FILES_MAX));
        return false;
      }
      if (files.length > 1) this.#progress.textContent = t('preparingMany', at + 1, files.length);
      try {
        this.#add({ bytes: await prepare(file, most) });
      } catch (error) {
        refuse(error.message);
        isFine = false;
      }
    }
    return isFine;
  }

  #add({ bytes }) {
    const url = URL.createObjectURL(new Blob([bytes]));
    const remove = button('round plain', () => {
      this.#remove(entry);
      emit('write', null);
    }, icon('close'));
    const picture = Object.assign(element('img'), { src: url, alt: t('image') });
    const entry = element('li', '', picture, element('small', '', bytesText(bytes.length)), label(remove, t('remove')));
    this.#files.set(entry, { bytes, url });
    this.#list.append(entry);
    this.#list.hidden = false;
  }

  #remove(entry) {
    URL.revokeObjectURL(this.#files.get(entry).url);
    this.#files.delete(entry);
    entry.remove();
    this.#list.hidden = this.isEmpty;
  }
}
