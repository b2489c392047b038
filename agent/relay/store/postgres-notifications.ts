/** LISTEN and NOTIFY between relay processes: wake-ups for stored messages, and messages that are never stored. */
import { Client } from "pg";
import type { ClientConfig, Notification } from "pg";
import { toHex } from "../../../runtime/crypto/hash.ts";
import { systemEntropy } from "../../../runtime/crypto/system-entropy.ts";
import type { TimeSource } from "../../../runtime/time/time-source.ts";
import type { PeerListener } from "./database.ts";

/** A payload must be shorter than 8,000 bytes. */
const PIECE = 7900;
const MAX_QUEUED_PIECES = 4096;
const CHECK_SECONDS = 10;
const NOTIFY = `
  SELECT set_config('synchronous_commit', 'off', true), count(pg_notify('aura_broadcast', piece))
  FROM unnest($1::text[]) AS piece`;

export class Notifications {
  readonly process: string = toHex(systemEntropy(6));
  readonly #config: ClientConfig;
  readonly #time: TimeSource;
  readonly #queue: string[] = [];
  #client: Client | undefined;
  /** The pieces of a broadcast share a transaction, so they arrive together and in order. */
  #partial = "";
  #isSending = false;
  #cancelTimer: () => void = () => undefined;

  constructor(config: ClientConfig, time: TimeSource) {
    this.#config = config;
    this.#time = time;
  }

  /** Rejects if this attempt fails, and reconnects until `close` in any case. */
  async listen(listener: PeerListener): Promise<void> {
    const client = new Client(this.#config);
    const retry = (): void => {
      if (this.#client !== client) return;
      void this.close();
      this.#after(1, () => void this.listen(listener).catch(() => undefined));
    };
    // A connection that only listens would never notice that it is half-open.
    const check = (): void => {
      if (this.#client === client)
        this.#after(CHECK_SECONDS, () => void client.query("SELECT 1").then(check, retry));
    };
    this.#client = client;
    this.#partial = "";
    client
      .on("error", retry)
      .on("notification", (notification) => this.#receive(notification, listener));
    try {
      await client.connect();
      await client.query("LISTEN aura_append; LISTEN aura_broadcast");
    } catch (error) {
      retry();
      throw error;
    }
    check();
    listener.onReconnect();
  }

  broadcast(text: string): void {
    if (this.#queue.length > MAX_QUEUED_PIECES) return;
    for (let at = 0; at < text.length; at += PIECE) {
      const end = at + PIECE < text.length ? "more" : "last";
      // The number keeps PostgreSQL from merging equal payloads.
      this.#queue.push(`${this.process} ${end}${this.#queue.length} ${text.slice(at, at + PIECE)}`);
    }
    if (!this.#isSending) void this.#send();
  }

  async close(): Promise<void> {
    const client = this.#client;
    this.#client = undefined;
    this.#cancelTimer();
    await client?.end().catch(() => undefined);
  }

  async #send(): Promise<void> {
    this.#isSending = true;
    while (this.#queue.length > 0) {
      const values = [this.#queue.splice(0)];
      await this.#client?.query({ name: "notify", text: NOTIFY, values }).catch(() => undefined);
    }
    this.#isSending = false;
  }

  #receive({ channel, payload = "" }: Notification, listener: PeerListener): void {
    const [sender = "", head = ""] = payload.split(" ", 2);
    if (sender === this.process) return;
    const rest = payload.slice(sender.length + head.length + 2);
    if (channel === "aura_append") return listener.onAppend(head, rest);
    const text = this.#partial + rest;
    this.#partial = head.startsWith("more") ? text : "";
    if (this.#partial === "") listener.onBroadcast(text);
  }

  #after(seconds: number, task: () => void): void {
    this.#cancelTimer = this.#time.at(this.#time.epoch() + seconds, task);
  }
}
