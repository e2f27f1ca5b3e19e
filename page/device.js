// SPDX-License-Identifier: MPL-2.0
//
// The browser's storage. The browser may forbid it, and the page works without it.

/** A stored value, or null. `storage` is 'localStorage' or 'sessionStorage'. */
export function load(storage, key) {
  try {
    return JSON.parse(window[storage].getItem(key));
  } catch {
    return null;
  }
}

/** Returns whether the value is stored; null removes it. */
export function store(storage, key, value) {
  try {
    if (value === null) window[storage].removeItem(key);
    else window[storage].setItem(key, JSON.stringify(value));
    return true;
  } catch {
    return false;
  }
}

/** A stored value as a list. */
export const loadList = (storage, key) => [load(storage, key) ?? []].flat();

/** Earlier pages had separate items at `/mles/`. Adds such an item to the common one. */
export function mergeOld(storage, key) {
  const old = loadList(storage, `${key}/mles`);
  if (old.length > 0 && store(storage, key, [...old, ...loadList(storage, key)])) store(storage, `${key}/mles`, null);
}

/** The names of all items. */
export function keysOf(storage) {
  try {
    return Array.from(window[storage], (_, at) => window[storage].key(at));
  } catch {
    return [];
  }
}
