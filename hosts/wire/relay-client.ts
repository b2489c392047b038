/**
 * The interface that a device needs from any kind of relay. Callers encrypt every message before
 * passing it in.
 */
import type { MessageContent } from "../../runtime/platform/files.ts";

export interface RelayClient {
  readonly isConnected: () => boolean;
  /** Opens a stored, grow-only set of messages. */
  readonly log: (id: string) => RelayLog;
  /** Subscribes to messages that the relay forwards to the online subscribers and does not store. */
  readonly topic: (id: string, listener: TopicListener) => RelayTopic;
  readonly close: () => Promise<void>;
}

export interface RelayLog {
  /**
   * Delivers the known messages at once and later ones as they arrive, including this client's.
   * Returns a function that stops reading.
   */
  readonly read: (onMessages: (messages: readonly Uint8Array[]) => void) => () => void;
  /** Appends a message to the relay's log. It reaches the relay when there is a connection. */
  readonly append: (message: Uint8Array) => void;
  /** Sends an appended message without delay, for a client that is about to close. */
  readonly flush: (message: Uint8Array) => void;
}

export interface TopicListener {
  /** The name under which others can publish to this listener alone. */
  readonly address?: string;
  /**
   * Receives each message. An empty one comes from the relay, and means that other messages may
   * have been lost.
   */
  readonly onMessage: (message: Uint8Array) => void;
  /** Called after each (re)connection. Messages published while disconnected are lost. */
  readonly onConnect: () => void;
  readonly notices?: Notices | undefined;
  /**
   * Called when a relay that publishes notices has stopped answering, with the milliseconds since
   * its last message.
   */
  readonly onSilence?: (ms: number) => void;
}

/**
 * Presence messages that the relay publishes on a listener's behalf, so that the listener need not
 * send heartbeats.
 */
export interface Notices {
  /**
   * Published every few seconds during a long upload by the listener, behind which its own messages
   * wait.
   */
  readonly busy: Uint8Array;
  /** The message that the relay publishes on a topic when this listener's connection has closed. */
  readonly closed: Uint8Array;
  /**
   * Published when the listener's connection has been silent for 30 seconds. The listener itself
   * gets this one too.
   */
  readonly silent: Uint8Array;
}

export interface RelayTopic {
  /**
   * Sends a message to all listeners, or to the one with the address `to`. An Automerge sync server
   * ignores `to` and delivers to all.
   */
  readonly publish: (message: Uint8Array, to?: string, content?: MessageContent) => void;
  /**
   * Returns true if the client is connected to a relay that publishes presence messages (`Notices`)
   * on its listeners' behalf.
   */
  readonly isWatched?: () => boolean;
  /** Returns true if messages are queued behind other data. See `LogClient.isCongested`. */
  readonly isCongested?: () => boolean;
  readonly close: () => void;
}
