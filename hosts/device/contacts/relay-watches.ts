/**
 * Detects that the relay of a contact (a device of another account) may have lost messages.
 * Restoring a relay from a backup closes its connections, so this keeps one connection to each
 * relay, through any of its inboxes, and reports each reconnection.
 */
import { getOrMake } from "../../../runtime/get-or-make.ts";
import type { TimeSource } from "../../../runtime/time/time-source.ts";
import { relayOf } from "../../wire/inbox-address.ts";
import { idleBackoff } from "./inbox-connections.ts";
import type { InboxConnections, InboxUser } from "./inbox-connections.ts";

interface WatchOptions {
  readonly connections: InboxConnections;
  /** A clock that counts seconds. */
  readonly time: TimeSource;
  readonly onError: (error: unknown) => void;
}

/**
 * The longest backoff between connection attempts, in seconds. Attempts are then no more frequent
 * than an open connection's pings.
 */
const LONGEST_PAUSE = 25;
/**
 * After this many consecutive connections that each lasted less than `BRIEF_SECONDS`, assume that
 * an inbox with too many senders is closing their connections, and back off.
 */
const CROWDED_AFTER = 3;
const BRIEF_SECONDS = 60;

export class RelayWatches {
  readonly #options: WatchOptions;
  readonly #watches = new Map<string, RelayWatch>();

  constructor(options: WatchOptions) {
    this.#options = options;
  }

  /** Calls `listener` each time that a connection to the inbox's relay is established. */
  add(inbox: string, listener: () => void): void {
    const make = (): RelayWatch => new RelayWatch(this.#options, inbox);
    getOrMake(this.#watches, relayOf(inbox), make).listeners.set(listener, inbox);
  }

  async remove(inbox: string, listener: () => void): Promise<void> {
    const watch = this.#watches.get(relayOf(inbox));
    if (watch?.listeners.delete(listener) !== true || watch.listeners.size > 0) return;
    this.#watches.delete(relayOf(inbox));
    await watch.stop();
  }
}

class RelayWatch {
  /** Maps each listener to the inbox that it is interested in. */
  readonly listeners = new Map<() => void, string>();
  readonly #options: WatchOptions;
  #inbox: string;
  #connectionListener: InboxUser | undefined;
  #failures = 0;
  #connectedAt = -Infinity;
  #briefConnections = 0;
  #cancelTimer: (() => void) | undefined;

  constructor(options: WatchOptions, inbox: string) {
    this.#options = options;
    this.#inbox = inbox;
    this.#connect().catch(() => undefined);
  }

  async stop(): Promise<void> {
    const { connections, onError } = this.#options;
    const user = this.#connectionListener;
    this.#connectionListener = undefined;
    this.#cancelTimer?.();
    if (user !== undefined) await connections.release(this.#inbox, user).catch(onError);
  }

  /** Connects to the relay. Returns true if a shared connection was already open. */
  async #connect(): Promise<boolean> {
    const user = { onConnect: () => this.#onConnected(), onError: () => this.#reconnectLater() };
    const connection = this.#options.connections.use(
      this.#inbox,
      (this.#connectionListener = user),
    );
    const client = await connection.client;
    if (this.#connectionListener === user && connection.failure !== undefined)
      this.#reconnectLater();
    return this.#connectionListener === user && client.isConnected();
  }

  #onConnected(): void {
    this.#failures = 0;
    const now = this.#options.time.epoch();
    const isReconnection = this.#connectedAt !== -Infinity;
    // `#reconnectLater` resets `#connectedAt`, so a deliberate disconnection does not count as
    // brief.
    if (isReconnection)
      this.#briefConnections =
        now < this.#connectedAt + BRIEF_SECONDS ? this.#briefConnections + 1 : 0;
    this.#connectedAt = now;
    for (const listener of this.listeners.keys()) listener();
    if (isReconnection && this.#briefConnections >= CROWDED_AFTER && this.listeners.size > 0)
      this.#reconnectLater(idleBackoff(this.#briefConnections - CROWDED_AFTER));
  }

  /**
   * Disconnects, and reconnects after a pause. The next attempt uses another inbox at this relay,
   * because this inbox's token may have been revoked.
   */
  #reconnectLater(seconds = idleBackoff(this.#failures++, LONGEST_PAUSE)): void {
    const { time } = this.#options;
    void this.stop();
    this.#connectedAt = -Infinity;
    this.#cancelTimer = time.at(time.epoch() + seconds, () => {
      const inboxes = [...new Set(this.listeners.values())];
      this.#inbox = inboxes[(inboxes.indexOf(this.#inbox) + 1) % inboxes.length] ?? this.#inbox;
      this.#connect().then(
        (isOpen) => isOpen && this.#onConnected(),
        () => undefined,
      );
    });
  }
}
