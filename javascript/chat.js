// SPDX-License-Identifier: MPL-2.0
//
// How chat clients write who speaks: spec/chat.md. The server looks into no message. Without entries, anybody can write any name.

const NAME_MAX = 64; // UTF-16 code units
const END = new TextEncoder().encode('\0mles');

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

/** The binary frame in which somebody sends an image file (a Uint8Array). */
export function writeImage(name, file) {
  const tail = [0, ...new TextEncoder().encode(name), ...END];
  const frame = new Uint8Array(file.length + tail.length);
  frame.set(file);
  frame.set(tail, file.length);
  return frame;
}

/** Who sent an image, its media type and its file: { name, type, file }. Null for any other binary frame. */
export function readImage(frame, uid) {
  const image = splitImage(frame);
  return image !== null && isSender(uid) ? { ...image, name: uid } : image;
}

function splitImage(frame) {
  const type = imageType(frame);
  if (type === null) return null;
  const end = frame.length - END.length;
  const from = END.every((byte, at) => frame[end + at] === byte) ? frame.lastIndexOf(0, end - 1) : -1;
  if (from >= 0) {
    try {
      const name = new TextDecoder('utf-8', { fatal: true, ignoreBOM: true }).decode(frame.subarray(from + 1, end));
      if (name !== '' && name.length <= NAME_MAX) return { name, type, file: frame.subarray(0, from) };
    } catch { /* not UTF-8: nobody's name */ }
  }
  return { name: null, type, file: frame };
}

/** The media type of an image file by its first bytes; null for what is not shown. */
export function imageType(bytes) {
  const starts = String.fromCharCode(...bytes.subarray(0, 12));
  if (starts.startsWith('\x89PNG\r\n\x1a\n')) return 'image/png';
  if (starts.startsWith('\xff\xd8\xff')) return 'image/jpeg';
  if (/^GIF8[79]a/.test(starts)) return 'image/gif';
  return /^RIFF[^]{4}WEBP/.test(starts) ? 'image/webp' : null;
}
