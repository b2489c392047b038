/**
 * The client interface of the relay's log protocol, in which each channel is an append-only log.
 * Callers encrypt their messages and choose unguessable channel ids.
 */
import type { RelayClient } from "./relay-client.ts";

/** How long the relay stores a message: for its retention period, until `truncate`, or forever. */
export type Lifetime = "retention" | "until-truncated" | "permanent";

/**
 * The storage that an append may use. `headroom` is for a message that lets the client delete
 * others, and may take the account to twice its quota.
 */
export type Budget = "quota" | "headroom";

/** The messages between two cursors. */
export interface LogRange {
  readonly after: string;
  readonly upTo: string;
}

export interface LogPage {
  readonly messages: readonly Uint8Array[];
  /**
   * An opaque position, to pass to `read` to continue after this page. The empty string is the
   * start of the channel.
   */
  readonly cursor: string;
  /**
   * True if the relay lacks the message at the previous cursor, so others may be missing too: it
   * expired, was truncated, or the database was replaced. This page then starts again at the oldest
   * stored message.
   */
  readonly isGap: boolean;
  /** True if the page reaches the end of the channel. */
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
   * Delivers the messages after `cursor` in order, and later ones as they are committed, including
   * this client's. Each (re)connection delivers at least one page. Returns a function that stops
   * reading.
   */
  readonly read: (channel: string, cursor: string, onPage: (page: LogPage) => void) => () => void;
  /** Deletes the messages up to and including `cursor`, except permanent ones. */
  readonly truncate: (channel: string, cursor: string) => Promise<void>;
  /**
   * Deletes the `until-truncated` messages in a range. Only a reader whose cursor is in it sees a gap.
   */
  readonly erase: (channel: string, range: LogRange) => Promise<void>;
  /** Calls back after each (re)connection. Returns a function that unsubscribes. */
  readonly onConnect: (listener: () => void) => () => void;
  /** Connects again at once if the connection is down or silent. Call it when an answer is overdue. */
  readonly revive: () => void;
  /**
   * Returns true if the connection is busy with data and answers are queued behind it. A missing
   * answer then does not mean that it is dead.
   */
  readonly isCongested: () => boolean;
}

/** A client that also offers the log protocol, unless the server turns out to be an Automerge sync server. */
export interface NegotiatedClient extends RelayClient {
  readonly logs?: () => LogClient | undefined;
  /**
   * Calls back when `logs` stops being available, because the server has turned out to be an
   * Automerge sync server. Returns a function that unsubscribes.
   */
  readonly onFallback?: (listener: () => void) => () => void;
}

/**
 * Returns the id of the channel in which the relay puts a marker when an Automerge client opens the
 * document `id`. A device that finds the marker opens its Automerge mailbox too, to reach that
 * client.
 */
export function automergeMarker(id: string): string {
  return `${id}-automerge`;
}
