/**
 * Forwards messages between online devices without storing them. A *topic* is a channel of one
 * relay credential (`account`), used for publish and subscribe. A listener may choose an *address*,
 * and a message goes either to all other listeners or to one address.
 *
 * If several relay processes share a database, the recipient may be connected to another one. So
 * unless a message has reached its only recipient here, it is also *broadcast* to the other
 * processes through the database, as the text `ACCOUNT CHANNEL FROM TO BASE64`.
 */
import { Heartbeats } from "./heartbeats.ts";
import type { Metrics } from "./metrics.ts";
import type { Database } from "./store/database.ts";
import { Subscribers } from "./subscribers.ts";
import type { RelayTopic } from "../wire/relay-client.ts";

interface Listener {
  /**
   * The address at which this listener gets directed messages. Empty for a client that filters
   * messages itself, as Automerge clients do.
   */
  readonly address: string;
  readonly deliver: (message: Uint8Array) => void;
  /**
   * True if the last message from this listener's address came through another process. The device
   * has then reconnected there and this connection may be half-open, so messages for that address
   * are broadcast as well as delivered here.
   */
  hasMoved: boolean;
}

export class Topics {
  readonly heartbeats: Heartbeats;
  readonly #listeners = new Subscribers<Listener>();
  readonly #database: Database;
  readonly #metrics: Metrics;

  constructor(database: Database, metrics: Metrics) {
    this.heartbeats = new Heartbeats(database, () => this.#reportGap());
    this.#database = database;
    this.#metrics = metrics;
  }

  listen(
    account: string,
    channel: string,
    address: string,
    deliver: Listener["deliver"],
  ): RelayTopic {
    const own: Listener = { address, deliver, hasMoved: false };
    return {
      close: this.#listeners.add(account, channel, own),
      publish: (message, to = "") => {
        own.hasMoved = false;
        const others = [...this.#listeners.of(account, channel)].filter((each) => each !== own);
        if (!this.#deliver(others, message, to) && this.#database.isShared)
          this.heartbeats.broadcast(
            [account, channel, address, to, Buffer.from(message).toString("base64")].join(" "),
          );
      },
    };
  }

  /** Delivers a message that another process has broadcast. */
  receive(text: string): void {
    if (this.heartbeats.receive(text)) return;
    const [account = "", channel = "", from, to = "", base64 = ""] = text.split(" ");
    const listeners = [...this.#listeners.of(account, channel)];
    for (const listener of listeners) if (listener.address === from) listener.hasMoved = true;
    if (listeners.length > 0) this.#deliver(listeners, Buffer.from(base64, "base64"), to);
  }

  /**
   * Sends the listeners an empty message, which means that broadcasts may have been lost. Idle
   * devices would not notice otherwise.
   */
  #reportGap(): void {
    for (const { address, deliver } of this.#listeners.all())
      if (address !== "") deliver(new Uint8Array());
  }

  /**
   * Delivers a message to the local listeners at the address `to`, or to all if `to` is empty. If
   * none has that address, the listeners without an address get it. Returns true if it has reached
   * its only recipient, so that it need not be broadcast.
   */
  #deliver(listeners: readonly Listener[], message: Uint8Array, to: string): boolean {
    const named = listeners.filter(({ address }) => to === "" || address === to);
    const recipients = named.length > 0 ? named : listeners.filter(({ address }) => address === "");
    for (const { deliver } of recipients) deliver(message);
    this.#metrics.forwarded.inc(recipients.length);
    return to !== "" && named.some(({ hasMoved }) => !hasMoved);
  }
}
