/** LISTEN and NOTIFY between processes: wake-ups for stored data, and messages that are never stored. */
import type { Notification } from "pg";
import { toHex } from "../../runtime/crypto/hash.ts";
import { systemEntropy } from "../../runtime/crypto/system-entropy.ts";
import { Notifier } from "../../runtime/time/notifier.ts";
import type { TimeSource } from "../../runtime/time/time-source.ts";
import { waitUntil } from "../../runtime/time/wait-until.ts";
import type { PostgresPool, PostgresSession } from "./postgres-pool.ts";

/** A payload must be shorter than 8,000 bytes. */
const PIECE = 7900;
const MAX_QUEUED_PIECES = 4096;
/** Keeps a statement well within its deadline. */
const SENT_PIECES = 256;
const [CHECK_MS, RETRY_MS] = [2000, 500];
const NOTIFY = `
  SELECT set_config('synchronous_commit', 'off', true), count(pg_notify('aura_broadcast', piece))
  FROM unnest($1::text[]) AS piece`;

export interface Subscriber {
  /** A payload on it is a sender, a word and any text, with a space between them. The sender `process` is ignored. */
  readonly channel: string;
  readonly onNotice: (word: string, text: string, sender: string) => void;
  readonly onBroadcast?: (text: string) => void;
  /** Notifications may have been missed. */
  readonly onReconnect: () => void;
}

export class Notifications {
  readonly process: string = toHex(systemEntropy(6));
  readonly #pool: PostgresPool;
  readonly #clock: TimeSource;
  readonly #changes = new Notifier();
  /** The pieces of each broadcast. They share a transaction, so they arrive together and in order. */
  readonly #queue: (readonly string[])[] = [];
  #queuedPieces = 0;
  #numbered = 0;
  #partial = "";
  /** `down`: there is no connection, and broadcasts are dropped. */
  #state: "down" | "listening" | "closed" = "down";

  constructor(pool: PostgresPool, clock: TimeSource) {
    this.#pool = pool;
    this.#clock = clock;
  }

  /** Rejects if the first attempt fails. Otherwise it reconnects until `close`. */
  async listen(listener: Subscriber): Promise<void> {
    void this.#stayConnected(await this.#connect(listener), listener);
  }

  broadcast(text: string): boolean {
    if (this.#state !== "listening" || this.#queuedPieces > MAX_QUEUED_PIECES) return false;
    const pieces: string[] = [];
    for (let at = 0; at < text.length; at += PIECE) {
      const end = at + PIECE < text.length ? "more" : "last";
      // The number keeps PostgreSQL from merging equal payloads.
      pieces.push(`${this.process} ${end}${(this.#numbered += 1)} ${text.slice(at, at + PIECE)}`);
    }
    this.#queue.push(pieces);
    this.#queuedPieces += pieces.length;
    this.#changes.notify();
    return true;
  }

  close(): void {
    this.#state = "closed";
    this.#changes.notify();
  }

  async #connect(listener: Subscriber): Promise<PostgresSession> {
    const session = await this.#pool.session();
    this.#partial = "";
    session.client.on("notification", (notification) => this.#receive(notification, listener));
    try {
      const broadcasts = listener.onBroadcast === undefined ? "" : "; LISTEN aura_broadcast";
      await session.query({ text: `LISTEN ${listener.channel}${broadcasts}` });
    } catch (error) {
      session.discard();
      throw error;
    }
    if (this.#state === "down") this.#state = "listening";
    listener.onReconnect();
    return session;
  }

  async #stayConnected(first: PostgresSession, listener: Subscriber): Promise<void> {
    await this.#send(first);
    while (!(await this.#wait(RETRY_MS, () => this.#state === "closed")))
      await this.#connect(listener).then(
        (session) => this.#send(session),
        () => undefined,
      );
  }

  /** Returns when the connection is lost. An idle one sends empty batches, or it would never notice that it is half-open. */
  async #send(session: PostgresSession): Promise<void> {
    let isLost = false;
    const isOver = (): boolean => isLost || this.#state === "closed";
    session.client.once("end", () => {
      isLost = true;
      this.#changes.notify();
    });
    while (!isOver()) {
      await this.#wait(CHECK_MS, () => isOver() || this.#queue.length > 0);
      if (!isOver())
        await session
          .query({ name: "notify", text: NOTIFY, values: [this.#nextBatch()] })
          .catch(() => (isLost = true));
    }
    session.discard();
    if (this.#state === "listening") this.#state = "down";
    this.#queuedPieces = this.#queue.length = 0;
  }

  #nextBatch(): readonly string[] {
    const batch: string[] = [];
    while (batch.length < SENT_PIECES && this.#queue.length > 0)
      batch.push(...(this.#queue.shift() ?? []));
    this.#queuedPieces -= batch.length;
    return batch;
  }

  #receive({ channel, payload = "" }: Notification, listener: Subscriber): void {
    const [sender = "", head = ""] = payload.split(" ", 2);
    if (sender === this.process) return;
    const rest = payload.slice(sender.length + head.length + 2);
    if (channel === listener.channel) return listener.onNotice(head, rest, sender);
    const text = this.#partial + rest;
    this.#partial = head.startsWith("more") ? text : "";
    if (this.#partial === "") listener.onBroadcast?.(text);
  }

  #wait(milliseconds: number, condition: () => boolean): Promise<boolean> {
    const deadline = { time: this.#clock, epoch: this.#clock.epoch() + milliseconds };
    return waitUntil(condition, { watch: this.#changes.watch, deadline });
  }
}
