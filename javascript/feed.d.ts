// SPDX-License-Identifier: MPL-2.0

import type { ListenerOptions, Range, Status, StatusEvent, When } from './mles.js';

export interface FeedOptions {
  /** How many stored messages of each channel come first. The default is the whole window. */
  last?: number;
  /** Overrides the key in the link. */
  key?: string;
  /** No member sees it. The default is the key's name or `feed`, and a name that is bound to the link's key wins. */
  name?: string;
  /** The `cursor` of an earlier feed. It overrides `last`. */
  cursor?: string | null;
  /** `false` gives up if the first connection fails. */
  retryFirst?: boolean;
  /** The WebSocket class, such as that of the package `ws`. */
  WebSocket?: new (url: string, protocol: string) => any;
}

export interface FeedMessageEvent extends Event {
  readonly channel: string;
  readonly data: string | Uint8Array;
  /** The sender's name, or the address of a bridged server. */
  readonly uid: string;
  /** Unique within the channel. */
  readonly id: string;
  /** When the server accepted the message, in milliseconds of Unix time. */
  readonly time: number;
  readonly when: When;
  readonly cursor: string;
}

export interface FeedDeletedEvent extends Event {
  readonly channel: string;
  readonly ranges: readonly Range[];
  /** Whether the message of this channel with this id is among the deleted ones. */
  readonly includes: (id: string) => boolean;
}

export interface FeedEvents {
  message: FeedMessageEvent;
  deleted: FeedDeletedEvent;
  /** Messages may be missing at this point. */
  gap: Event;
  /** The stored or missed messages are delivered. */
  live: Event;
  status: StatusEvent;
}

/** Reads many channels over one connection, and reconnects by itself. */
export class Feed extends EventTarget {
  /**
   * Throws a TypeError for invalid arguments.
   *
   * @param link The server's address, or an invitation link.
   * @param channels Names, or prefixes that end with `*`. A string is a list as in the key file.
   */
  constructor(link: string | URL, channels: string | readonly string[], options?: FeedOptions);
  readonly url: string;
  readonly name: string;
  /** The channels, as the server receives them. */
  readonly list: string;
  /** `joined` means that the server has confirmed the feed. */
  readonly status: Status;
  /** The feed is connected, and has delivered the stored or missed messages. */
  readonly live: boolean;
  /** Where a later feed resumes. Inside a listener, it includes the current message. */
  readonly cursor: string | undefined;
  /** Connects now, and replaces the connection if there is one. */
  connect(): void;
  /** Disconnects. No event follows. */
  close(): void;
  addEventListener<K extends keyof FeedEvents>(
    type: K,
    listener: (event: FeedEvents[K]) => void,
    options?: ListenerOptions,
  ): void;
  addEventListener(...values: Parameters<EventTarget['addEventListener']>): void;
}

/** Creates a feed, and connects it. */
export function feed(
  link: string | URL,
  channels: string | readonly string[],
  options?: FeedOptions,
): Feed;
