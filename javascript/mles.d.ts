// SPDX-License-Identifier: MPL-2.0

/**
 * When a message was sent:
 * - `history`: before this client joined
 * - `missed`: while this client was disconnected
 * - `live`: now
 */
export type When = 'history' | 'missed' | 'live';

/**
 * - `idle`: connect() was not called, or close() or abort() was
 * - `connecting`: until the server answers the header
 * - `joined`: on the channel. A server that says nothing for a second may still refuse the name
 * - `waiting`: disconnected; tries again in `retryIn` ms
 * - `closed`: disconnected; does not try again
 * - `refused`: the server does not accept the name (4000, 4002), the channel (4000) or the key (4001), also after the join
 */
export type Status = 'idle' | 'connecting' | 'joined' | 'waiting' | 'closed' | 'refused';

/**
 * - `pending`: waits for a connection
 * - `sent`: handed to a connection. `unsure` has those that may still be lost. With entries, `accepted` tells of its arrival
 * - `checking`: its connection was lost, or does not pass a test; the end of the test or the next connection will tell
 *   whether it arrived
 * - `doubt`: the replay could not tell, or the client has given up; resend() sends it again
 * - `large`: larger than the server takes
 * - `refused`: the server has refused it, so nobody gets it; see `reason`
 */
export type Sending = 'pending' | 'sent' | 'checking' | 'doubt' | 'large' | 'refused';

/** A message of this client. */
export interface Message {
  readonly data: string | Uint8Array;
  /** In bytes. */
  readonly size: number;
  readonly state: Sending;
  /** The server's words, if the state is `refused`. A private channel does not report them. */
  readonly reason?: string;
  /** A server with entries has confirmed it. */
  readonly accepted: boolean;
  /** Of its entry, once it is accepted. Undefined if the receipt is lost, for example because the history has evicted it. */
  readonly id?: string;
  /** When the server accepted it, in ms of Unix time. Defined together with `id`. */
  readonly time?: number;
}

/** How the server identifies an entry, even on a private channel. */
export interface Envelope {
  readonly id: string;
  /** When the server accepted the entry, in microseconds of Unix time. */
  readonly ts: number;
  /** Present if the entry's place in the history differs from `ts`, because some clock was ahead. Sort by `position ?? ts`. */
  readonly position?: number;
  /** Stays the same if the sender repeats the message under a new id, after a crash of the server. */
  readonly sent?: string;
}

/** What a server with entries tells about a message or a join. All are undefined on other servers. */
export interface Entry {
  /** Such as `4f1c09ab77e2.813`. It is the same for all members, on every server of a network. */
  readonly id?: string;
  /** When the server accepted it, in ms of Unix time. */
  readonly time?: number;
  readonly envelope?: Envelope;
}

export interface MlesMessageEvent extends Event, Entry {
  readonly data: string | Uint8Array;
  readonly when: When;
  /** The name under which the sender joined, or the address (`wss://…`) of a bridged server. Undefined without entries. */
  readonly uid?: string;
}

/** A message without its payload. Request the payload from `messagesUrl()`, followed by `/` and the id. */
export interface StubEvent extends Event, Required<Entry> {
  readonly when: When;
  readonly uid: string;
  /** Of the payload, in bytes. */
  readonly size: number;
  readonly kind: 'text' | 'binary';
  /** The server no longer has the payload. */
  readonly expired: boolean;
}

export interface JoinEvent extends Event, Entry {
  readonly name: string;
  readonly when: When;
}

export interface AcceptedEvent extends Event {
  readonly message: Message;
  /** Undefined if the receipt is lost. */
  readonly envelope?: Envelope;
}

export interface LiveEvent extends Event {
  /** The number of frames in the replay. After a reconnect with entries, that has only the new ones. */
  readonly count: number;
}

export interface StatusEvent extends Event {
  readonly status: Status;
  /** The close code, if a connection has ended. */
  readonly code?: number;
  /** What the server says about it. */
  readonly reason?: string;
  /** The cause as a sentence. */
  readonly text?: string;
  /** Whether the connection that has ended was ever open. */
  readonly opened?: boolean;
  /** Milliseconds until the next try. */
  readonly retryIn?: number;
}

export interface SendingEvent extends Event {
  readonly message: Message;
  /** Set if the message is sent again: before or after all others that wait. */
  readonly moved: 'first' | 'last' | null;
}

/** The ids from `SERVER.low` to `SERVER.high`. */
export interface Range {
  readonly server: string;
  readonly low: number;
  readonly high: number;
}

export interface DeletedEvent extends Event {
  /** At most 100 ranges. They may contain messages that this client has never received, or that an earlier event has reported. */
  readonly ranges: readonly Range[];
  /** Whether the ranges contain an id or an own message. */
  includes(target: string | Message): boolean;
}

/**
 * - `deleted`: the server has deleted the message, and has stored the deletion
 * - `unstored`: the server has deleted the message, but could not store the deletion, so a restart may undo it
 * - `expired`: the message was already older than the channel's retention
 */
export type Deletion = 'deleted' | 'unstored' | 'expired';

/** The error of delete(). */
export interface DeletionError extends Error {
  /**
   * - `forbidden`: this client may not delete the message (403, or 401 for a key that is no longer valid)
   * - `limited`: this client has deleted too many messages in the last minute (429)
   * - `unknown`: the server does not know the message, or hides it from this key (404)
   * - `unsupported`: the server is too old, or no HTTP address can contain the channel's name
   * - `failed`: the server has not confirmed the deletion, which may or may not have happened
   */
  readonly reason: 'forbidden' | 'limited' | 'unknown' | 'unsupported' | 'failed';
  /** The HTTP status, if there was an answer. */
  readonly status?: number;
}

export interface Events {
  /** Somebody else sent a message. */
  message: MlesMessageEvent;
  /** The options `stubs` or `liveStubs` have left out the payload of a message. */
  stub: StubEvent;
  /** Somebody joined. Nobody is told who leaves. */
  join: JoinEvent;
  /** The history is over. */
  live: LiveEvent;
  status: StatusEvent;
  /** The state of an own message has changed. */
  sending: SendingEvent;
  /** A server with entries has accepted an own message. */
  accepted: AcceptedEvent;
  /** The server has lost an accepted message in a crash, and has accepted it again, possibly under a new id. */
  reaccepted: AcceptedEvent;
  /** The server reports that its archive has stored an accepted message. */
  stored: Event & { readonly message: Message };
  /** An accepted message was delivered, but may not be stored: the server says so, or the client has stopped waiting for its report. */
  unstored: Event & { readonly message: Message };
  /** The client has reached its send rate, so the server delays its messages. Fires only for the first delay. */
  slowed: Event;
  /** Messages may be missing. Fires before the replay that lacks them, or when the server learns of a loss. Requires entries. */
  gap: Event;
  /** Messages were deleted on the server. */
  deleted: DeletedEvent;
  /** With the option `watchKey`: the client has joined, or `access`, `rights` or `moderate` has changed. */
  access: Event;
}

/** What a key allows (spec/introspection.md). */
export interface KeyDescription {
  rules: { name?: string; permissions: string[]; channels: string[]; prefixes: string[] }[];
  /** Whether the rules with `read` and `write` also cover private channels. */
  private: boolean;
  /** Changes whenever `rules` or `private` changes. */
  access: string;
  /** The name that the key is bound to, unless the channel allows as much under any name. */
  name?: string;
}

/**
 * Asks the server what a key allows. Resolves to null if the server is too old, or has no key file. The error of a rejected
 * promise has the close code as `code`, which is 4001 for a wrong or expired key.
 */
export function describeKey(link: string | URL, options?: Pick<Options, 'key' | 'channel' | 'WebSocket'>): Promise<KeyDescription | null>;

export interface Options {
  /** Enables the event `access`. Default: false. */
  watchKey?: boolean;
  /** Default: that of the link, or else the one that the key is bound to. A name that comes with the link's key wins, unless this is that name with `-2` to `-9`. */
  name?: string;
  /** Default: that of the link. */
  channel?: string;
  /** Lets the user's devices share the name. 1 to 64 bytes, different on each device. The name must be bound, or `person` equal. */
  device?: string;
  /** A secret of 16 to 64 bytes that all devices of the user have. On a private channel, the default comes from its secret. */
  person?: string;
  /** The key, if the server wants one. Only delete() sends the key itself; a join sends a hash. Default: that of the link. */
  key?: string;
  /**
   * Whether the server marks the end of the history (`Mles-Live: 1`). Without a mark, a short pause ends it. Default: the client
   * finds out, at once with the package 'ws', and else after 8 s or more.
   */
  marked?: boolean;
  /** Whether to try again if the first connection fails. Default: true. */
  retryFirst?: boolean;
  /** The first replay starts at this many messages before the end. Older servers ignore it. */
  last?: number;
  /** The first replay starts at this Unix time in ms. With `last`, the later start counts. */
  start?: number;
  /** Every replay contains at most this many messages. The client skips older messages without a `gap`. Older servers ignore it. */
  replayLimit?: number;
  /** In a replay, a message of more bytes fires `stub` instead of `message`. Requires `replayLimit`. */
  stubs?: number;
  /** A live message above 64 KiB also fires `stub`, if the server has archived it. Requires `stubs`. */
  liveStubs?: boolean;
  /** The `position` of an earlier client. It overrides `last` and `start`. */
  position?: string | null;
  /** `false` for a client that only sends: it asks for no history, and fires no `message`, `join`, `gap` or `deleted`. Default: true. */
  receive?: boolean;
  /** `false` limits the replay after a reconnect to the server's window, with a `gap` if that is too short. Default: true. */
  catchUp?: boolean;
  /** Whether `deleted` also reports the deletions from before the first join. Default: false. */
  allDeletions?: boolean;
  /** The function with which delete() sends its request. Default: the global `fetch`. */
  fetch?: (url: string, request: any) => Promise<{ status: number; text(): Promise<string> }>;
  /** The class to connect with, where there is no global one or it does not trust the server's certificate. */
  WebSocket?: new (url: string, protocol: string) => any;
  /** For tests. What is left out is real. */
  clock?: {
    now?(): number;
    date?(): number;
    after?(ms: number, run: () => void): () => void;
    random?(): number;
    reach?(url: string): Promise<boolean>;
    atExit?(check: () => Error | null): () => void;
  };
}

/** Every message was delivered, but the server may not have stored some of them. Don't send them again. */
export class NotStoredError extends Error {
  constructor(count: number);
  /** How many messages may not be stored. The event `unstored` has fired for each of them. */
  readonly count: number;
}

/** A name on a channel. Reconnects by itself, and gives each message once. */
export class Client extends EventTarget {
  /**
   * The URL may lack its scheme: `mles.example:8077`. It may be a link to a channel, or an invitation: `https://…/#channel=…&key=…`.
   * @throws TypeError if the name, the channel or the key cannot be used, the link has a secret, or there is no WebSocket.
   * Also if `last`, `start` or `position` is invalid, or the position belongs to another channel.
   */
  constructor(url: string, options?: Options);
  /** Without the fragment of a link. */
  readonly url: string;
  /** With the option `watchKey`: the current `access` of the key's description, if the server tells it. */
  readonly access?: string;
  /** A name that came with a key takes `-2` to `-9` while other devices have it. */
  readonly name: string;
  readonly channel: string;
  /** May be changed before connect(). */
  key: string;
  /** The options of the same names. A change counts from the next connect() on. */
  device?: string;
  person?: string;
  /** Tells the server that the user has read everything so far, which delays notifications to the user's other devices by 30 s. */
  reportSeen(): Promise<void>;
  /** The bound name that each of at most 50 names belongs to. Free names are left out. */
  ownersOf(names: string[]): Promise<Map<string, string>>;
  /** The member `push` of the header, for Web Push. It counts from the next connect() on. */
  push?: { endpoint: string; p256dh?: string; auth?: string; for: 'all' | 'none'; only?: 'mentions'; left?: string };
  /** False if the header has no room for `push`, and lacks it. */
  readonly fitsPush: boolean;
  readonly status: Status;
  /** What the session may do: by the link at first, and by the answer of a server with entries from `live` on at the latest. */
  readonly rights: 'read' | 'write' | 'read+write';
  /** Whether the history is over. */
  readonly live: boolean;
  /** Whether the last server that has answered has entries: senders, times, ids and receipts. */
  readonly hasEntries: boolean;
  /** The channel's retention: `off`, `latest`, `forever` or a duration such as `7d`. Undefined before the join, and on older servers. */
  readonly keep: string | undefined;
  /** Whether the key may delete the messages of others, as of the last join. */
  readonly moderate: boolean;
  /**
   * A text for the option `position` of a later client, which then continues after the current event. Undefined before the first join,
   * with `receive: false`, and while the client recognizes messages by their content, as on a server without entries.
   */
  readonly position: string | undefined;
  /** Who was announced on the channel or is the `uid` of a message, and this client. */
  readonly names: Set<string>;
  /** The largest message that the server is known to take. Set it if you know the limit. */
  maxBytes: number;
  /** Messages that wait for a connection. */
  readonly unsent: Message[];
  /** Messages that may not have arrived: they have no receipt, nothing was received since, or the next replay will tell. */
  readonly unsure: Message[];
  /** Accepted messages whose storage report has not arrived. */
  readonly storing: Message[];
  /** Connects now. Replaces the connection if there is one. */
  connect(): void;
  /** Tests the connection, and replaces it if it is dead. The client does so by itself: README.md says when. */
  check(): void;
  /**
   * Like finish(), but only events about own messages follow, and it gives up after 30 s if the server cannot be reached. If no code
   * waits for the promise, its error is printed, and makes the exit status of Node.js 1. An error that finish() has reported is not repeated.
   */
  close(): Promise<void>;
  /** Leaves the channel at once, without an error. Messages that have not arrived are lost, unless connect() is called again. */
  abort(): void;
  /**
   * Sends everything, connecting if necessary, and leaves the channel when the server has accepted it. While the server cannot
   * be reached, it goes on trying. Rejected with an Error, which may have a close code as `code`, if something may not have arrived.
   * Also waits for storage reports. Rejected with a NotStoredError if everything has arrived, but `unstored` has fired.
   */
  finish(): Promise<void>;
  /** Closes the connection. The client connects again after a delay, or when connect() is called. */
  interrupt(): void;
  /** Sends now, or when there is a connection. */
  send(data: string | ArrayBuffer | ArrayBufferView): Message;
  /** How many bytes of a message have left this machine, as far as the WebSocket tells. */
  progressOf(message: Message): number;
  /** Sends a message again whose state is `doubt`. */
  resend(message: Message): void;
  /** Gives up a message of `unsent`, without an event. Returns false for any other: a WebSocket can't take back what it has got. */
  cancel(message: Message): boolean;
  /** Before connect(): a message of an earlier client that may not have arrived. It is sent again if the history lacks it; if that can't tell, its state becomes `doubt`. */
  recover(data: string | ArrayBuffer | ArrayBufferView): Message;
  /** Deletes a message on the server, by its id, as send() has returned it, or with the token that has sent it. Requires an earlier join. Rejected with a DeletionError. */
  delete(target: string | Message | { id: string; token: string }): Promise<Deletion>;
  /** The secret with which a later client can delete a message that this one has sent. */
  tokenOf(message: Message): string | undefined;
  /** The number under that token with which a connection has taken a message, until its receipt arrives (E3.3). */
  numberOf(message: Message): number | undefined;
  addEventListener<K extends keyof Events>(type: K, listener: (event: Events[K]) => void, options?: ListenerOptions): void;
  addEventListener(type: string, listener: any, options?: any): void;
  removeEventListener<K extends keyof Events>(type: K, listener: (event: Events[K]) => void): void;
  removeEventListener(type: string, listener: any, options?: any): void;
}

export type ListenerOptions = boolean | { once?: boolean; signal?: AbortSignal };

/** The parts of a link to a channel. `address` is what stands before `#`. What the link lacks is '', except that `pin` is then absent. */
export function parseLink(link: string): { address: string; channel: string; key: string; name: string; isReadOnly: boolean; pin?: string };
/** Whether a link is meant for a private channel, even if it is damaged. Client refuses it: see private.js. */
export function isPrivateLink(link: string): boolean;
/** Finds the link in a text, and undoes what mail programs, messengers and shells do to links. `parseLink` calls it. */
export function repairLink(text: string): string;

// For clients that speak the protocol themselves.

/** The first frame of a session. `live` is the text that the server sends after the history. */
export function headerOf(header: {
  name: string; channel: string; key?: string; live?: string; entries?: string; since?: string; sent?: number; push?: Client['push'];
  last?: number; start?: number; date?: number; stubs?: number; notices?: string;
  device?: string; person?: string; watch?: number; seen?: string; owners?: string[]; stored?: boolean; liveStubs?: boolean;
}): string;
/** The HTTP address of a channel's messages, from `client.url`. Null if no address can contain the channel's name. */
export function messagesUrl(url: string, channel: string): string | null;
/** The value of the HTTP header `Authorization` for a key. */
export function authorizationOf(key: string): string;
/** The content of a stored position. `start` is in microseconds. @throws TypeError if the text is no position. */
export function parsePosition(text: string): { channel: string; ids: { server: string; number: number }[]; start?: number; notices: string };
export function authOf(name: string, channel: string, key?: string): string;
export function siphash24(bytes: Uint8Array): bigint;
/** What is wrong with a name, channel and key, as a sentence; '' if nothing is. */
export function faultOf(header: { name: string; channel: string; key?: string }): string;
/** The name that a text frame announces, or null. */
export function parseAnnouncement(text: string, channel: string): string | null;
export function explainClose(code: number, opened?: boolean, reason?: string): { retry: boolean; text: string };
/** Milliseconds before a try; `random` is from 0 to 1. */
export function retryDelay(tries: number, random: number): number;
/** A number by which a frame is recognised. */
export function fingerprint(frame: string | Uint8Array): number;
/** The items that a whole replay repeats: one for each fingerprint of it, or null for what is new. */
export function recognise<Item extends { key: number; own: unknown }>(items: Item[], replay: number[]): (Item | null)[];
/** Recognises what was there before in a replay that still goes on. */
export class ReplayMatcher<Item extends { key: number; own: unknown }> {
  constructor(items: Item[]);
  take(key: number): Item | null;
}

// For feed.js and private.js. These declarations are not part of the stable interface.
export const CLOCK: { now(): number; after(ms: number, run: () => void): () => void; random(): number };
export class Download {
  constructor(socket: unknown, response: unknown, clock: typeof CLOCK);
  readonly pingIn: number;
  reset(): void;
  keepAlive(): boolean;
}
export class Closing extends Promise<void> {
  static of(outcome: Promise<void>): Promise<void>;
}
export function interruption(): Error;
export function addressOf(text: string): string;
export const SECRET_AS_CHANNEL: string;
export function couldBeSecret(channel: string): boolean;
export function newToken(): string;
export function openSocket(WebSocket: unknown, url: string, pin: string): any;
export function pinOf(link: { pin?: string }): string;
export function splitFrame(frame: string | Uint8Array): [Record<string, any>, (string | Uint8Array)?];
export function warnOfCertificate(text: string, before: string): void;
export function warnOfUnknown(options: object, known: string[]): void;
export function whyUnreachable(url: string, cause: string, pin?: string): string;
