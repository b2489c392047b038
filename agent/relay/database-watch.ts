/**
 * Notices what others do to the database: changes of credentials, and a restore or failover. After a restore it repeats
 * the changes of credentials that the copy lacks. Devices repeat the messages, once they are made to reconnect.
 */
import { CHANGE_STEP, allAccounts } from "./store/accounts.ts";
import type { AccountRow } from "./store/accounts.ts";
import type { Database } from "./store/database.ts";
import { purge } from "./store/messages.ts";
import { readSetting } from "./store/settings.ts";

export interface WatchListener {
  readonly onChange: () => Promise<void>;
  readonly onRestore: () => void;
  /** Takes a database failure. */
  readonly report: (error: unknown) => undefined;
}

/** One row that changes with any credential, and with a finished purge. */
const SUMMARY = `
  SELECT count(*) AS accounts, count(token_hash) AS active, sum(last_seq / ${CHANGE_STEP}) AS changes,
    count(CASE WHEN token_hash IS NULL AND used = 0 THEN 1 END) AS purged
  FROM aura_accounts`;
const REPEAT = `
  INSERT INTO aura_accounts (name, token_hash, quota, last_seq) VALUES ($1, $2, $3, $4)
  ON CONFLICT (name) DO UPDATE SET token_hash = $2, quota = $3, last_seq = $4 WHERE aura_accounts.last_seq < $4`;

/** What this process last saw. */
interface Seen {
  readonly summary: string;
  readonly incarnation: string;
  /** The default token, which tells a copy of this database from another relay's. */
  readonly identity: string | undefined;
  readonly accounts: readonly AccountRow[];
  readonly hashes: ReadonlySet<string | null>;
}

export class DatabaseWatch {
  readonly #database: Database;
  readonly #listener: WatchListener;
  #seen: Seen | undefined;
  #running: Promise<unknown> = Promise.resolve();
  #next: Promise<boolean> | undefined;

  constructor(database: Database, listener: WatchListener) {
    this.#database = database;
    this.#listener = listener;
  }

  async start(): Promise<void> {
    this.#seen = await this.#look();
  }

  /** Whether the token was valid at the last check. */
  knows(tokenHash: string): boolean {
    return this.#seen?.hashes.has(tokenHash) === true;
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
    const before = this.#seen;
    if (before === undefined) return this.start();
    const [summary, incarnation] = [await this.#summary(), await this.#database.incarnation()];
    if (summary === before.summary && incarnation === before.incarnation) return;
    const now = await this.#look();
    const numbers = new Map(now.accounts.map(({ name, last_seq }) => [name, last_seq]));
    const isRestored =
      now.incarnation !== before.incarnation ||
      before.accounts.some(({ name, last_seq }) => (numbers.get(name) ?? Infinity) < last_seq);
    if (isRestored && now.identity === before.identity)
      await this.#repeat(before.accounts, now.accounts);
    this.#seen = isRestored ? { ...(await this.#look()), incarnation: now.incarnation } : now;
    await this.#listener.onChange();
    if (isRestored) this.#listener.onRestore();
  }

  async #repeat(remembered: readonly AccountRow[], restored: readonly AccountRow[]): Promise<void> {
    const rows = new Map(restored.map((row) => [row.name, row]));
    for (const { name, token_hash, quota, last_seq } of remembered)
      if ((rows.get(name)?.last_seq ?? -1) < last_seq)
        await this.#database.query(REPEAT, [name, token_hash, quota, last_seq]);
    // A purge may take long, and nobody needs to wait for it.
    for (const { name, token_hash, used, last_seq } of remembered)
      if (token_hash === null && used === 0 && (rows.get(name)?.used ?? 0) > 0)
        void purge(this.#database, name, last_seq + 1).catch(this.#listener.report);
  }

  /** The incarnation is read last, so rows from after a restore never come with the one from before it. */
  async #look(): Promise<Seen> {
    const summary = await this.#summary();
    const accounts = await allAccounts(this.#database);
    return {
      summary,
      accounts,
      hashes: new Set(accounts.map(({ token_hash }) => token_hash)),
      identity: await readSetting(this.#database, "token"),
      incarnation: await this.#database.incarnation(),
    };
  }

  async #summary(): Promise<string> {
    return JSON.stringify(await this.#database.query(SUMMARY));
  }
}
