/**
 * Deletes the relay's copies of the recovery set under earlier channel keys. Such a copy has shares
 * that a revoked kit can open, and a restore of the relay or a removed device can bring it back.
 * So an account that has had a kit keeps reading these logs.
 */
import { allKits } from "../../../../runtime/account/kit.ts";
import type { Ledger } from "../../../../runtime/ledger/ledger.ts";
import { list, record, text } from "../../../../runtime/schema.ts";
import type { Schema } from "../../../../runtime/schema.ts";
import type { TimeSource } from "../../../../runtime/time/time-source.ts";
import type { LogClient } from "../../../wire/log-client.ts";
import type { PositionStore } from "../../disk/mailbox-position.ts";

/** A log's id, and how far it has been read. */
export type LogEnd = { readonly channel: string; readonly cursor: string };

export interface SupersededLogs {
  readonly logs: readonly LogEnd[];
}

export const supersededLogs: Schema<SupersededLogs> = record<SupersededLogs>({
  logs: list(record<LogEnd>({ channel: text({ max: 64 }), cursor: text({ max: 64 }) })),
});

interface SupersededOptions {
  readonly ledger: Ledger;
  readonly time: TimeSource;
  readonly store: PositionStore<SupersededLogs> | undefined;
  /** Called when a deleted log has been filled again, and so is due. */
  readonly onRefill: () => void;
}

const MAX_LOGS = 16;
/** Epochs to let a refill finish. Its author would notice a deletion between two messages, and start again. */
const REFILL_TIME = 20;

export class SupersededSets {
  readonly #options: SupersededOptions;
  /** Stops reading a deleted log, by its id. */
  readonly #readers = new Map<string, () => void>();
  #cancelTimer: (() => void) | undefined;
  #logs: readonly LogEnd[];
  #state: "due" | "checked" | "closed" = "due";

  constructor(options: SupersededOptions) {
    this.#options = options;
    this.#logs = options.store?.load()?.logs ?? [];
  }

  get isDue(): boolean {
    return this.#state === "due" && this.#logs.length > 0;
  }

  /** Records that the set is now in the log `current`, and was in `former` before. */
  enter(current: string, former: LogEnd | undefined): void {
    const { channel = current, cursor = "" } = former ?? {};
    const others = this.#logs.filter((log) => log.channel !== channel);
    const logs = [...others, { channel, cursor }].filter((log) => log.channel !== current);
    if (logs.length + this.#logs.length > 0) this.#keep(logs.slice(-MAX_LOGS));
    this.#stopReading();
    this.recheck();
  }

  recheck(): void {
    if (this.#state === "checked") this.#state = "due";
  }

  /** Deletes the logs. After a failure they are due again. */
  discard(client: LogClient): void {
    const logs = this.#logs;
    const hasHadKit = allKits(this.#options.ledger.state.constitution).length > 0;
    const discard = async ({ channel, cursor }: LogEnd): Promise<void> => {
      if (cursor !== "") await client.truncate(channel, cursor);
      const end = hasHadKit ? await endOf(client, channel) : "";
      if (end !== "") await client.truncate(channel, end);
      if (hasHadKit) this.#watchForRefill(client, channel);
    };
    this.#state = "checked";
    Promise.all(logs.map(discard))
      .then(() => hasHadKit || this.#keep(this.#logs.filter((log) => !logs.includes(log))))
      .catch(() => this.recheck());
  }

  close(): void {
    this.#state = "closed";
    this.#stopReading();
  }

  /** A device that cannot verify its removal takes the deletion for a loss, and posts the set again. */
  #watchForRefill(client: LogClient, channel: string): void {
    const { time, onRefill } = this.#options;
    if (this.#state === "closed" || this.#readers.has(channel)) return;
    const stop = client.read(channel, "", ({ messages }) => {
      if (messages.length === 0) return;
      this.#cancelTimer ??= time.at(time.epoch() + REFILL_TIME, () => {
        this.#cancelTimer = undefined;
        this.recheck();
        onRefill();
      });
    });
    this.#readers.set(channel, stop);
  }

  #stopReading(): void {
    for (const stop of this.#readers.values()) stop();
    this.#readers.clear();
    this.#cancelTimer?.();
    this.#cancelTimer = undefined;
  }

  #keep(logs: readonly LogEnd[]): void {
    this.#logs = logs;
    if (this.#state !== "closed") this.#options.store?.save({ logs });
  }
}

/** Returns the cursor of the log's last message, or `""` if it has none. */
function endOf(client: LogClient, channel: string): Promise<string> {
  return new Promise((resolve) => {
    const stop = client.read(channel, "", ({ cursor, isCurrent }) => {
      if (!isCurrent) return;
      stop();
      resolve(cursor);
    });
  });
}
