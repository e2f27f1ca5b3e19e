// SPDX-License-Identifier: MPL-2.0
//
// The command with which the server's operator invites someone to a channel.

/**
 * `mles invite` reads commas and asterisks as syntax, but decodes percent signs. Without quotation
 * marks, spaces or invisible characters, the name also survives every shell.
 *
 * @param {string} channel
 */
export function inviteCommand(channel) {
  const encode = (/** @type {string} */ character) =>
    [...new TextEncoder().encode(character)]
      .map((byte) => `%${byte.toString(16).toUpperCase().padStart(2, '0')}`)
      .join('');
  const name = channel.replace(/^-|[^\p{L}\p{N}._/-]|\p{DI}/gu, encode);
  return `mles invite friend --channel ${/^[\w./-]+$/.test(name) ? name : `'${name}'`}`;
}
