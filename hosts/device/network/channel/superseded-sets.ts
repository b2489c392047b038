/**
 * Deletes the relay's copies of the recovery set under earlier channel keys. Such a copy has shares
 * that a revoked kit can open, and a restore of the relay or a removed device can bring it back.
 * So an account that has had a kit keeps checking these logs.
 */
import { allKits } from "../../../../runtime/account/kit.ts";
import type { Ledger } from "../../../../runtime/ledger/ledger.ts";
import { list, record, text } from "../../../../runtime/schema.ts";
import type { Schema } from "../../../../runtime/schema.ts";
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

const MAX_LOGS = 16;

export class SupersededSets {
  readonly #ledger: Ledger;
  readonly #store: PositionStore<SupersededLogs> | undefined;
  #logs: readonly LogEnd[];
  #state: "due" | "checked" | "closed" = "due";

  constructor(ledger: Ledger, store: PositionStore<SupersededLogs> | undefined) {
    this.#ledger = ledger;
    this.#store = store;
    this.#logs = store?.load()?.logs ?? [];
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
    this.recheck();
  }

  recheck(): void {
    if (this.#state === "checked") this.#state = "due";
  }

  /** Deletes the logs. After a failure they are due again. */
  discard(client: LogClient): void {
    const logs = this.#logs;
    const hasHadKit = allKits(this.#ledger.state.constitution).length > 0;
    const discard = async ({ channel, cursor }: LogEnd): Promise<void> => {
      if (cursor !== "") await client.truncate(channel, cursor);
      const end = hasHadKit ? await endOf(client, channel) : "";
      if (end !== "") await client.truncate(channel, end);
    };
    this.#state = "checked";
    Promise.all(logs.map(discard))
      .then(() => hasHadKit || this.#keep(this.#logs.filter((log) => !logs.includes(log))))
      .catch(() => this.recheck());
  }

  close(): void {
    this.#state = "closed";
  }

  #keep(logs: readonly LogEnd[]): void {
    this.#logs = logs;
    if (this.#state !== "closed") this.#store?.save({ logs });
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
