// SPDX-License-Identifier: MPL-2.0
//
// The photos and files that are about to be sent, in a strip above the field for a message.

import { readFile, readImage, writeFile, writeImage } from './chat.js';
import { button, element, emit, icon, label, make } from './dom.js';
import { blankFilm, isPhoto, prepare } from './images.js';
import { server } from './server.js';
import { t } from './strings.js';
import { bytesText } from './text.js';

const FILES_MAX = 20; // in one go
const TRAILER_MAX = 1024; // bytes kept free for what follows a file in its frame

/** What is sent of a File. Throws an Error with a sentence for the user. */
async function read(file, most) {
  const head = new Uint8Array(await file.slice(0, 12).arrayBuffer());
  if (isPhoto(head, file.type)) return { file: await prepare(file, most) };
  if (file.size > most) throw new Error(t('fileTooLarge', bytesText(most)));
  const bytes = new Uint8Array(await file.arrayBuffer());
  return { file: file.type.startsWith('video/') ? blankFilm(bytes) : bytes, fileName: file.name };
}

export class Attachments {
  /** Whether all files of the last take() are in the strip. While they are being prepared, it is pending. */
  ready = Promise.resolve(true);

  #list = make('ul', { id: 'attached', hidden: true });
  #progress = element('span');
  #preparing = make('p', { id: 'preparing', hidden: true }, this.#progress, ' ', button('link', () => this.#cancel(), t('cancel')));
  #files = new Map(); // entry -> { file: its bytes, fileName: undefined for an image, url }
  #cancels = 0;

  get elements() {
    return [this.#list, this.#preparing];
  }

  get isEmpty() {
    return this.#files.size === 0;
  }

  get isPreparing() {
    return !this.#preparing.hidden;
  }

  /** Prepares files after those that are being prepared. `most`: bytes of a message. `refuse` gets the reason why a file can't be sent. */
  take(files, most, refuse) {
    this.#progress.textContent = t('preparing');
    this.#preparing.hidden = false;
    const cancels = this.#cancels;
    const ready = this.ready.then(() => this.#prepare(files, most - TRAILER_MAX, refuse, () => cancels !== this.#cancels)).finally(() => {
      if (this.ready === ready) this.#preparing.hidden = true;
    });
    this.ready = ready;
    return ready;
  }

  /** Adds the file of a frame that was not sent. */
  addFrame(frame) {
    this.#add(readFile(frame) ?? readImage(frame));
  }

  /** Empties the strip. Returns a frame from this sender for each file. */
  empty(sender = '') {
    const files = [...this.#files];
    for (const [entry] of files) this.#remove(entry);
    return files.map(([, { file, fileName }]) => (fileName === undefined ? writeImage(sender, file) : writeFile(sender, fileName, file)));
  }

  async #prepare(files, most, refuse, isCancelled) {
    let isFine = true;
    for (const [at, file] of files.entries()) {
      if (isCancelled()) return false;
      if (this.#files.size >= FILES_MAX) {
        refuse(t('tooManyFiles', FILES_MAX));
        return false;
      }
      if (files.length > 1) this.#progress.textContent = t('preparingMany', at + 1, files.length);
      try {
        const prepared = await read(file, most);
        if (isCancelled()) return false;
        this.#add(prepared);
      } catch (error) {
        refuse(error instanceof DOMException ? t('fileUnreadable') : error.message);
        isFine = false;
      }
    }
    return isFine;
  }

  /** Drops the files that are not prepared yet. The next ones do not wait for them. */
  #cancel() {
    this.#cancels += 1;
    this.ready = Promise.resolve(true);
    this.#preparing.hidden = true;
    emit('write', null);
  }

  #add({ file, fileName }) {
    const url = fileName === undefined ? URL.createObjectURL(new Blob([file])) : '';
    const remove = button('round plain', () => {
      this.#remove(entry);
      emit('write', null);
    }, icon('close'));
    const picture = url === '' ? icon('paper') : make('img', { src: url, alt: t('image') });
    const words = element('div', 'words', element('b', '', fileName ?? ''), element('small', '', bytesText(file.length)));
    if (file.length > server.bytes) words.append(element('small', 'hint', t('fileNotKept')));
    const entry = element('li', 'file', picture, words, label(remove, t('remove')));
    this.#files.set(entry, { file, fileName, url });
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
