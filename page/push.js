// SPDX-License-Identifier: MPL-2.0
//
// The service worker and the subscription of this device at its push service. Needs no document.

import { load, store } from './storage.js';
import { t } from './strings.js';

const KEY_BYTES = 65;

const bytesOf = (base64url) => Uint8Array.from(atob(base64url.replaceAll('-', '+').replaceAll('_', '/')), (letter) => letter.charCodeAt(0));

export class Push {
  /** { endpoint, p256dh, auth }, or null. It is stored, so that the first join need not wait for update(). */
  subscription;
  isChecked = false; // update() was called

  #folder;
  #item;
  #updated = Promise.resolve();

  /** `folder`: the URL of `/mles/`. A worker at `/` would take over a web site that the host adds later. */
  constructor(folder) {
    [this.#folder, this.#item] = [folder, `mles.push${folder.pathname}`];
    this.reload();
  }

  /** Another window may have changed the subscription. */
  reload() {
    this.subscription = load('localStorage', this.#item);
  }

  /** The registration of the worker, if there is one. */
  async registration() {
    try {
      return await navigator.serviceWorker.getRegistration(this.#folder.href);
    } catch {
      return undefined; // plain HTTP, or a private window
    }
  }

  /** Subscribes, unless the subscription is there and fits the server's key. Browsers drop subscriptions without a word. */
  update() {
    this.isChecked = true;
    return this.#enqueue(async () => {
      const { pushManager } = await this.#register();
      const key = await this.#fetchKey();
      if (key === null || pushManager === undefined) return this.#keep(null);
      let subscription = await pushManager.getSubscription();
      if (subscription === null || String(new Uint8Array(subscription.options.applicationServerKey)) !== String(key)) {
        this.#keep(null);
        await subscription?.unsubscribe();
        subscription = await pushManager.subscribe({ userVisibleOnly: true, applicationServerKey: key });
      }
      const { endpoint, keys: { p256dh, auth } } = subscription.toJSON();
      this.#keep({ endpoint, p256dh, auth });
    });
  }

  /** Ends the subscription for all channels. The push service then tells the server to forget the device. */
  end() {
    return this.#enqueue(async () => {
      this.#keep(null);
      const subscription = await (await this.registration()).pushManager.getSubscription();
      await subscription?.unsubscribe();
    });
  }

  /** Tells the worker whether this device has a channel without a secret. A worker can't read localStorage. */
  notePlain(channel, isPlain) {
    const key = `${this.#folder}?${new URLSearchParams({ channel })}`;
    globalThis.caches?.open('mles').then((cache) => (isPlain ? cache.put(key, new Response()) : cache.delete(key))).catch(() => {});
  }

  /** After a failure, `subscription` tells what is left, and the next start tries again. */
  #enqueue(run) {
    this.#updated = this.#updated.then(run).catch(() => {});
    return this.#updated;
  }

  #keep(subscription) {
    this.subscription = subscription;
    store('localStorage', this.#item, subscription);
  }

  /** `serviceWorker.ready` would not do: it never comes for the page at `/`. */
  async #register() {
    const script = new URL(`worker.js?${new URLSearchParams({ text: t('aMessage') })}`, this.#folder);
    const registration = await navigator.serviceWorker.register(script.href);
    const worker = registration.active ?? registration.installing ?? registration.waiting;
    while (registration.active === null && worker.state !== 'redundant') {
      await new Promise((resolve) => { worker.addEventListener('statechange', resolve, { once: true }); });
    }
    return registration;
  }

  /** The server's public key, or null if it does not push. */
  async #fetchKey() {
    const answer = await fetch(new URL('push-key', this.#folder), { cache: 'no-store', redirect: 'manual' });
    const text = answer.status === 200 ? (await answer.text()).trim() : '';
    return /^[\w-]+$/.test(text) && text.length === Math.ceil(KEY_BYTES * 4 / 3) ? bytesOf(text) : null;
  }
}
