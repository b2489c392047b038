/**
 * Notices when a contact's relay may have been restored: it then closes its connections. One connection per relay is
 * enough for that, to any of its inboxes.
 */
import { getOrMake } from "../../../runtime/get-or-make.ts";
import type { TimeSource } from "../../../runtime/time/time-source.ts";
import { patientPause } from "./inbox-connections.ts";
import type { InboxConnections, InboxUser } from "./inbox-connections.ts";
import { relayOf } from "./routing.ts";

interface WatchOptions {
  readonly connections: InboxConnections;
  /** In seconds. */
  readonly time: TimeSource;
  readonly onError: (error: unknown) => void;
}

export class RelayWatches {
  readonly #options: WatchOptions;
  readonly #watches = new Map<string, RelayWatch>();

  constructor(options: WatchOptions) {
    this.#options = options;
  }

  /** Calls back after each connection to the inbox's relay. */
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
  /** With the inbox that each is waiting for. */
  readonly listeners = new Map<() => void, string>();
  readonly #options: WatchOptions;
  #inbox: string;
  #user: InboxUser | undefined;
  #failures = 0;
  #cancelTimer: (() => void) | undefined;

  constructor(options: WatchOptions, inbox: string) {
    [this.#options, this.#inbox] = [options, inbox];
    this.#connect().catch(() => undefined);
  }

  async stop(): Promise<void> {
    const [{ connections, onError }, user] = [this.#options, this.#user];
    this.#user = undefined;
    this.#cancelTimer?.();
    if (user !== undefined) await connections.release(this.#inbox, user).catch(onError);
  }

  /** Returns whether the connection is open already. */
  async #connect(): Promise<boolean> {
    const user = { onConnect: () => this.#notify(), onError: () => this.#pause() };
    const connection = this.#options.connections.use(this.#inbox, (this.#user = user));
    const client = await connection.client;
    if (this.#user === user && connection.failure !== undefined) this.#pause();
    return this.#user === user && client.isConnected();
  }

  #notify(): void {
    this.#failures = 0;
    for (const listener of this.listeners.keys()) listener();
  }

  /** The next attempt is at another inbox, because this one's token may have been revoked. */
  #pause(): void {
    const { time } = this.#options;
    void this.stop();
    this.#cancelTimer = time.at(time.epoch() + patientPause(this.#failures++), () => {
      const inboxes = [...new Set(this.listeners.values())];
      this.#inbox = inboxes[(inboxes.indexOf(this.#inbox) + 1) % inboxes.length] ?? this.#inbox;
      this.#connect().then(
        (isOpen) => isOpen && this.#notify(),
        () => undefined,
      );
    });
  }
}
