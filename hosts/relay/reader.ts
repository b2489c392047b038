/**
 * One client's subscription to a channel. It holds only a cursor, so a slow client's backlog stays
 * in the database. The client fetches that backlog page by page, calling `more` for each. Once it
 * has reached the end, the subscription is `current`, and new messages are pushed to it: `offer`
 * passes on one that this process has committed, and `wake` and `hear` cause a read.
 */
import type { TimeSource } from "../../runtime/time/time-source.ts";
import type { LogPage } from "../wire/log-client.ts";
import type { Connection } from "./connection.ts";
import type { Appended, NewMessage } from "./store/database.ts";
import { cursorOf, seqOf } from "./store/messages.ts";

interface ReaderOptions {
  readonly connection: Connection;
  readonly time: TimeSource;
  readonly load: (cursor: string) => Promise<LogPage | undefined>;
  readonly deliver: (page: LogPage) => void;
}

export class ChannelReader {
  readonly #options: ReaderOptions;
  #cursor: string;
  /**
   * The subscription's state. `paused` means that the last page did not reach the end, and the
   * client has yet to ask for more.
   */
  #state: "current" | "loading" | "paused" | "closed" = "paused";
  /** The number of calls of `wake`, which shows whether one came during a read. */
  #wakes = 0;
  /**
   * True if the next page must be delivered even if it is empty, because the client waits to learn
   * that it has reached the end.
   */
  #owesPage = true;
  #cancelRetry: (() => void) | undefined;

  constructor(options: ReaderOptions, cursor: string) {
    this.#options = options;
    this.#cursor = cursor;
  }

  more(): void {
    if (this.#state === "paused") this.#schedule();
  }

  /** Signals that the channel may have new messages. */
  wake(): void {
    this.#wakes += 1;
    if (this.#state === "current") this.#schedule();
  }

  /**
   * Receives the sequence number of the channel's last message, as polled from the database, and
   * reads if it differs from the cursor's.
   */
  hear(seq: number): void {
    if (seq !== seqOf(this.#cursor)) this.wake();
  }

  /**
   * Delivers a message that was just committed, without reading it back. If it is not the next
   * message for this client, or the client is congested, it is read from the database instead.
   */
  offer({ body, digest }: NewMessage, { seq, previous }: Appended): void {
    const { connection, deliver } = this.#options;
    if (this.#state !== "current" || previous !== seqOf(this.#cursor) || connection.isCongested)
      return this.wake();
    this.#cursor = cursorOf({ seq, digest });
    deliver({ messages: [body], cursor: this.#cursor, isGap: false, isCurrent: true });
  }

  close(): void {
    this.#state = "closed";
    this.#cancelRetry?.();
  }

  #schedule(): void {
    this.#state = "loading";
    this.#options.connection.whenWritable(() => this.#load());
  }

  /**
   * Reads and delivers the next page, and retries in a second if the database fails. It reads again
   * if a wake-up arrived meanwhile.
   */
  async #load(): Promise<void> {
    const { load, deliver, time } = this.#options;
    const wakes = this.#wakes;
    const page = this.#state === "closed" ? undefined : await load(this.#cursor);
    if (this.#state === "closed") return;
    if (page === undefined) {
      this.#cancelRetry = time.at(time.epoch() + 1, () => this.#schedule());
      return;
    }
    const mustDeliver = this.#owesPage || page.isGap || page.messages.length > 0;
    this.#cursor = page.cursor;
    this.#state = page.isCurrent ? "current" : "paused";
    this.#owesPage = !page.isCurrent;
    if (mustDeliver) deliver(page);
    if (wakes !== this.#wakes) this.wake();
  }
}
