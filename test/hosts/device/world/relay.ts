/** Relays in memory, one per host. Channel encryption, mailboxes, key rotation and invitations run on them unchanged. */
import { permanentLogs } from "../../../../hosts/device/network/connect.ts";
import type {
  Budget,
  Lifetime,
  LogClient,
  LogPage,
  LogRange,
  NegotiatedClient,
} from "../../../../hosts/wire/log-client.ts";
import type { TopicListener } from "../../../../hosts/wire/relay-client.ts";
import { relayCannotStore } from "../../../../hosts/device/transport/relay-errors.ts";
import { SwitchingClient } from "../../../../hosts/device/transport/switching-client.ts";
import { getOrMake } from "../../../../runtime/get-or-make.ts";
import { virtualClock } from "../../../../runtime/index.ts";
import { atOnce } from "../../../../runtime/platform/files.ts";
import type { AfterWriting } from "../../../../runtime/platform/files.ts";
import { Notifier } from "../../../../runtime/time/notifier.ts";

/** The default of `hosts/relay/server.ts`, in epochs. */
const RETENTION = 30 * 86_400;
/** Epochs until a client notices by itself that its socket is dead. */
const DEAD_FOR = 30;
const DEFAULT_HOST = "relay.invalid";

interface Entry {
  readonly cursor: string;
  readonly message: Uint8Array;
  readonly lifetime: Lifetime;
  readonly storedAt: number;
}

export interface RelayDump {
  readonly logs: ReadonlyMap<string, readonly Entry[]>;
  readonly count: number;
}

interface Reader {
  readonly key: string;
  readonly onPage: (page: LogPage) => void;
  cursor: string;
  isDue: boolean;
  /** When the next piece of a backlog arrives. */
  notBefore: number;
}

interface Connection {
  readonly host: string;
  readonly isOnline: () => boolean;
  readonly readers: Set<Reader>;
  readonly topics: Map<TopicListener, string>;
  readonly requests: (() => void)[];
  readonly owner: object | undefined;
  readonly connects: Notifier;
  wasOnline: boolean;
  deadUntil: number;
}

export class MemoryRelay {
  /** Hosts that do not answer. */
  readonly down = new Set<string>();
  /** For a host, the one owner of connections that cannot reach it. */
  readonly barred = new Map<string, object>();
  /** Hosts that accept connections and messages, and answer no read. */
  readonly stalled = new Set<string>();
  /** The messages in one page, and the epochs between two pages of a backlog. */
  paging = { messages: Infinity, epochs: 0 };
  /** A page ends with the message that reaches this size. */
  pageBytes = Infinity;
  /** Epochs that a message above 100 kB takes to arrive. */
  uploadEpochs = 0;
  /** Carries out each truncation. */
  onTruncate = (_host: string, _channel: string, truncate: () => void): void => truncate();
  /** Called as a client starts to read a log. Returns the epochs until the first page. */
  onRead = (): number => 0;
  /** Called after a message has been stored. */
  onAppend = (): void => undefined;
  /** Called with each message as it is stored. */
  onStore = (_channel: string, _message: Uint8Array): void => undefined;
  /** Version 0.3 has no headroom, and erases no range. */
  version: "current" | "0.3" = "current";
  /** The bytes that each host stores before it refuses messages, except permanent ones. */
  quota = Infinity;
  /** Overrides `quota`, by host. */
  readonly quotas = new Map<string, number>();
  /** Bytes of stored messages that devices have sent and received. */
  readonly traffic = { up: 0, down: 0 };
  /** Every message that was sent to an inbox, by host. */
  readonly inboxes = new Map<string, Uint8Array[]>();
  readonly #logs = new Map<string, Entry[]>();
  readonly #connections = new Set<Connection>();
  readonly #inFlight: (() => void)[] = [];
  readonly #uploads = new Map<() => void, number>();
  readonly #now: () => number;
  #count = 0;

  /** Without a clock, messages expire only through `expire`. */
  constructor(now: () => number = () => 0) {
    this.#now = now;
  }

  connect(
    hasNetwork: () => boolean,
    url = `ws://${DEFAULT_HOST}`,
    owner?: object,
    afterWriting: AfterWriting = atOnce,
  ): NegotiatedClient {
    const logs = this.#client(hasNetwork, new URL(url).hostname, owner, afterWriting);
    const client = new SwitchingClient(permanentLogs(logs, virtualClock(), console.error));
    return Object.assign(client, { logs: () => logs });
  }

  /** The owner's sockets look open, and carry nothing. */
  killSockets(owner: object): void {
    for (const connection of this.#connections)
      if (connection.owner === owner) connection.deadUntil = this.#now() + DEAD_FOR;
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
    this.restart(host);
  }

  /** Makes the clients of a host reconnect. */
  restart(host = DEFAULT_HOST): void {
    for (const connection of this.#connections)
      if (connection.host === host) connection.wasOnline = false;
  }

  /** Copies a host's database. Returns how to restart the host with that copy. */
  backup(host = DEFAULT_HOST): () => void {
    const copy = this.#keysOf(host).map((key) => [key, [...this.#log(key)]] as const);
    return () => {
      this.wipe(host);
      for (const [key, log] of copy) this.#logs.set(key, [...log]);
    };
  }

  /** The databases of all hosts as plain data. */
  dump(): RelayDump {
    return { logs: this.#logs, count: this.#count };
  }

  load({ logs, count }: RelayDump): void {
    for (const [key, log] of logs) this.#logs.set(key, [...log]);
    this.#count = count;
  }

  /** The number of open connections to a host. */
  clients(host: string): number {
    return [...this.#connections].filter((one) => one.host === host).length;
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

  messages(channel: string, host = DEFAULT_HOST): readonly Uint8Array[] {
    return this.#log(`${host} ${channel}`).map(({ message }) => message);
  }

  channelBytes(channel: string, host = DEFAULT_HOST): number {
    return this.#log(`${host} ${channel}`).reduce((sum, { message }) => sum + message.length, 0);
  }

  /** Delivers the messages in flight. Returns whether there were any. */
  deliver(): boolean {
    for (const connection of this.#connections) {
      const isBack = connection.isOnline() && !connection.wasOnline;
      connection.wasOnline = connection.isOnline();
      if (!connection.wasOnline) continue;
      this.#inFlight.push(...connection.requests.splice(0));
      for (const reader of connection.readers) {
        reader.isDue ||= isBack;
        if (reader.isDue && reader.notBefore <= this.#now() && !this.stalled.has(connection.host))
          this.#inFlight.push(() => this.#page(connection, reader));
      }
      if (!isBack) continue;
      for (const { onConnect } of connection.topics.keys()) onConnect();
      connection.connects.notify();
    }
    for (const [arrive, epoch] of this.#uploads)
      if (epoch <= this.#now() && this.#uploads.delete(arrive)) this.#inFlight.push(arrive);
    const deliveries = this.#inFlight.splice(0);
    for (const delivery of deliveries) delivery();
    return deliveries.length > 0;
  }

  #client(
    hasNetwork: () => boolean,
    host: string,
    owner: object | undefined,
    afterWriting: AfterWriting,
  ): LogClient {
    const isDead = (): boolean => connection.deadUntil > this.#now();
    const isBarred = (): boolean => owner !== undefined && this.barred.get(host) === owner;
    const isConnected = (): boolean =>
      this.#connections.has(connection) &&
      (isDead() || (hasNetwork() && !this.down.has(host) && !isBarred()));
    const isOnline = (): boolean => isConnected() && !isDead();
    const connection: Connection = {
      host,
      isOnline,
      readers: new Set(),
      topics: new Map(),
      requests: [],
      owner,
      connects: new Notifier(),
      wasOnline: false,
      deadUntil: -Infinity,
    };
    const request = (work: () => void | Promise<never>): Promise<void> =>
      new Promise((resolve) =>
        afterWriting(() =>
          (isOnline() ? this.#inFlight : connection.requests).push(() => resolve(work())),
        ),
      );
    this.#connections.add(connection);
    return {
      isConnected,
      isCongested: () => false,
      onConnect: connection.connects.watch,
      revive: () => void (connection.deadUntil = -Infinity),
      append: (id, message, lifetime = "retention", budget = "quota") =>
        this.#afterUpload(message, () =>
          request(() =>
            lifetime !== "permanent" && this.#isOverQuota(host, message, budget)
              ? Promise.reject(relayCannotStore(`ws://${host}`, "quota"))
              : this.#append(`${host} ${id}`, message, lifetime),
          ),
        ),
      truncate: (id, cursor) =>
        request(() => this.onTruncate(host, id, () => this.#truncate(`${host} ${id}`, cursor))),
      erase: (id, range) =>
        request(() => this.onTruncate(host, id, () => this.#erase(`${host} ${id}`, range))),
      read: (id, cursor, onPage) => {
        const notBefore = this.#now() + this.onRead();
        const reader = { key: `${host} ${id}`, cursor, onPage, isDue: true, notBefore };
        connection.readers.add(reader);
        return () => void connection.readers.delete(reader);
      },
      topic: (id, listener) => {
        connection.topics.set(listener, `${host} ${id}`);
        return {
          publish: (message, to, content) =>
            afterWriting(
              () => isOnline() && this.#publish(listener, `${host} ${id}`, message, to),
              content,
            ),
          close: () => void connection.topics.delete(listener),
        };
      },
      close: async () => void this.#connections.delete(connection),
    };
  }

  #afterUpload({ length }: Uint8Array, send: () => Promise<void>): Promise<void> {
    if (this.uploadEpochs === 0 || length <= 100_000) return send();
    const epoch = this.#now() + this.uploadEpochs;
    return new Promise((resolve) => this.#uploads.set(() => resolve(send()), epoch));
  }

  #isOverQuota(host: string, { length }: Uint8Array, budget: Budget): boolean {
    const quotas = budget === "headroom" && this.version === "current" ? 2 : 1;
    const quota = this.quotas.get(host) ?? this.quota;
    return quota < Infinity && this.storedBytes(host) + length > quota * quotas;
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
    this.#wakeReaders(key);
    this.onStore(key.slice(key.indexOf(" ") + 1), message);
    this.onAppend();
  }

  #erase(key: string, { after, upTo }: LogRange): void {
    const log = this.#log(key);
    const last = this.version === "0.3" ? -1 : log.findIndex(({ cursor }) => cursor === upTo);
    const stays = ({ cursor, lifetime }: Entry, at: number): boolean =>
      at > last || Number(cursor) <= Number(after) || lifetime !== "until-truncated";
    this.#logs.set(key, log.filter(stays));
    this.#wakeReaders(key);
  }

  #wakeReaders(key: string): void {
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
    const isGap = at < 0 && reader.cursor !== "";
    let bytes = 0;
    const last = log
      .slice(at + 1)
      .findIndex((one) => (bytes += one.message.length) >= this.pageBytes);
    const read = log.slice(
      0,
      at + 1 + Math.min(this.paging.messages, last < 0 ? Infinity : last + 1),
    );
    const messages = read.slice(at + 1).map(({ message }) => message);
    const isCurrent = read.length === log.length;
    [reader.cursor, reader.isDue] = [read.at(-1)?.cursor ?? "", !isCurrent];
    reader.notBefore = isCurrent ? 0 : this.#now() + this.paging.epochs;
    for (const { length } of messages) this.traffic.down += length;
    reader.onPage({ messages, cursor: reader.cursor, isGap, isCurrent });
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
