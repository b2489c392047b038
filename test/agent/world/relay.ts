/** Relays in memory, one per host. Channel encryption, mailboxes, key rotation and invitations run on them unchanged. */
import { permanentLogs } from "../../../agent/network/connect.ts";
import type {
  Lifetime,
  LogClient,
  LogPage,
  NegotiatedClient,
} from "../../../agent/network/log/log-client.ts";
import type { TopicListener } from "../../../agent/network/relay-client.ts";
import { SwitchingClient } from "../../../agent/network/switching-client.ts";
import { getOrMake } from "../../../runtime/get-or-make.ts";
import { virtualClock } from "../../../runtime/index.ts";

/** The default of `agent/relay/server.ts`, in epochs. */
const RETENTION = 30 * 86_400;
const DEFAULT_HOST = "relay.invalid";

interface Entry {
  readonly cursor: string;
  readonly message: Uint8Array;
  readonly lifetime: Lifetime;
  readonly storedAt: number;
}

interface Reader {
  readonly key: string;
  readonly onPage: (page: LogPage) => void;
  cursor: string;
  isDue: boolean;
}

interface Connection {
  readonly host: string;
  readonly isOnline: () => boolean;
  readonly readers: Set<Reader>;
  readonly topics: Map<TopicListener, string>;
  readonly requests: (() => void)[];
  wasOnline: boolean;
}

export class MemoryRelay {
  /** Hosts that do not answer. */
  readonly down = new Set<string>();
  /** Bytes of stored messages that devices have sent and received. */
  readonly traffic = { up: 0, down: 0 };
  /** Every message that was sent to an inbox, by host. */
  readonly inboxes = new Map<string, Uint8Array[]>();
  readonly #logs = new Map<string, Entry[]>();
  readonly #connections = new Set<Connection>();
  readonly #inFlight: (() => void)[] = [];
  readonly #now: () => number;
  #count = 0;

  /** Without a clock, messages expire only through `expire`. */
  constructor(now: () => number = () => 0) {
    this.#now = now;
  }

  connect(hasNetwork: () => boolean, url = `ws://${DEFAULT_HOST}`): NegotiatedClient {
    const logs = this.#client(hasNetwork, new URL(url).hostname);
    const client = new SwitchingClient(permanentLogs(logs, virtualClock(), console.error));
    return Object.assign(client, { logs: () => logs });
  }

  /** Ends the retention period of all messages so far. */
  expire(): void {
    for (const [key, log] of this.#logs)
      this.#logs.set(
        key,
        log.filter(({ lifetime }) => lifetime !== "retention"),
      );
  }

  /** Truncates every log up to its last message, as any client that knows the channels can. */
  truncateAll(): void {
    for (const [key, log] of this.#logs) this.#truncate(key, log.at(-1)?.cursor ?? "");
  }

  /** Restarts a host with an empty database. Its clients reconnect. */
  wipe(host = DEFAULT_HOST): void {
    for (const key of this.#keysOf(host)) this.#logs.delete(key);
    for (const connection of this.#connections)
      if (connection.host === host) connection.wasOnline = false;
  }

  hasClients(host: string): boolean {
    return [...this.#connections].some((one) => one.host === host && one.isOnline());
  }

  /** The messages in a host's database. */
  stored(host = DEFAULT_HOST): readonly Uint8Array[] {
    return this.#keysOf(host).flatMap((key) => this.#log(key).map(({ message }) => message));
  }

  /** The total size of the messages in a host's database. */
  storedBytes(host = DEFAULT_HOST): number {
    return this.stored(host).reduce((sum, { length }) => sum + length, 0);
  }

  /** Delivers the messages in flight. Returns whether there were any. */
  deliver(): boolean {
    for (const connection of this.#connections) {
      const isBack = connection.isOnline() && !connection.wasOnline;
      connection.wasOnline = connection.isOnline();
      if (!connection.wasOnline) continue;
      this.#inFlight.push(...connection.requests.splice(0));
      for (const reader of connection.readers)
        if (isBack || reader.isDue) this.#inFlight.push(() => this.#page(connection, reader));
      if (isBack) for (const { onConnect } of connection.topics.keys()) onConnect();
    }
    const deliveries = this.#inFlight.splice(0);
    for (const delivery of deliveries) delivery();
    return deliveries.length > 0;
  }

  #client(hasNetwork: () => boolean, host: string): LogClient {
    const isOnline = (): boolean =>
      this.#connections.has(connection) && hasNetwork() && !this.down.has(host);
    const connection: Connection = {
      host,
      isOnline,
      readers: new Set(),
      topics: new Map(),
      requests: [],
      wasOnline: false,
    };
    const request = (work: () => void): Promise<void> =>
      new Promise((resolve) =>
        (isOnline() ? this.#inFlight : connection.requests).push(() => resolve(work())),
      );
    this.#connections.add(connection);
    return {
      isConnected: isOnline,
      append: (id, message, lifetime = "retention") =>
        request(() => this.#append(`${host} ${id}`, message, lifetime)),
      truncate: (id, cursor) => request(() => this.#truncate(`${host} ${id}`, cursor)),
      read: (id, cursor, onPage) => {
        const reader = { key: `${host} ${id}`, cursor, onPage, isDue: true };
        connection.readers.add(reader);
        return () => void connection.readers.delete(reader);
      },
      topic: (id, listener) => {
        connection.topics.set(listener, `${host} ${id}`);
        return {
          publish: (message, to) =>
            isOnline() && this.#publish(listener, `${host} ${id}`, message, to),
          close: () => void connection.topics.delete(listener),
        };
      },
      close: async () => void this.#connections.delete(connection),
    };
  }

  #keysOf(host: string): readonly string[] {
    return [...this.#logs.keys()].filter((key) => key.startsWith(`${host} `));
  }

  /** Deletes expired messages on access, so that idle time costs nothing. */
  #log(key: string): Entry[] {
    const oldest = this.#now() - RETENTION;
    const log = (this.#logs.get(key) ?? []).filter(
      ({ lifetime, storedAt }) => lifetime !== "retention" || storedAt >= oldest,
    );
    this.#logs.set(key, log);
    return log;
  }

  #append(key: string, message: Uint8Array, lifetime: Lifetime): void {
    const log = this.#log(key);
    const [host = "", inbox] = key.split(" inbox-");
    if (inbox !== undefined) getOrMake(this.inboxes, host, () => []).push(message);
    this.traffic.up += message.length;
    if (log.some((entry) => Buffer.compare(entry.message, message) === 0)) return;
    log.push({ cursor: String((this.#count += 1)), message, lifetime, storedAt: this.#now() });
    for (const { readers } of this.#connections)
      for (const reader of readers) reader.isDue ||= reader.key === key;
  }

  #truncate(key: string, cursor: string): void {
    const log = this.#log(key);
    const last = log.findIndex((entry) => entry.cursor === cursor);
    this.#logs.set(
      key,
      log.filter(({ lifetime }, at) => at > last || lifetime === "permanent"),
    );
  }

  #page({ isOnline, readers }: Connection, reader: Reader): void {
    if (!isOnline() || !readers.has(reader)) return;
    const log = this.#log(reader.key);
    const at = log.findLastIndex(({ cursor }) => cursor === reader.cursor);
    const [isGap, messages] = [
      at < 0 && reader.cursor !== "",
      log.slice(at + 1).map(({ message }) => message),
    ];
    [reader.cursor, reader.isDue] = [log.at(-1)?.cursor ?? "", false];
    for (const { length } of messages) this.traffic.down += length;
    reader.onPage({ messages, cursor: reader.cursor, isGap, isCurrent: true });
  }

  #publish(from: TopicListener, key: string, message: Uint8Array, address?: string): void {
    for (const to of this.#connections)
      for (const [listener, topic] of to.topics)
        if (
          listener !== from &&
          topic === key &&
          (address ?? listener.address) === listener.address
        )
          this.#inFlight.push(
            () => to.isOnline() && to.topics.has(listener) && listener.onMessage(message),
          );
  }
}
