// SPDX-License-Identifier: MPL-2.0

/** What is wrong with a name for a chat, as a sentence; '' if nothing is. */
export function nameFault(name: string): string;
/** The frame in which somebody says something. */
export function writeText(name: string, text: string): string;
/** Whether the `uid` of a message is its sender: not if it is undefined, or the address of a bridged server. */
export function isSender(uid: string | undefined): boolean;
/** Who said it, and what. The name is `uid` if that is a sender; otherwise one of `names` that the text begins with, or null. */
export function readText(frame: string, names: Set<string>, uid?: string): { name: string | null; text: string };
/** A reply to the entry `id`, its correction, or its taking back. `quote` is the entry in words, for a reply. */
export interface Reference { kind: 'reply' | 'correction' | 'takeBack'; id: string; text?: string; quote?: string }
/** The text for writeText(). */
export function writeReference(reference: Reference): string;
/** The reference in a text of readText(), or null. A correction or taking back counts only from the sender of the entry `id`. */
export function readReference(text: string): Required<Reference> | null;
/** The frame in which somebody sends an image file. */
export function writeImage(name: string, file: Uint8Array): Uint8Array;
/** Who sent an image: `uid` if that is a sender, otherwise the name in the frame. Null if the frame is not one. */
export function readImage(frame: Uint8Array, uid?: string): { name: string | null; type: string; file: Uint8Array } | null;
/** The frame in which somebody sends any other file. */
export function writeFile(name: string, fileName: string, file: Uint8Array): Uint8Array;
/** Who sent a file, and its name without folders and control characters. Null if the frame is not one. Ask this before readImage(). */
export function readFile(frame: Uint8Array, uid?: string): { name: string | null; fileName: string; file: Uint8Array } | null;
/** The media type of a PNG, JPEG, GIF or WebP file, or null. */
export function imageType(bytes: Uint8Array): string | null;

// For alerts.js. These functions are not part of the stable interface.
export function withTrailer(file: Uint8Array, ...texts: string[]): Uint8Array;
export function splitLast(bytes: Uint8Array, most: number): [Uint8Array, string] | null;
export function plainFileName(name: string): string;
