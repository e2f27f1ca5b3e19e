// SPDX-License-Identifier: MPL-2.0
//
// Runs inside the browser, and fills its storage with a sample from tests/stored.

/** @param {string} json */
// eslint-disable-next-line no-unused-vars -- the tests append the call
async function storeSample(json) {
  const bytesOf = (base64) => Uint8Array.from(atob(base64), (letter) => letter.charCodeAt(0));
  const sample = JSON.parse(json, (_, value) => (value?.base64 ? bytesOf(value.base64) : value));
  Object.assign(localStorage, sample.localStorage);
  Object.assign(sessionStorage, sample.sessionStorage);
  const cache = await caches.open('mles');
  for (const path of sample.caches.mles) await cache.put(path, new Response());
  if (sample.indexedDB?.mles === undefined) return;

  const { version, stores } = sample.indexedDB.mles;
  const request = indexedDB.open('mles', version);
  request.onupgradeneeded = () => {
    for (const [name, { keyPath, indexes, records }] of Object.entries(stores)) {
      const store = request.result.createObjectStore(name, { keyPath });
      for (const [index, path] of Object.entries(indexes)) store.createIndex(index, path);
      for (const record of records) store.put(record);
    }
  };
  await new Promise((onsuccess, onerror) => Object.assign(request, { onsuccess, onerror }));
  request.result.close();
}
