// SPDX-License-Identifier: MPL-2.0

import type { Client, Events, ListenerOptions, Message, MlesMessageEvent, Options, StubEvent, When } from './mles.js';

export interface PrivateMessageEvent extends MlesMessageEvent {
  /** The name inside the message. */
  readonly uid: string;
  /** The sender's clock, in ms of Unix time. */
  readonly time: number;
  /** 32 hexadecimal digits. */
  readonly id: string;
  /** `history` also for a message that is late, or more than five minutes off. */
  readonly when: When;
  /** When the server has delivered it. A server can deliver an old message at any time: do not act on this. */
  readonly arrived: When;
  /** It has come after a later one of its sender. */
  readonly isLate: boolean;
}

export interface PrivateEvents extends Omit<Events, 'message' | 'gap' | 'stub'> {
  message: PrivateMessageEvent;
  /** A message was left out. `description` is the result of `describeStub`, or null if that has failed. */
  stub: Event & Pick<StubEvent, 'when' | 'envelope'> & { readonly description: unknown };
  /** With `missing`: so many messages of a sender are missing or were deleted before the next one, whose `arrived` this is. */
  gap: Event & { readonly missing?: number; readonly arrived?: When };
  /** A message did not open, and was dropped. `count` is their number so far. */
  unreadable: Event & { readonly count: number };
}

export interface PrivateOptions extends Omit<Options, 'channel' | 'stubs'> {
  /** A subclass of Client for the connection. It sees only what the server sees. */
  Client?: typeof Client;
  /** The secret is a personal secret, and the client joins the personal channel (spec/devices.md). */
  isPersonal?: boolean;
  /** As in Client. Requires `describeStub`. */
  stubs?: number;
  /** Gets the server's stub, in which nothing is authenticated (D4.7). Later events wait for the result. */
  describeStub?: (stub: StubEvent) => Promise<unknown>;
}

export interface PrivateClient extends Omit<Client, keyof EventTarget | 'channel' | 'send' | 'recover' | 'ownersOf'> {}

/** A Client on a private channel. */
export class PrivateClient extends EventTarget {
  /** @throws TypeError if the link has no secret or a damaged one, if there is no WebCrypto, and as Client does. */
  constructor(link: string, options?: PrivateOptions);
  /** Of the link, or ''. */
  readonly title: string;
  /** `channel` and `uid` are known. Nothing else has to wait for it. */
  readonly ready: Promise<void>;
  /** The channel and the name as the server knows them. */
  readonly channel: string | undefined;
  readonly uid: string | undefined;
  /** The number of messages that did not open. */
  readonly unreadable: number;
  /** `sealed`: what sealedOf() has returned for this message in an earlier client. Readers drop it if they have it already. */
  send(data: string | ArrayBuffer | ArrayBufferView, sealed?: string): Message;
  /** The bytes of an own message as a text that can be stored. Undefined while it is not sealed, and so has not been sent. */
  sealedOf(message: Message): string | undefined;
  addEventListener<K extends keyof PrivateEvents>(type: K, listener: (event: PrivateEvents[K]) => void, options?: ListenerOptions): void;
  addEventListener(type: string, listener: any, options?: any): void;
  removeEventListener<K extends keyof PrivateEvents>(type: K, listener: (event: PrivateEvents[K]) => void): void;
  removeEventListener(type: string, listener: any, options?: any): void;
}

/** The secret of a new channel, as it stands in a link. Personal keys can create such a channel. It takes up to a second. */
export function newChannelSecret(): Promise<string>;
/** Any secret. On a server with a key file, its channel needs a line there. */
export function newSecret(): string;
/** Whether a link pairs the devices of a person. PrivateClient refuses such a link. */
export function isPairingLink(link: string): boolean;
/** Like parsePrivateLink(), but also accepts a pairing link. */
export function parseSecretLink(link: string): ReturnType<typeof parsePrivateLink>;
/** What the link lacks is ''. @throws TypeError unless it is an undamaged link to a private channel. */
export function parsePrivateLink(link: string): { address: string; secret: string; title: string; key: string; name: string; isReadOnly: boolean; pin?: string };

// For clients that speak the protocol themselves.

/** `session` is hexadecimal. */
export interface Inside { session: string; number: number; clock: number; name: string; data: string | Uint8Array }

/** What a secret opens. What does not open is null. */
export class Keys {
  static of(secret: string): Promise<Keys>;
  readonly channel: string;
  /** The header field `person` of the channel's members. */
  readonly person: string;
  sealName(name: string): Promise<string>;
  openName(uid: string): Promise<string | null>;
  seal(message: Inside): Promise<Uint8Array>;
  open(frame: string | Uint8Array): Promise<(Inside & { id: string }) | null>;
}

/** Notices messages that are repeated, missing or late. */
export class Order {
  /** Takes the id of an own message. Returns whether it is new. */
  note(id: string): boolean;
  /** Takes a stub, which may be the next message of any sender. */
  noteStub(): void;
  /** Null for a repeated message. `isFresh`: it may count as live. */
  take(message: Inside & { id: string }, now: number): { missing: number; isLate: boolean; isFresh: boolean } | null;
}

export function sealedLength(length: number, least: number): number;
