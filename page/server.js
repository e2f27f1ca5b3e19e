// SPDX-License-Identifier: MPL-2.0
//
// What the server tells before a client joins: the response to `healthz`.

import { t } from './strings.js';

const WAIT_MS = 5000;
const NEARLY_FULL = 0.75; // of the bytes of a history: the next photo may not fit

/**
 * Returns null if nothing answers. Something else than the server may, such as a login page: then `isMles` is false. Older
 * servers do not tell the rest, and proxies may drop it: then `needsKey` is undefined, and no limit is known.
 */
async function askServer() {
  const control = new AbortController();
  const timer = setTimeout(() => control.abort(), WAIT_MS);
  try {
    const answer = await fetch('healthz', { cache: 'no-store', redirect: 'manual', signal: control.signal });
    const limit = (name) => Number(answer.headers.get(name) ?? Infinity);
    return {
      status: answer.status,
      isMles: answer.ok && (await answer.text()).startsWith('ok\n'),
      needsKey: { required: true, none: false }[answer.headers.get('Mles-Key')],
      hasKeys: answer.headers.get('Mles-Keys') === '1',
      messages: limit('Mles-History-Messages'),
      bytes: limit('Mles-History-Bytes'),
    };
  } catch {
    return null;
  } finally {
    clearTimeout(timer);
  }
}

/** What is known about the server. */
export const server = {
  hasTold: false, // whether it wants a key
  needsKey: false, // it has one key for all channels
  hasKeys: false, // it has a key for each person, and perhaps open channels
  messages: Infinity, // limits of a history
  bytes: Infinity,
  asked: null, // pending while the server is asked

  ask() {
    this.asked = askServer().then((answer) => {
      if (answer === null) return;
      const { needsKey, hasKeys, messages, bytes } = answer;
      Object.assign(this, { messages, bytes });
      if (needsKey !== undefined) Object.assign(this, { hasTold: true, hasKeys, needsKey: needsKey && !hasKeys });
    });
    return this.asked;
  },
};

/** Why no WebSocket opens, if the server or something in between answers. Null if nothing does. */
export async function explainRefusal() {
  const answer = await askServer();
  if (answer === null || answer.status >= 500) return null; // a proxy does not reach the server either
  return t(answer.isMles ? 'noWebSocket' : 'notMles');
}

/** What a history of so many messages and bytes may lack, by the limits of the server; '' if it has room. */
export function missingText({ messages, bytes }, limits) {
  const isFull = messages >= limits.messages;
  const isHeavy = bytes > limits.bytes * NEARLY_FULL;
  return [
    isFull ? t('historyFull') : '',
    isHeavy ? t('historyHeavy') : '',
  ].filter(Boolean).join(' ');
}
