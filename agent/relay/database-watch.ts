/**
 * Notices what others do to the database: changes of credentials, and a restore or failover. After a restore it repeats
 * the changes of credentials and the purges that the copy lacks. Devices repeat the messages, once they are made to reconnect.
 */
import { CHANGE_STEP, allAccounts, allPurges, recordPurge } from "./store/accounts.ts";
import type { AccountRow } from "./store/accounts.ts";
import type { Database } from "./store/database.ts";
import { purge } from "./store/messages.ts";
import { readSetting, writeSetting } from "./store/settings.ts";

export interface WatchListener {
  readonly onChange: () => Promise<void>;
  readonly onRestore: () => void;
  /** Takes a database failure. */
  readonly report: (error: unknown) => undefined;
}

/** One row that changes with any credential or purge. */
const SUMMARY = `
  SELECT count(*) AS accounts, count(token_hash) AS active, sum(last_seq / ${CHANGE_STEP}) AS changes,
    (SELECT sum(CAST(value AS BIGINT) / ${CHANGE_STEP}) FROM aura_settings WHERE name LIKE 'purged %') AS purges
  FROM aura_accounts`;
const REPEAT = `
  INSERT INTO aura_accounts (name, token_hash, quota, last_seq) VALUES ($1, $2, $3, $4)
  ON CONFLICT (name) DO UPDATE SET token_hash = $2, quota = $3, last_seq = $4 WHERE aura_accounts.last_seq < $4`;

interface Snapshot {
  readonly summary: string;
  readonly incarnation: string;
  readonly defaultToken: string | undefined;
  readonly accounts: ReadonlyMap<string, AccountRow>;
  readonly purges: ReadonlyMap<string, number>;
}

export class DatabaseWatch {
  readonly #database: Database;
  readonly #listener: WatchListener;
  #seen: Snapshot | undefined;
  /** This process's changes, until a snapshot has them. */
  readonly #noted = new Map<string, AccountRow>();
  readonly #purgesDue = new Map<string, number>();
  #isPurging = false;
  #running: Promise<unknown> = Promise.resolve();
  #next: Promise<boolean> | undefined;

  constructor(database: Database, listener: WatchListener) {
    this.#database = database;
    this.#listener = listener;
  }

  async start(): Promise<void> {
    this.#seen = await this.#look();
  }

  note(row: AccountRow): void {
    this.#noted.set(row.name, row);
  }

  /** Handles a restore that has not been noticed yet. Resolves with whether the database answered. */
  async checkForRestore(): Promise<boolean> {
    const incarnation = await this.#database.incarnation().catch(this.#listener.report);
    return incarnation !== undefined && (incarnation === this.#seen?.incarnation || this.check());
  }

  /** Resolves after a check that began after the call, with whether the database answered. */
  check(): Promise<boolean> {
    this.#next ??= this.#running.then(async () => {
      this.#next = undefined;
      return (await this.#check().then(() => true, this.#listener.report)) === true;
    });
    this.#running = this.#next;
    return this.#next;
  }

  async #check(): Promise<void> {
    if (this.#seen === undefined) return this.start();
    const [seen, noted] = [this.#seen, [...this.#noted]];
    const [summary, incarnation] = [await this.#summary(), await this.#database.incarnation()];
    if (summary !== seen.summary || incarnation !== seen.incarnation) {
      await this.#compare({ ...seen, accounts: new Map([...seen.accounts, ...noted]) });
      for (const [name, row] of noted) if (this.#noted.get(name) === row) this.#noted.delete(name);
    }
    // A purge may take long, and nobody needs to wait for it.
    if (!this.#isPurging) void this.#purge();
  }

  async #compare(before: Snapshot): Promise<void> {
    const now = await this.#look();
    const isRestored =
      now.incarnation !== before.incarnation ||
      [...now.accounts].some(([name, row]) => isEarlier(row, before.accounts.get(name)));
    // A shared database keeps its default token for good, so one with another token is not a copy of this one.
    const isAnother =
      this.#database.isShared && (now.defaultToken ?? before.defaultToken) !== before.defaultToken;
    if (isRestored && !isAnother) await this.#repeat(before, now);
    this.#seen = isRestored ? { ...(await this.#look()), incarnation: now.incarnation } : now;
    await this.#listener.onChange();
    if (isRestored) this.#listener.onRestore();
  }

  async #repeat(before: Snapshot, restored: Snapshot): Promise<void> {
    if (before.defaultToken !== undefined && before.defaultToken !== restored.defaultToken)
      await writeSetting(this.#database, "token", before.defaultToken);
    for (const [name, row] of before.accounts) {
      const copy = restored.accounts.get(name);
      if (copy === undefined || isEarlier(copy, row))
        await this.#database.query(REPEAT, [name, row.token_hash, row.quota, row.last_seq]);
    }
    for (const [name, below] of before.purges) {
      // The copy may have been taken in the middle of the purge.
      if ((restored.accounts.get(name)?.used ?? 0) > 0) this.#purgesDue.set(name, below);
      if ((restored.purges.get(name) ?? 0) < below) await recordPurge(this.#database, name, below);
    }
  }

  async #purge(): Promise<void> {
    this.#isPurging = true;
    try {
      for (const [name, below] of this.#purgesDue) {
        await purge(this.#database, name, below);
        this.#purgesDue.delete(name);
      }
    } catch (error) {
      this.#listener.report(error);
    }
    this.#isPurging = false;
  }

  /** The incarnation is read last, so rows from after a restore never come with the one from before it. */
  async #look(): Promise<Snapshot> {
    return {
      summary: await this.#summary(),
      accounts: new Map((await allAccounts(this.#database)).map((row) => [row.name, row])),
      purges: await allPurges(this.#database),
      defaultToken: await readSetting(this.#database, "token"),
      incarnation: await this.#database.incarnation(),
    };
  }

  async #summary(): Promise<string> {
    return JSON.stringify(await this.#database.query(SUMMARY));
  }
}

function isEarlier(row: AccountRow, other: AccountRow | undefined): boolean {
  return other !== undefined && row.last_seq < other.last_seq;
}
