/** A relay in memory. Channel encryption, mailboxes, key rotation and invitations run on it unchanged. */
import type { RelayClient, RelayLog, TopicListener } from "../../../agent/network/relay-client.ts";
import { getOrMake } from "../../../runtime/event/get-or-make.ts";

interface Replica {
  readonly messages: Set<Uint8Array>;
  readonly readers: Set<(messages: readonly Uint8Array[]) => void>;
}

interface Connection {
  readonly isOnline: () => boolean;
  readonly logs: Map<string, Replica>;
  readonly topics: Map<TopicListener, string>;
  wasOnline: boolean;
}

export class MemoryRelay {
  readonly #logs = new Map<string, Set<Uint8Array>>();
  readonly #connections = new Set<Connection>();
  readonly #inFlight: (() => void)[] = [];

  connect(hasNetwork: () => boolean): RelayClient {
    const isOnline = (): boolean => this.#connections.has(connection) && hasNetwork();
    const connection: Connection = {
      isOnline,
      logs: new Map(),
      topics: new Map(),
      wasOnline: false,
    };
    this.#connections.add(connection);
    return {
      isConnected: isOnline,
      log: (id) => this.#log(connection, id),
      topic: (id, listener) => {
        connection.topics.set(listener, id);
        return {
          publish: (message) => this.#publish(connection, id, message),
          close: () => void connection.topics.delete(listener),
        };
      },
      close: async () => void this.#connections.delete(connection),
    };
  }

  /** Delivers the messages in flight. Returns whether there were any. */
  deliver(): boolean {
    for (const connection of this.#connections) {
      const isBack = connection.isOnline() && !connection.wasOnline;
      connection.wasOnline = connection.isOnline();
      if (!isBack) continue;
      for (const id of connection.logs.keys()) this.#sync(connection, id);
      for (const { onConnect } of connection.topics.keys()) onConnect();
    }
    const deliveries = this.#inFlight.splice(0);
    for (const delivery of deliveries) delivery();
    return deliveries.length > 0;
  }

  #log(connection: Connection, id: string): RelayLog {
    // Like an Automerge document, a log starts with one entry that is no message.
    const replica = getOrMake(connection.logs, id, (): Replica => ({
      messages: new Set([FIRST]),
      readers: new Set(),
    }));
    this.#sync(connection, id);
    return {
      read: (reader) => {
        replica.readers.add(reader);
        reader([...replica.messages]);
        return () => void replica.readers.delete(reader);
      },
      append: (message) => {
        add(replica, [message]);
        this.#sync(connection, id);
      },
      flush: () => this.#sync(connection, id),
    };
  }

  #sync(from: Connection, id: string): void {
    if (!from.isOnline()) return;
    const stored = getOrMake(this.#logs, id, () => new Set<Uint8Array>());
    for (const message of from.logs.get(id)?.messages ?? []) stored.add(message);
    for (const { logs, isOnline } of this.#connections) {
      const replica = logs.get(id);
      if (replica !== undefined) this.#inFlight.push(() => isOnline() && add(replica, [...stored]));
    }
  }

  #publish(from: Connection, id: string, message: Uint8Array): void {
    if (!from.isOnline()) return;
    for (const to of this.#connections)
      for (const [listener, topic] of to.topics)
        if (to !== from && topic === id)
          this.#inFlight.push(
            () => to.isOnline() && to.topics.has(listener) && listener.onMessage(message),
          );
  }
}

const FIRST = new Uint8Array();

function add({ messages, readers }: Replica, received: readonly Uint8Array[]): void {
  const added = received.filter((message) => !messages.has(message));
  for (const message of added) messages.add(message);
  if (added.length > 0) for (const reader of readers) reader(added);
}
