// SPDX-License-Identifier: MPL-2.0
//
// Interprets messages that are neither clean UTF-8 nor a file with a name. Scripts send such
// messages, for example text in a Windows encoding, or a PDF from `curl -T`.

/** Larger messages are only offered for download. */
const TEXT_BYTES_MAX = 1024 * 1024;

/** Western European text consists mostly of ASCII. Random bytes do not. */
const NON_ASCII_SHARE_MAX = 0.4;

/** In UTF-16, the letters from Latin to Arabic have a high byte up to this value. */
const ALPHABET_HIGH_BYTE_MAX = 0x06;
const ALPHABET_SHARE_MIN = 0.8;

/** Signatures of files that scripts often send, and their extensions. */
const EXTENSIONS = [
  ['%PDF-', 'pdf'],
  ['PK\x03\x04', 'zip'],
  ['\x1f\x8b', 'gz'],
  ['\x89PNG', 'png'],
  ['\xff\xd8\xff', 'jpg'],
];

/**
 * Returns the file name extension that fits a message, or `bin`.
 *
 * @param {Uint8Array} bytes
 */
export function extensionOf(bytes) {
  const head = String.fromCharCode(...bytes.subarray(0, 8));
  return EXTENSIONS.find(([signature]) => head.startsWith(signature))?.[1] ?? 'bin';
}

/** @type {(text: string, pattern: RegExp) => number} */
const count = (text, pattern) => text.length - text.replace(pattern, '').length;

/**
 * Recognizes UTF-16 by its byte order mark, or else by its small high bytes.
 *
 * @param {Uint8Array} bytes
 * @returns {string | undefined} The name of the encoding.
 */
function utf16Of(bytes) {
  if (bytes[0] === 0xff && bytes[1] === 0xfe) return 'utf-16le';
  if (bytes[0] === 0xfe && bytes[1] === 0xff) return 'utf-16be';
  if (bytes.length < 4) return undefined;
  return ['utf-16be', 'utf-16le'].find((_, offset) => {
    const high = bytes.filter((__, at) => at % 2 === offset);
    const letters = high.filter((byte) => byte <= ALPHABET_HIGH_BYTE_MAX);
    return high.includes(0) && letters.length >= high.length * ALPHABET_SHARE_MIN;
  });
}

/**
 * Decodes damaged UTF-8 or Windows-1252. Returns null if the bytes look like neither.
 *
 * @param {Uint8Array} bytes
 */
function decodeNarrow(bytes) {
  const utf8 = new TextDecoder().decode(bytes);
  const invalid = count(utf8, /\ufffd/g);
  const nonAscii = count(utf8, /\P{ASCII}/gu);
  // Other encodings rarely form valid UTF-8 sequences. A cut leaves up to three bytes at the start.
  const invalidInside = count(utf8.replace(/^\ufffd{1,3}|\ufffd$/g, ''), /\ufffd/g);
  if (invalid === 0 || nonAscii - invalid > invalidInside) return utf8;
  const western = new TextDecoder('windows-1252').decode(bytes);
  if (count(western, /\P{ASCII}/gu) > western.length * NON_ASCII_SHARE_MAX) return null;
  return western.replace(/[\x80-\x9f]/g, '\ufffd'); // unassigned, but letters in DOS code pages
}

/**
 * Returns the text in a message, or null if the message does not look like text. The encoding is
 * a guess, so the caller should also offer the original bytes.
 *
 * @param {Uint8Array} bytes
 * @returns {string | null}
 */
export function guessText(bytes) {
  if (bytes.length > TEXT_BYTES_MAX || extensionOf(bytes) !== 'bin') return null;
  const utf16 = utf16Of(bytes);
  const decoded = utf16 === undefined ? decodeNarrow(bytes) : new TextDecoder(utf16).decode(bytes);
  // C programs end a text with a zero byte.
  const text = decoded?.replace(/\0$/, '').trimEnd() ?? '';
  // eslint-disable-next-line no-control-regex -- logs contain escape sequences for colours
  return text === '' || /[^\P{Cc}\t\n\f\r\x1b]/u.test(text) ? null : text;
}

/**
 * Whether a channel's name could have been derived from a secret (D1.1).
 *
 * @param {string} name
 */
export const isDerivedName = (name) => /^~?[\w-]{21}[AQgw]$/.test(name);

/**
 * Whether a payload has the form of an encrypted message (D1.2).
 *
 * @param {string | Uint8Array | null} data
 */
export const looksSealed = (data) =>
  data instanceof Uint8Array && data.length >= 38 && data.subarray(16, 21).join() === '64,0,0,0,0';
