/**
 * A relay client whose transport can be replaced, because the kind of server is known only once it
 * has answered.
 */
import { sha256, toHex } from "../../../runtime/crypto/hash.ts";
import { getOrMake } from "../../../runtime/get-or-make.ts";
import type { RelayClient, RelayLog, RelayTopic, TopicListener } from "../../wire/relay-client.ts";

export class SwitchingClient implements RelayClient {
  #transport: RelayClient;
  readonly #logs = new Map<string, LocalLog>();
  readonly #reopenTopics = new Set<() => void>();

  constructor(transport: RelayClient) {
    this.#transport = transport;
  }

  /** Repeats all subscriptions and appends on the new transport. The old one stays open. */
  switchTo(transport: RelayClient): void {
    this.#transport = transport;
    for (const [id, log] of this.#logs) log.switchTo(transport.log(id));
    for (const reopen of this.#reopenTopics) reopen();
  }

  isConnected(): boolean {
    return this.#transport.isConnected();
  }

  log(id: string): RelayLog {
    return getOrMake(this.#logs, id, () => new LocalLog(this.#transport.log(id)));
  }

  topic(id: string, listener: TopicListener): RelayTopic {
    let topic = this.#transport.topic(id, listener);
    const reopen = (): void => {
      topic.close();
      topic = this.#transport.topic(id, listener);
      if (this.isConnected()) listener.onConnect();
    };
    this.#reopenTopics.add(reopen);
    return {
      publish: (message, to, content) => topic.publish(message, to, content),
      isWatched: () => topic.isWatched?.() === true,
      isCongested: () => topic.isCongested?.() === true,
      close: () => {
        this.#reopenTopics.delete(reopen);
        topic.close();
      },
    };
  }

  close(): Promise<void> {
    return this.#transport.close();
  }
}

/**
 * Wraps a remote log so that each message is delivered once, and this client's own messages without
 * waiting for the relay.
 */
class LocalLog implements RelayLog {
  readonly #messages = new Map<string, Uint8Array>();
  /** This client's own messages, which `switchTo` appends again. */
  readonly #appended: Uint8Array[] = [];
  readonly #readers = new Set<(messages: readonly Uint8Array[]) => void>();
  #remote: RelayLog;
  #stop: (() => void) | undefined;

  constructor(remote: RelayLog) {
    this.#remote = remote;
  }

  switchTo(remote: RelayLog): void {
    this.#remote = remote;
    for (const message of this.#appended) remote.append(message);
    this.#stop?.();
    this.#stop &&= remote.read((messages) => this.#add(messages));
  }

  read(onMessages: (messages: readonly Uint8Array[]) => void): () => void {
    this.#stop ??= this.#remote.read((messages) => this.#add(messages));
    this.#readers.add(onMessages);
    onMessages([...this.#messages.values()]);
    return () => {
      this.#readers.delete(onMessages);
      if (this.#readers.size > 0) return;
      this.#stop?.();
      this.#stop = undefined;
    };
  }

  append(message: Uint8Array): void {
    this.#appended.push(message);
    this.#remote.append(message);
    this.#add([message]);
  }

  flush(message: Uint8Array): void {
    this.#remote.flush(message);
  }

  /** Stores the messages by their hashes, and passes the new ones to the readers. */
  #add(messages: readonly Uint8Array[]): void {
    const known = this.#messages;
    const added = messages.filter(
      (message) => known.size < known.set(toHex(sha256(message)), message).size,
    );
    if (added.length > 0) for (const reader of this.#readers) reader(added);
  }
}
