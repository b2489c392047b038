/**
 * Detects outside changes to the relay's database: changed credentials, and a restore or failover.
 * A restored copy may lack recent revocations and *purges* (deletions of a revoked account's
 * messages), so these are applied again. Devices are then made to reconnect, and they resend the
 * lost messages.
 */
import type { CredentialJournal } from "./credential-journal.ts";
import {
  CHANGE_STEP,
  endsWithPurge,
  readCredentials,
  repeatChanges,
  repeatPurge,
} from "./store/accounts.ts";
import type { AccountRow, Credentials } from "./store/accounts.ts";
import type { Database } from "./store/database.ts";
import { erase, isErasureDue } from "./store/erasure.ts";
import { databaseId, initSetting, readSetting, writeSetting } from "./store/settings.ts";

export interface WatchListener {
  /** Called after the credentials have changed, or the database was restored. */
  readonly onChange: () => Promise<void>;
  /**
   * Called after `onChange` if the database was restored or replaced, and so may have lost
   * messages.
   */
  readonly onRestore: () => void;
  /** Reports a database failure. */
  readonly report: (error: unknown) => undefined;
}

/**
 * A cheap query whose single row changes with any credential change or purge. Each message raises
 * an account's `last_seq` by one, and each credential change by at least `CHANGE_STEP`, so the
 * division hides most ordinary traffic.
 */
const SUMMARY = `
  SELECT count(*) AS accounts, count(token_hash) AS active, sum(last_seq / ${CHANGE_STEP}) AS changes,
    (SELECT sum(CAST(value AS BIGINT) / ${CHANGE_STEP}) FROM aura_settings WHERE name LIKE 'purged %') AS purges
  FROM aura_accounts`;

/** The database's accounts, recorded purges and identity, as last read. */
interface Snapshot extends Credentials<AccountRow> {
  /**
   * The result of the query `SUMMARY` as JSON, which changes with any credential change or purge.
   */
  readonly summary: string;
  /** An id that the database shares only with its backups. */
  readonly id: string | undefined;
  /** An identifier of the database instance, which changes with a restore or failover. */
  readonly incarnation: string;
  readonly defaultToken: string | undefined;
}

export class DatabaseWatch {
  readonly #database: Database;
  /**
   * The file that keeps credential changes across a restore while no relay runs. Only SQLite has
   * one.
   */
  readonly #journal: CredentialJournal | undefined;
  readonly #listener: WatchListener;
  #lastSnapshot: Snapshot | undefined;
  /** This process's credential changes by account name, kept until a snapshot includes them. */
  readonly #ownChanges = new Map<string, AccountRow>();
  /**
   * The purges (deletions of a revoked account's messages) still to run: by account name, the
   * sequence number below which to delete.
   */
  readonly #purgesDue = new Map<string, number>();
  /** True from a start or a restore until the purges that it found have been erased. */
  #mayNeedErasure = false;
  #isPurging = false;
  /** The latest check for outside changes to the database, after which the next one begins. */
  #latestCheck: Promise<unknown> = Promise.resolve();
  /**
   * The check for outside changes to the database that is queued but has not begun. Callers share
   * it until it does.
   */
  #queuedCheck: Promise<boolean> | undefined;

  constructor(database: Database, journal: CredentialJournal | undefined, listener: WatchListener) {
    this.#database = database;
    this.#journal = journal;
    this.#listener = listener;
  }

  async start(): Promise<void> {
    await this.#journal?.reconcile();
    this.#lastSnapshot = await this.#readSnapshot();
    this.#resumePurges(this.#lastSnapshot);
  }

  /**
   * Remembers a credential change made by this process, so that it can be reapplied after a
   * restore.
   */
  note(row: AccountRow): void {
    this.#ownChanges.set(row.name, row);
    this.#journal?.record(row);
  }

  /**
   * Handles a restore that has not been noticed yet. Resolves with false if the database does not
   * answer.
   */
  async checkForRestore(): Promise<boolean> {
    const incarnation = await this.#database.incarnation().catch(this.#listener.report);
    return (
      incarnation !== undefined && (incarnation === this.#lastSnapshot?.incarnation || this.check())
    );
  }

  /**
   * Compares the database with the last snapshot, in a check that begins after this call. Resolves
   * with false if the database does not answer.
   */
  check(): Promise<boolean> {
    this.#queuedCheck ??= this.#latestCheck.then(async () => {
      this.#queuedCheck = undefined;
      return (await this.#check().then(() => true, this.#listener.report)) === true;
    });
    this.#latestCheck = this.#queuedCheck;
    return this.#queuedCheck;
  }

  async #check(): Promise<void> {
    if (this.#lastSnapshot === undefined) return this.start();
    const seen = this.#lastSnapshot;
    const ownChanges = [...this.#ownChanges];
    const summary = await this.#summary();
    const incarnation = await this.#database.incarnation();
    if (summary !== seen.summary || incarnation !== seen.incarnation) {
      await this.#compare({ ...seen, accounts: new Map([...seen.accounts, ...ownChanges]) });
      for (const [name, row] of ownChanges)
        if (this.#ownChanges.get(name) === row) this.#ownChanges.delete(name);
    } else if (this.#journal?.isBehind === true) await this.#journal.reconcile();
    // Run purges in the background, since they may take long and nothing depends on them.
    if (!this.#isPurging) void this.#purge();
  }

  /**
   * Handles a database that differs from the last snapshot. If it is a restored copy of the same
   * database, the lost credential changes are applied again. Then the listener is notified.
   */
  async #compare(before: Snapshot): Promise<void> {
    const now = await this.#readSnapshot();
    const isRestored =
      now.incarnation !== before.incarnation ||
      [...now.accounts].some(([name, row]) => isRolledBack(row, before.accounts.get(name)));
    const isDifferentDatabase = (now.id ?? before.id) !== before.id;
    if (isRestored && !isDifferentDatabase) await this.#reapply(before, now);
    await this.#journal?.reconcile();
    // After a restore, read the reapplied changes back. Keep the database instance id
    // (`incarnation`) that was handled, so that the next check notices a second restore.
    this.#lastSnapshot = isRestored
      ? { ...(await this.#readSnapshot()), incarnation: now.incarnation }
      : now;
    if (isRestored) this.#resumePurges(this.#lastSnapshot);
    await this.#listener.onChange();
    if (isRestored) this.#listener.onRestore();
  }

  async #reapply(before: Snapshot, restored: Snapshot): Promise<void> {
    // Store the database's id, since a backup from version 0.2 derives its id from the default
    // token, which may change next.
    if (!this.#database.isShared && before.id !== undefined)
      await initSetting(this.#database, "id", before.id);
    if (before.defaultToken !== undefined && before.defaultToken !== restored.defaultToken)
      await writeSetting(this.#database, "token", before.defaultToken);
    await repeatChanges(this.#database, before, restored);
  }

  /**
   * Queues the purges that the database records but has not finished: those whose account is still
   * revoked and still has messages.
   */
  #resumePurges({ accounts, purges }: Snapshot): void {
    this.#mayNeedErasure = purges.size > 0;
    for (const [name, below] of purges) {
      const row = accounts.get(name);
      if (endsWithPurge(row, below) && row?.used !== 0) this.#purgesDue.set(name, below);
    }
  }

  async #purge(): Promise<void> {
    this.#isPurging = true;
    try {
      for (const [name, below] of this.#purgesDue) {
        await repeatPurge(this.#database, name, below);
        this.#purgesDue.delete(name);
      }
      await this.#eraseIfDue();
    } catch (error) {
      this.#listener.report(error);
    }
    this.#isPurging = false;
  }

  async #eraseIfDue(): Promise<void> {
    if (!this.#mayNeedErasure) return;
    // Reset it first, since a restore may set it again meanwhile.
    this.#mayNeedErasure = false;
    try {
      if (await isErasureDue(this.#database)) await erase(this.#database);
    } catch (error) {
      this.#mayNeedErasure = true;
      throw error;
    }
  }

  /**
   * Reads a snapshot of the credentials. The incarnation is read last, so rows from after a restore
   * are never paired with the incarnation from before it.
   */
  async #readSnapshot(): Promise<Snapshot> {
    return {
      summary: await this.#summary(),
      ...(await readCredentials(this.#database)),
      id: await databaseId(this.#database),
      defaultToken: await readSetting(this.#database, "token"),
      incarnation: await this.#database.incarnation(),
    };
  }

  async #summary(): Promise<string> {
    return JSON.stringify(await this.#database.query(SUMMARY, [], "hint"));
  }
}

/**
 * Returns true if an account's sequence number is lower than in its previously seen row, `other`.
 * Only a restore lowers it.
 */
function isRolledBack(row: AccountRow, other: AccountRow | undefined): boolean {
  return other !== undefined && row.last_seq < other.last_seq;
}
