/**
 * One connection's access to the channels of its credential, shared by the log protocol and
 * Automerge's. A channel can be used as a *log*, whose messages are stored, or as a *topic*, whose
 * messages are only forwarded.
 */
import type { TimeSource } from "../../runtime/time/time-source.ts";
import { CLOSE } from "../wire/log-frames.ts";
import type { Outcome } from "../wire/log-frames.ts";
import type { Budget, Lifetime, LogPage, LogRange } from "../wire/log-client.ts";
import type { RelayTopic } from "../wire/relay-client.ts";
import type { Connection } from "./connection.ts";
import type { Logs } from "./logs.ts";
import { ChannelReader } from "./reader.ts";
import { newMessage } from "./store/messages.ts";
import type { Topics } from "./topics.ts";

export interface Services {
  readonly logs: Logs;
  readonly topics: Topics;
  readonly time: TimeSource;
}

/** A subscription to a log, which delivers its messages page by page. */
export interface Reading {
  /** Requests the next page, after a page that did not reach the end of the channel. */
  readonly more: () => void;
  readonly close: () => void;
}

const MAX_SUBSCRIPTIONS = 4096;

export class Channels {
  readonly connection: Connection;
  readonly #services: Services;
  /** The name of the connection's credential, which scopes its channels and quota. */
  readonly #account: string;

  constructor(services: Services, account: string, connection: Connection) {
    this.connection = connection;
    this.#services = services;
    this.#account = account;
  }

  /**
   * Stores a message in a log, and reports the outcome after the commit. With the `budget`
   * `headroom`, the credential may use up to twice its quota.
   */
  append(
    channel: string,
    body: Uint8Array,
    lifetime: Lifetime,
    onOutcome: (outcome: Outcome) => void,
    budget?: Budget,
  ): void {
    this.connection.track(
      body.length,
      this.#services.logs
        .append(newMessage(this.#account, channel, body, lifetime, budget))
        .then(onOutcome),
    );
  }

  /** Deletes messages from a log. `extent` is a range, or the cursor up to which to delete. */
  truncate(
    channel: string,
    extent: string | LogRange,
    onOutcome: (outcome: Outcome) => void,
  ): void {
    this.connection.whenWritable(() =>
      this.#services.logs.truncate(this.#account, channel, extent).then(onOutcome),
    );
  }

  read(channel: string, cursor: string, deliver: (page: LogPage) => void): Reading {
    const { logs, time } = this.#services;
    const load = (from: string): Promise<LogPage | undefined> =>
      logs.read(this.#account, channel, from);
    const reader = new ChannelReader({ connection: this.connection, time, load, deliver }, cursor);
    const unsubscribe = logs.readers.add(this.#account, channel, reader);
    reader.more();
    return {
      more: () => reader.more(),
      close: () => {
        unsubscribe();
        reader.close();
      },
    };
  }

  /**
   * Subscribes to a topic. `address` is the name under which the client receives directed messages,
   * or empty if it filters messages itself.
   */
  listen(channel: string, address: string, deliver: (message: Uint8Array) => void): RelayTopic {
    return this.#services.topics.listen(this.#account, channel, address, deliver);
  }

  /** Closes the connection if it has too many subscriptions. */
  limit(subscriptions: number): void {
    if (subscriptions > MAX_SUBSCRIPTIONS)
      this.connection.close(
        CLOSE.subscriptions,
        `more than ${MAX_SUBSCRIPTIONS} channels are open`,
      );
  }
}
