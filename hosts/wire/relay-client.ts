/** What a device needs from a relay. Every message is encrypted before it gets here. */

export interface RelayClient {
  readonly isConnected: () => boolean;
  /** Opens a stored, grow-only set of messages. */
  readonly log: (id: string) => RelayLog;
  /** Subscribes to messages that the relay forwards to the online subscribers and does not store. */
  readonly topic: (id: string, listener: TopicListener) => RelayTopic;
  readonly close: () => Promise<void>;
}

export interface RelayLog {
  /** Delivers the known messages at once and later ones as they arrive, including this client's. Returns how to stop. */
  readonly read: (onMessages: (messages: readonly Uint8Array[]) => void) => () => void;
  /** Adds a message. It reaches the relay when there is a connection. */
  readonly append: (message: Uint8Array) => void;
  /** Sends an appended message without delay, for a client that is about to close. */
  readonly flush: (message: Uint8Array) => void;
}

export interface TopicListener {
  /** The name under which others can publish to this listener alone. */
  readonly address?: string;
  /** An empty message comes from the relay, and says that others may have been lost. */
  readonly onMessage: (message: Uint8Array) => void;
  /** Called after each (re)connection. Messages published while disconnected are lost. */
  readonly onConnect: () => void;
  readonly notices?: Notices | undefined;
  /** Called when a relay that publishes notices has stopped answering, with the milliseconds since its last word. */
  readonly onSilence?: (ms: number) => void;
}

/** Messages that the relay publishes for a listener, which then need not keep saying that it is there. */
export interface Notices {
  /** Every few seconds of a long upload, behind which its own messages wait. */
  readonly busy: Uint8Array;
  /** When its connection has closed. */
  readonly closed: Uint8Array;
  /** When its connection has been silent for 30 seconds. The listener gets this one too. */
  readonly silent: Uint8Array;
}

export interface RelayTopic {
  /** `to` is a listener's address. An Automerge sync server ignores it and delivers to all. */
  readonly publish: (message: Uint8Array, to?: string) => void;
  /** Whether there is a connection to a relay that publishes notices. */
  readonly isWatched?: () => boolean;
  /** See `LogClient.isCongested`. */
  readonly isCongested?: () => boolean;
  readonly close: () => void;
}
