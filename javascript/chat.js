// SPDX-License-Identifier: MPL-2.0
//
// How chat clients write who speaks: spec/chat.md. The server looks into no message. Without entries, anybody can write any name.

const NAME_MAX = 64; // UTF-16 code units
const FILE_NAME_MAX = 255; // the same
const [IMAGE_END, FILE_END] = ['mles', 'file'];

/** What is wrong with a name for a chat, as a sentence; '' if nothing is. */
export function nameFault(name) {
  if (name === '') return 'The name is missing.';
  if (name.length > NAME_MAX) return `The name is longer than ${NAME_MAX} characters.`;
  if (/[\n\r\0]/.test(name)) return 'A name cannot contain a line end.';
  return name.includes(': ') ? 'A name cannot contain a colon followed by a space.' : '';
}

/** The text frame in which somebody says something. */
export function writeText(name, text) {
  return `${name}: ${text}`;
}

/** Whether the `uid` of a message is its sender: not without entries, and not for what has come over a bridge (B1.5). */
export const isSender = (uid) => typeof uid === 'string' && !uid.startsWith('wss://');

/**
 * Who said a text frame, and what: { name, text }. `uid` is that of the message. If it is no sender, the text may begin with
 * one of `names`, a Set of the names announced; otherwise name is null.
 */
export function readText(frame, names, uid) {
  if (isSender(uid)) return { name: uid, text: frame.startsWith(`${uid}: `) ? frame.slice(uid.length + 2) : frame };
  const at = frame.indexOf(': ');
  const name = at > 0 && at <= NAME_MAX ? frame.slice(0, at) : null;
  return name !== null && names.has(name) ? { name, text: frame.slice(at + 2) } : { name: null, text: frame };
}

const VERBS = { reply: 'replies to', correction: 'corrects', takeBack: 'takes back' };
const REFERENCE = /(?:^| )\((replies to|corrects|takes back) ([0-9a-f]{12}\.\d{1,16}|[0-9a-f]{32})\)$/;
const QUOTE_MAX = 80; // characters

/** A text that refers to the entry `id`. `kind`: 'reply', 'correction' or 'takeBack'. `quote`: the entry in words, for a reply. */
export function writeReference({ kind, id, text = '', quote = '' }) {
  const letters = [...quote.slice(0, 4 * QUOTE_MAX).replace(/\s+/g, ' ')];
  const line = kind === 'reply' ? `> ${letters.slice(0, QUOTE_MAX).join('')}${letters.length > QUOTE_MAX ? '…' : ''}\n` : '';
  return `${line}${text}${text === '' ? '' : ' '}(${VERBS[kind]} ${id})`;
}

/**
 * The reference in a text of readText(): { kind, id, text, quote }, or null. A correction or taking back counts only if it has
 * the same sender as the entry `id`, which the caller has to check.
 */
export function readReference(whole) {
  const [end, verb, id] = REFERENCE.exec(whole.slice(-64)) ?? [];
  const kind = Object.keys(VERBS).find((key) => VERBS[key] === verb);
  if (kind === undefined) return null;
  const rest = whole.slice(0, -end.length);
  const [line = '', quote = ''] = (kind === 'reply' && /^> ([^\n]*)\n/.exec(rest)) || [];
  const text = rest.slice(line.length);
  return (text === '') === (kind === 'takeBack') ? { kind, id, text, quote } : null;
}

/** A file, followed by texts with a zero byte before each. */
export function withTrailer(file, ...texts) {
  const trailer = new TextEncoder().encode(`\0${texts.join('\0')}`);
  const frame = new Uint8Array(file.length + trailer.length);
  frame.set(file);
  frame.set(trailer, file.length);
  return frame;
}

/** Splits bytes at their last zero byte: [bytes, text]. Null if the text is not UTF-8, or has more than `most` code units. */
export function splitLast(bytes, most) {
  const at = bytes.lastIndexOf(0);
  if (at === -1 || bytes.length - at > 3 * most + 1) return null;
  try {
    const text = new TextDecoder('utf-8', { fatal: true, ignoreBOM: true }).decode(bytes.subarray(at + 1));
    return text.length <= most ? [bytes.subarray(0, at), text] : null;
  } catch {
    return null;
  }
}

/** What stands before the sender's name in a frame with this end, and the name. Null if the frame has no such trailer. */
function splitSender(frame, end) {
  const [rest, last] = splitLast(frame, end.length) ?? [];
  return last === end ? splitLast(rest, NAME_MAX) : null;
}

/** The binary frame in which somebody sends an image file (a Uint8Array). */
export function writeImage(name, file) {
  return withTrailer(file, name, IMAGE_END);
}

/** Who sent an image, its media type and its file: { name, type, file }. Null for any other binary frame. */
export function readImage(frame, uid) {
  const type = imageType(frame);
  if (type === null) return null;
  const [file, name] = splitSender(frame, IMAGE_END) ?? [];
  return { name: isSender(uid) ? uid : name || null, type, file: name ? file : frame };
}

/** The name of a file without what could mislead: folders, control characters, and those that change the direction of text. */
export const plainFileName = (name) => name.replace(/[\p{Cc}/\\\u061c\u200e\u200f\u202a-\u202e\u2066-\u2069]/gu, '_') || '_';

/** The binary frame in which somebody sends any other file. A long name of the file loses its beginning. */
export function writeFile(name, fileName, file) {
  return withTrailer(file, plainFileName(fileName).slice(-FILE_NAME_MAX), name.length <= NAME_MAX ? name : '', FILE_END);
}

/** Who sent a file, its name and its bytes: { name, fileName, file }. Null for any other binary frame. */
export function readFile(frame, uid) {
  const [rest, name] = splitSender(frame, FILE_END) ?? [];
  const [file, fileName] = (rest && splitLast(rest, FILE_NAME_MAX)) ?? [];
  return file === undefined ? null : { name: isSender(uid) ? uid : name || null, fileName: plainFileName(fileName), file };
}

/** The media type of an image file by its first bytes; null for what is not shown. */
export function imageType(bytes) {
  const starts = String.fromCharCode(...bytes.subarray(0, 12));
  if (starts.startsWith('\x89PNG\r\n\x1a\n')) return 'image/png';
  if (starts.startsWith('\xff\xd8\xff')) return 'image/jpeg';
  if (/^GIF8[79]a/.test(starts)) return 'image/gif';
  return /^RIFF[^]{4}WEBP/.test(starts) ? 'image/webp' : null;
}
