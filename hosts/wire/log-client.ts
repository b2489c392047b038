/** The relay as an append-only log per channel. Callers encrypt their messages and choose unguessable channel ids. */
import type { RelayClient } from "./relay-client.ts";

/** How long the relay stores a message: for its retention period, until `truncate`, or in spite of both. */
export type Lifetime = "retention" | "until-truncated" | "permanent";

/**
 * `headroom` is for a message that lets the client delete others. It may take the account to twice its quota. A relay of
 * version 0.3 or earlier has no headroom.
 */
export type Budget = "quota" | "headroom";

/** The messages between two cursors. */
export interface LogRange {
  readonly after: string;
  readonly upTo: string;
}

export interface LogPage {
  readonly messages: readonly Uint8Array[];
  /** Pass it to `read` to continue after this page. Opaque; the empty string is the start of the channel. */
  readonly cursor: string;
  /**
   * The relay no longer has the message at the previous cursor, so others may be missing too: it expired, was truncated,
   * or the database was replaced. This page starts again at the oldest stored message.
   */
  readonly isGap: boolean;
  /** Whether the page reaches the end of the channel. */
  readonly isCurrent: boolean;
}

export interface LogClient extends Pick<RelayClient, "isConnected" | "topic" | "close"> {
  /**
   * Resolves once the relay has committed the message, and retries until then. A channel stores equal messages once.
   * Await one append before the next if their order matters.
   *
   * @throws ProtocolError `Storage` over the quota, `InvalidInput` above 1 MiB, `Aborted` if the client closes first
   */
  readonly append: (
    channel: string,
    message: Uint8Array,
    lifetime?: Lifetime,
    budget?: Budget,
  ) => Promise<void>;
  /**
   * Delivers the messages after `cursor` in order, and later ones as they are committed, including this client's. Each
   * (re)connection delivers at least one page. Returns how to stop.
   */
  readonly read: (channel: string, cursor: string, onPage: (page: LogPage) => void) => () => void;
  /** Deletes the messages up to and including `cursor`, except permanent ones. */
  readonly truncate: (channel: string, cursor: string) => Promise<void>;
  /**
   * Deletes the `until-truncated` messages in a range. Only a reader whose cursor is in it sees a gap. A relay of version
   * 0.3 or earlier deletes nothing.
   */
  readonly erase: (channel: string, range: LogRange) => Promise<void>;
  /** Calls back after each (re)connection. Returns how to unsubscribe. */
  readonly onConnect: (listener: () => void) => () => void;
  /** Connects again at once if the connection is down or silent. Call it when an answer is overdue. */
  readonly revive: () => void;
  /** Whether the connection carries data, and answers wait behind it. Their absence then means nothing. */
  readonly isCongested: () => boolean;
}

/** A client that also offers the log protocol, unless the server turns out to be an Automerge sync server. */
export interface NegotiatedClient extends RelayClient {
  readonly logs?: () => LogClient | undefined;
  /** Calls back when `logs` stops being available. Returns how to unsubscribe. */
  readonly onFallback?: (listener: () => void) => () => void;
}

/** The relay puts a message in this channel when an Automerge client opens the document of that id. */
export function automergeMarker(id: string): string {
  return `${id}-automerge`;
}
