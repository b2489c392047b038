/**
 * The relay's stored channels (logs). Commits appends in groups, reads and truncates channels, and
 * wakes their readers.
 */
import type { TimeSource } from "../../runtime/time/time-source.ts";
import { soon } from "../../runtime/time/wall-clock.ts";
import type { Outcome } from "../wire/log-frames.ts";
import type { LogPage, LogRange } from "../wire/log-client.ts";
import type { Metrics } from "./metrics.ts";
import type { ChannelReader } from "./reader.ts";
import type { Appended, Database, NewMessage } from "./store/database.ts";
import { readPage, truncate } from "./store/messages.ts";
import { Subscribers } from "./subscribers.ts";

export interface RelayContext {
  readonly database: Database;
  readonly metrics: Metrics;
  readonly time: TimeSource;
  /** Reports a database failure. */
  readonly report: (error: unknown) => undefined;
}

interface Queued {
  readonly message: NewMessage;
  readonly resolve: (outcome: Outcome) => void;
}

const GROUP_MESSAGES = 256;
const GROUP_BYTES = 4 * 1024 * 1024;
/**
 * Seconds for which the relay counts as failing after a failed commit. Devices retry every second,
 * so a lasting failure keeps renewing it.
 */
const FAILING_SECONDS = 4;

/** Returns how many of the leading queued messages fit in one commit. */
export function groupLength<T>(queue: readonly T[], messageOf: (item: T) => NewMessage): number {
  let bytes = 0;
  const end = queue.findIndex(
    (item, at) => at === GROUP_MESSAGES || (bytes += messageOf(item).body.length) > GROUP_BYTES,
  );
  return end < 0 ? GROUP_MESSAGES : end;
}

export class Logs {
  readonly readers: Subscribers<ChannelReader> = new Subscribers();
  readonly #context: RelayContext;
  readonly #queue: Queued[] = [];
  #committing: Promise<void> | undefined;
  #failedAt = -Infinity;
  #isRetrying = false;

  constructor(context: RelayContext) {
    this.#context = context;
  }

  /** True if the last commit of appended messages failed, and is recent or is being retried. */
  get isFailing(): boolean {
    return this.#context.time.epoch() < this.#failedAt + FAILING_SECONDS || this.#isRetrying;
  }

  /**
   * Queues a message for the next group commit. Resolves with `done` only after it is committed.
   */
  append(message: NewMessage): Promise<Outcome> {
    this.#committing ??= this.#commitAll();
    return new Promise((resolve) => this.#queue.push({ message, resolve }));
  }

  /** Reads the page after a cursor. Resolves with `undefined` if the database fails. */
  read(account: string, channel: string, cursor: string): Promise<LogPage | undefined> {
    return readPage(this.#context.database, account, channel, cursor).catch(this.#context.report);
  }

  async truncate(account: string, channel: string, extent: string | LogRange): Promise<Outcome> {
    try {
      await truncate(this.#context.database, account, channel, extent);
      for (const reader of this.readers.of(account, channel)) reader.wake();
      this.#context.database.wake(account, channel);
      return "done";
    } catch (error) {
      this.#context.report(error);
      return "unavailable";
    }
  }

  async drain(): Promise<void> {
    await this.#committing;
  }

  async #commitAll(): Promise<void> {
    do {
      await new Promise<void>(soon);
      await this.#commit(this.#nextGroup());
    } while (this.#queue.length > 0);
    this.#committing = undefined;
  }

  /**
   * Takes the next group of appends to commit together, sorted by account so that all processes
   * lock accounts in the same order.
   */
  #nextGroup(): readonly Queued[] {
    return this.#queue
      .splice(
        0,
        groupLength(this.#queue, ({ message }) => message),
      )
      .toSorted(
        ({ message: a }, { message: b }) =>
          Number(a.account > b.account) - Number(a.account < b.account),
      );
  }

  async #commit(group: readonly Queued[]): Promise<void> {
    const { database, metrics, time, report } = this.#context;
    const stopTimer = metrics.commits.startTimer();
    this.#isRetrying = this.isFailing;
    const results = await database
      .append(
        group.map(({ message }) => message),
        time.epoch(),
      )
      .catch(report);
    stopTimer();
    this.#isRetrying = false;
    this.#failedAt = results === undefined ? time.epoch() : -Infinity;
    for (const [at, { message, resolve }] of group.entries())
      resolve(this.#finishAppend(message, results?.[at]));
    // After a failed commit, fail all queued appends. Otherwise each waiting group would take a
    // full deadline to fail.
    if (results === undefined)
      for (const { message, resolve } of this.#queue.splice(0))
        resolve(this.#finishAppend(message, undefined));
  }

  /**
   * Notifies the channel's readers of an append's result, updates the metrics, and returns the
   * outcome for the client.
   */
  #finishAppend(message: NewMessage, result: Appended | undefined): Outcome {
    const { metrics } = this.#context;
    metrics.appends.inc({ status: result?.status ?? "failed" });
    if (result?.status === "quota") return "quota";
    // A revoked credential gets no outcome of its own, since its connection is about to be closed
    // with that reason.
    if (result?.status === "revoked") return "unavailable";
    if (result?.status === "stored") metrics.storedBytes.inc(message.body.length);
    for (const reader of this.readers.of(message.account, message.channel)) {
      if (result?.status === "stored") reader.offer(message, result);
      // Wake the readers even after a failure or a duplicate, since a commit may have succeeded
      // although its answer was lost.
      else reader.wake();
    }
    return result === undefined ? "unavailable" : "done";
  }
}
