// SPDX-License-Identifier: MPL-2.0
//
// The part of the service worker that opens the page without a network. `offline.js` stores the
// files, and this script serves them. It is not a module, because Firefox could not load that.
//
// The server decides which version a window gets, and the stored copy decides only if the server is
// unreachable. The window then keeps that version.
//
// The script runs in two scopes: in `/mles/`, where `worker.js` imports it, and by itself in `/`.
// The operator may add a website at `/` at any time. There, the worker redirects to `/mles/` if the
// server is unreachable, and unregisters itself as soon as `/` is not the chat page.

/**
 * The parts of the service worker API that this script uses. TypeScript cannot load their
 * declarations together with those of the DOM.
 *
 * @typedef {object} OfflineScope
 * @property {{ href: string }} location
 * @property {{ scope: string, unregister(): Promise<boolean> }} registration
 * @property {{ matchAll(options: object): Promise<{ id: string }[]> }} clients
 * @property {CacheStorage} caches
 * @property {() => Promise<void>} skipWaiting
 * @property {(type: string, listener: (event: OfflineFetch) => void) => void} addEventListener
 *
 * @typedef {object} OfflineFetch
 * @property {Request} request
 * @property {string} clientId
 * @property {string} [resultingClientId] Missing before Safari 16.
 * @property {(response: Promise<Response>) => void} respondWith
 * @property {(work: Promise<unknown>) => void} waitUntil
 */

{
  const worker = /** @type {OfflineScope} */ (/** @type {unknown} */ (self));
  const { scope } = worker.registration;
  const folder = new URL('.', worker.location.href);
  const isRoot = scope !== folder.href;

  const VERSION = 'Mles-Page';
  const COPY_PREFIX = `mles-page ${folder.pathname} `; // followed by the version, as in offline.js
  const WINDOWS = `mles-windows ${folder.pathname}`;
  const SERVER_WAIT_MS = 3000;
  const LOADING_MS = 60_000; // a window that is still loading is not listed as a client

  /**
   * Returns a stored file. The page must also load if the storage is broken.
   *
   * @param {string} cacheName
   * @param {string} url
   */
  const stored = (cacheName, url) => worker.caches.match(url, { cacheName }).catch(() => undefined);

  /** The HTML of the newest complete copy. A copy is complete if it contains the HTML. */
  const storedPage = async () => {
    const names = await worker.caches.keys().catch(() => []);
    for (const name of names.filter((it) => it.startsWith(COPY_PREFIX)).reverse()) {
      const page = await stored(name, folder.href);
      if (page !== undefined) return page;
    }
    return undefined;
  };

  /**
   * Asks the server for the page. Returns `fallback` if there is one, and if the server fails or
   * is slow. Any other response, such as a redirect to a login page, is returned unchanged.
   *
   * @param {Promise<Response>} network
   * @param {Response | undefined} fallback
   * @returns {Promise<Response>}
   */
  const serverOr = (network, fallback) => {
    if (fallback === undefined) return network;
    return new Promise((resolve) => {
      const timer = setTimeout(() => resolve(fallback), SERVER_WAIT_MS);
      network
        .then((response) => resolve(response.status >= 500 ? fallback : response))
        .catch(() => resolve(fallback))
        .finally(() => clearTimeout(timer));
    });
  };

  /**
   * The Back button would take the HTML of an old version from the browser's cache.
   *
   * @param {Request} request
   */
  const fetchCurrent = (request) =>
    fetch(request.cache === 'force-cache' ? new Request(request, { cache: 'no-cache' }) : request);

  /** @param {Response} response */
  const isForeign = (response) => response.status < 500 && !response.headers.has(VERSION);

  /** @param {string} id */
  const windowKey = (id) => `${folder}?window=${id}`;

  /**
   * Records the version of a window. The browser stops an idle worker, so a variable would not do.
   *
   * @param {string} id Empty if the browser does not tell it. In `/mles/`, the latest page load
   *   then counts.
   * @param {string | null} version
   */
  const setVersion = async (id, version) => {
    if (isRoot && id === '') return;
    const windows = await worker.caches.open(WINDOWS);
    if (version === null) await windows.delete(windowKey(id));
    else await windows.put(windowKey(id), new Response(JSON.stringify([version, Date.now()])));
  };

  /**
   * @param {string} id
   * @returns {Promise<string | undefined>}
   */
  const versionOf = async (id) => {
    let record = await stored(WINDOWS, windowKey(id));
    if (!isRoot) record ??= await stored(WINDOWS, windowKey(''));
    return (await record?.json())?.[0];
  };

  const forgetClosedWindows = async () => {
    const windows = await worker.caches.open(WINDOWS);
    const clients = await worker.clients.matchAll({ includeUncontrolled: true });
    const open = ['', ...clients.map(({ id }) => id)].map(windowKey);
    for (const key of await windows.keys()) {
      if (open.includes(key.url)) continue;
      const [, loadedAt = 0] = (await (await windows.match(key))?.json()) ?? [];
      if (Date.now() - loadedAt > LOADING_MS) await windows.delete(key);
    }
  };

  /** @param {OfflineFetch} event */
  const openPage = async (event) => {
    const network = fetchCurrent(event.request);
    const leaving = network
      .then((it) => isRoot && isForeign(it) && worker.registration.unregister())
      .catch(() => {});
    if (isRoot) event.waitUntil(leaving);
    const { search, hash } = new URL(event.request.url);
    const page = await storedPage();
    const fallback = isRoot && page ? Response.redirect(folder + search + hash, 302) : page;
    const response = await serverOr(network, fallback);
    await setVersion(event.resultingClientId ?? '', response.headers.get(VERSION)).catch(() => {});
    event.waitUntil(forgetClosedWindows().catch(() => {}));
    return response;
  };

  /**
   * Returns a file in the version of the window that asks for it. If that version is gone, the
   * error response names it, so that `version.js` can still detect the upgrade.
   *
   * @param {OfflineFetch} event
   */
  const loadFile = async ({ request, clientId }) => {
    const version = await versionOf(clientId);
    if (version === undefined) return fetch(request);
    const url = folder + request.url.slice(scope.length);
    const response = (await stored(COPY_PREFIX + version, url)) ?? (await fetch(request));
    if ((response.headers.get(VERSION) ?? version) === version) return response;
    return new Response(null, { status: 410, headers: { [VERSION]: version } });
  };

  /**
   * Messages, files of users and `/healthz` never pass through the worker. Neither do the requests
   * of a website, which have a referrer. If they have none, `loadFile` forwards them unchanged.
   *
   * @param {Request} request
   */
  const isFileOfPage = ({ url, destination, referrer }) => {
    const name = url.startsWith(scope) && !(isRoot && referrer) ? url.slice(scope.length) : '';
    const isLoaded = ['script', 'style', 'image'].includes(destination);
    return name === 'version.json' || (isLoaded && /^[\w./-]+\.(js|css|svg)$/.test(name));
  };

  worker.addEventListener('install', () => worker.skipWaiting());
  worker.addEventListener('fetch', (event) => {
    const { request } = event;
    if (request.method !== 'GET') return;
    if (request.mode === 'navigate' && request.url.replace(/[?#].*/, '') === scope) {
      event.respondWith(openPage(event));
    } else if (isFileOfPage(request)) {
      event.respondWith(loadFile(event));
    }
  });
}
