/**
 * Queries on `aura_accounts`, the table of credentials. An *account* here is one credential (a
 * token and a quota) with its messages. A *purge* deletes a revoked account's messages.
 *
 * An account's `last_seq` rises by one with each message. A change of its token or quota raises it
 * by at least `CHANGE_STEP`, and to at least the change's *stamp*, its time in the units of
 * sequence numbers. So of two copies of a row, the one with the higher number is the later, which
 * lets the relay redo the changes that a restore from a backup has undone.
 */
import * as v from "valibot";
import type { TimeSource } from "../../../runtime/time/time-source.ts";
import type { Database } from "./database.ts";
import { purge } from "./messages.ts";
import { writeSetting } from "./settings.ts";

/** The account of the token that the relay prints. */
export const DEFAULT_ACCOUNT = "default";
/**
 * The least amount by which a credential change raises an account's `last_seq`. It exceeds the
 * messages that an account can store between two checks of the credentials, so that a check can
 * tell a change from ordinary traffic.
 */
export const CHANGE_STEP = 1_000_000;
/**
 * The sequence numbers per millisecond, by which the time of a credential change is converted to a
 * sequence number.
 */
const STAMPS_PER_MS = 100;
/** The highest timestamp, since a cursor has space for a sequence number of 15 digits. */
const MAX_STAMP = 9e14;

const count = v.pipe(v.union([v.number(), v.string()]), v.transform(Number));
const rows = v.array(
  v.object({
    name: v.string(),
    token_hash: v.nullable(v.string()),
    quota: v.nullable(count),
    used: count,
    last_seq: count,
  }),
);

const purges = v.array(v.object({ name: v.string(), value: count }));

const REAPPLY_ROW = `
  INSERT INTO aura_accounts (name, token_hash, quota, last_seq) VALUES ($1, $2, $3, $4)
  ON CONFLICT (name) DO UPDATE SET token_hash = $2, quota = $3, last_seq = $4 WHERE aura_accounts.last_seq < $4`;

export interface CredentialRow {
  readonly name: string;
  /** The SHA-256 hash of the token, or `null` if the credential is revoked. */
  readonly token_hash: string | null;
  /** The storage limit in bytes, or `null` if there is none. */
  readonly quota: number | null;
  readonly last_seq: number;
}

export interface AccountRow extends CredentialRow {
  /** The bytes that the account's stored messages take. */
  readonly used: number;
}

/** A snapshot of the accounts and their recorded purges, by account name. */
export interface Credentials<Row extends CredentialRow = CredentialRow> {
  readonly accounts: ReadonlyMap<string, Row>;
  /** For each purged account, the sequence number below which its messages are to be deleted. */
  readonly purges: ReadonlyMap<string, number>;
}

export async function queryAccounts(
  database: Database,
  ...query: Parameters<Database["query"]>
): Promise<readonly AccountRow[]> {
  return v.parse(rows, await database.query(...query));
}

export function allAccounts(database: Database): Promise<readonly AccountRow[]> {
  return queryAccounts(database, "SELECT * FROM aura_accounts ORDER BY name");
}

/** Records that the account's messages below this sequence number are to be deleted, in any copy of the database. */
export function recordPurge(database: Database, name: string, below: number): Promise<void> {
  return writeSetting(database, `purged ${name}`, String(below));
}

export async function readCredentials(database: Database): Promise<Credentials<AccountRow>> {
  const accounts = new Map((await allAccounts(database)).map((row) => [row.name, row]));
  const found = await database.query(
    "SELECT substr(name, 8) AS name, value FROM aura_settings WHERE name LIKE 'purged %'",
  );
  const marks = v.parse(purges, found).map(({ name, value }): [string, number] => [name, value]);
  return { accounts, purges: new Map(marks) };
}

/**
 * Redoes the credential changes and purges that a restore has undone, and returns how many accounts
 * changed. The purge of an account that is still revoked is only recorded, for `DatabaseWatch` to
 * run later. Any other purge runs now, before devices post again.
 * @param known the credentials from before the restore
 * @param restored the credentials that the database holds now
 */
export async function repeatChanges(
  database: Database,
  known: Credentials,
  restored: Credentials,
): Promise<number> {
  const changed = new Set<string>();
  for (const [name, row] of known.accounts) {
    const stored = restored.accounts.get(name);
    if (stored !== undefined && stored.last_seq >= row.last_seq) continue;
    await database.query(REAPPLY_ROW, [name, row.token_hash, row.quota, row.last_seq]);
    if (stored?.token_hash !== row.token_hash || stored.quota !== row.quota) changed.add(name);
  }
  for (const [name, below] of known.purges) {
    if ((restored.purges.get(name) ?? 0) >= below) continue;
    if (!endsWithPurge(known.accounts.get(name), below)) await repeatPurge(database, name, below);
    await recordPurge(database, name, below);
    changed.add(name);
  }
  return changed.size;
}

/**
 * Returns true if the purge (deletion) of a revoked account's messages is its last change, so that
 * the account is still revoked.
 */
export function endsWithPurge(row: CredentialRow | undefined, below: number): boolean {
  return row?.token_hash === null && row.last_seq <= below;
}

/**
 * Runs a purge again after a restore. It deletes the messages numbered under `below`, but spares
 * those stored after the time that `below` encodes. That second test is needed because a database
 * of version 0.2 may hold a revoked name that was issued again without raising its sequence number.
 */
export function repeatPurge(database: Database, name: string, below: number): Promise<void> {
  return purge(database, name, below, Math.ceil(below / STAMPS_PER_MS / 1000));
}

/**
 * Returns the timestamp for a credential change, in the units of sequence numbers. `clock` counts
 * milliseconds.
 */
export function stampOf(clock: TimeSource): number {
  return Math.min(STAMPS_PER_MS * clock.epoch(), MAX_STAMP);
}

/**
 * Returns the SQL assignment that raises `last_seq` for a credential change. `stamp` names the
 * parameter that holds its timestamp.
 */
export function recordChange(stamp: string): string {
  const next = `aura_accounts.last_seq + ${CHANGE_STEP}`;
  return `last_seq = CASE WHEN ${next} > ${stamp} THEN ${next} ELSE ${stamp} END`;
}
