// SPDX-License-Identifier: MPL-2.0
//
// Keeps secrets out of the address, and loads the modules for private channels when one is needed.

import { PATH } from './address.js';
import { isPrivateLink } from './mles.js';
import { load, store } from './storage.js';

const ITEM = `mles.secret${PATH}`; // in sessionStorage

/** The address of a private channel has no secret, and no client joins anything with it (D2.2). */
export const privateHashOf = (channel) => `#secret=&id=${channel}`;

export const secrets = {
  page: null, // private-page.js, once it is loaded
  link: load('sessionStorage', ITEM), // the fragment that waits for Join, or null

  async load() {
    this.page ??= await import('./private-page.js');
    return this.page;
  },

  offer(link) {
    this.link = link;
    store('sessionStorage', ITEM, link);
  },

  /** Takes the secret out of a fragment (D2.4). Returns what may stand in the address. */
  hide(hash) {
    if (!isPrivateLink(hash) || /^#secret=(&id=[\w-]{22})?$/.test(hash)) return hash;
    this.offer(hash);
    return '#secret=';
  },
};
