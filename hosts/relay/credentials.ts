/**
 * Issues, revokes and authenticates relay credentials. A credential is a token in the relay URL,
 * with its own channels and quota. It is one row of `aura_accounts`, which stores the token's hash,
 * or null once it is revoked. Each change raises the row's `last_seq`, which also numbers its
 * messages, so a row restored from a backup is recognizably older.
 */
import { createHash } from "node:crypto";
import { ProtocolError } from "../../dsl/errors/errors.ts";
import { toHex } from "../../runtime/crypto/hash.ts";
import { systemEntropy } from "../../runtime/crypto/system-entropy.ts";
import type { TimeSource } from "../../runtime/time/time-source.ts";
import { DEADLINE_MS, pause } from "../database/connection.ts";
import { requirePositive } from "../wire/limit.ts";
import {
  CHANGE_STEP,
  allAccounts,
  queryAccounts,
  recordChange,
  recordPurge,
  stampOf,
} from "./store/accounts.ts";
import type { AccountRow } from "./store/accounts.ts";
import type { Database } from "./store/database.ts";
import { erase } from "./store/erasure.ts";
import { purge } from "./store/messages.ts";

/**
 * One credential of a relay, as `RelayCredentials.list` reports it.
 * @tier advanced
 */
export interface RelayCredential {
  readonly name: string;
  readonly revoked: boolean;
  readonly usedBytes: number;
  /** The storage quota in bytes, or `Infinity` if there is no limit. */
  readonly quotaBytes: number;
}

/**
 * Manages the tokens with which clients connect to a relay.
 * @tier advanced
 */
export interface RelayCredentials {
  /**
   * Returns a new token, to be used as the path of the relay's URL. The quota defaults to 1 GB. A revoked name can be
   * issued again, and keeps its messages and quota.
   *
   * @throws ProtocolError `InvalidInput` if the name is invalid or in use
   */
  readonly issue: (
    name: string,
    options?: { readonly quotaBytes?: number | undefined },
  ) => Promise<string>;
  /**
   * Revokes the token. Every process closes its connections within ten seconds. `purge` also
   * deletes its messages and frees their space. With SQLite, it then rewrites the database, so that
   * no part of them stays in the relay's files.
   */
  readonly revoke: (
    name: string,
    options?: { readonly purge?: boolean | undefined },
  ) => Promise<void>;
  readonly setQuota: (name: string, quotaBytes: number) => Promise<void>;
  readonly list: () => Promise<readonly RelayCredential[]>;
}

const DEFAULT_QUOTA_BYTES = 1e9;
const RETRY_MS = 100;
const FIND = "SELECT * FROM aura_accounts WHERE name = $1";
/**
 * Creates a credential or reissues a revoked one, and returns no row if the name is in use. The
 * parameters are the name, the token's hash, the quota, 1 if that quota replaces an existing one,
 * and the timestamp of the change.
 */
const ISSUE = `
  INSERT INTO aura_accounts (name, token_hash, quota, last_seq) VALUES ($1, $2, $3, $5)
  ON CONFLICT (name) DO UPDATE SET token_hash = $2, quota = CASE WHEN $4 = 1 THEN $3 ELSE aura_accounts.quota END,
    ${recordChange("$5")}
  WHERE aura_accounts.token_hash IS NULL RETURNING *`;

/**
 * Callbacks around a credential change, with which the relay can redo the change if a restore from
 * a backup undoes it.
 */
interface ChangeListener {
  /**
   * Called before each change, so that the listener can first repair a restore from a backup that
   * it has not noticed. Changing a restored row would make it look current, and hide the changes
   * that it lacks.
   */
  readonly beforeChange?: () => Promise<unknown>;
  /** Called with the credential's changed row, once the change is committed. */
  readonly onChange: (row: AccountRow) => unknown;
  /** Called just before the account's messages below this sequence number are deleted. */
  readonly onPurge: (row: AccountRow, below: number) => unknown;
}

interface CredentialStore {
  readonly database: Database;
  readonly clock: TimeSource;
  readonly listener: ChangeListener | undefined;
}

/** Returns the operations on a database's credentials. `clock` counts milliseconds. */
export function credentialsIn(
  database: Database,
  clock: TimeSource,
  listener?: ChangeListener,
): RelayCredentials {
  const store = { database, clock, listener };
  return {
    issue: async (name, { quotaBytes } = {}) => {
      const token = newToken();
      const quota = storedQuota(quotaBytes ?? DEFAULT_QUOTA_BYTES);
      await listener?.beforeChange?.();
      const [issued] = await queryAccounts(database, ISSUE, [
        validName(name),
        hashToken(token),
        quota,
        Number(quotaBytes !== undefined),
        stampOf(clock),
      ]);
      if (issued === undefined)
        throw invalid(
          `the credential ${name} exists already`,
          "Choose another name, or revoke it first",
        );
      await listener?.onChange(issued);
      return token;
    },
    revoke: async (name, options = {}) => {
      const row = await updateCredential(store, name, "token_hash", null);
      if (options.purge !== true) return;
      // Purge only messages below this sequence number. If the credential's name is issued again
      // meanwhile, its new messages have higher numbers.
      const below = row.last_seq + CHANGE_STEP;
      try {
        await recordPurge(database, name, below);
        await listener?.onPurge(row, below);
        await purge(database, name, below);
        await erase(database);
      } catch (error) {
        throw purgeStopped(name, error);
      }
    },
    setQuota: async (name, quotaBytes) =>
      void (await updateCredential(store, name, "quota", storedQuota(quotaBytes))),
    list: async () =>
      (await allAccounts(database)).map((row) => ({
        name: row.name,
        revoked: row.token_hash === null,
        usedBytes: row.used,
        quotaBytes: row.quota ?? Infinity,
      })),
  };
}

/**
 * Sets a credential's quota or token hash, and returns the changed row. If the database is restored
 * meanwhile, it retries until the row has been repaired or the deadline passes.
 */
async function updateCredential(
  { database, clock, listener }: CredentialStore,
  name: string,
  column: "quota" | "token_hash",
  value: number | null,
): Promise<AccountRow> {
  const sql = `UPDATE aura_accounts SET ${column} = $2, ${recordChange("$3")} WHERE name = $1 AND last_seq >= $4 RETURNING *`;
  // A restore can happen between any two statements, so update the row only once it is at least as
  // recent as the one read here.
  const [seen] = await queryAccounts(database, FIND, [validName(name)]);
  for (const deadline = clock.epoch() + DEADLINE_MS; ; await pause(clock, RETRY_MS)) {
    await listener?.beforeChange?.();
    const [changed] = await queryAccounts(database, sql, [
      name,
      value,
      stampOf(clock),
      seen?.last_seq ?? 0,
    ]);
    if (changed !== undefined) {
      await listener?.onChange(changed);
      return changed;
    }
    if (seen === undefined) throw unknownName(name);
    if (clock.epoch() >= deadline) throw restoredMeanwhile(name);
  }
}

function unknownName(name: string): ProtocolError {
  return invalid(
    /[\da-f]{32}/.test(name)
      ? "no credential has that name, which looks like a token"
      : `there is no credential named ${name}`,
    "See `aura relay list` for the names",
  );
}

function restoredMeanwhile(name: string): ProtocolError {
  return new ProtocolError({
    code: "Storage",
    what: `${name} was not changed, because the database was restored meanwhile`,
    todo: "Check it with `aura relay list`, and try again",
  });
}

function purgeStopped(name: string, error: unknown): unknown {
  if (!(error instanceof ProtocolError)) return error;
  return new ProtocolError({
    code: "Storage",
    what: `${name} is revoked, but the purge has stopped: ${error.what}`,
    todo: `${error.todo}. Repeating the purge continues it`,
  });
}

/** Maps each of these token hashes that belongs to a valid credential to that credential's name. */
export async function authenticate(
  database: Database,
  hashes: readonly string[],
): Promise<ReadonlyMap<string | null, string>> {
  const elements = database.isShared ? "json_array_elements_text" : "json_each";
  const sql = `SELECT * FROM aura_accounts WHERE token_hash IN (SELECT value FROM ${elements}($1))`;
  const rows = await queryAccounts(database, sql, [JSON.stringify(hashes)], "hint");
  return new Map(rows.map((row) => [row.token_hash, row.name]));
}

export function newToken(): string {
  return toHex(systemEntropy(16));
}

export function hashToken(token: string): string {
  return createHash("sha256").update(token).digest("hex");
}

function storedQuota(bytes: number): number | null {
  requirePositive("quotaBytes", bytes);
  return bytes === Infinity ? null : bytes;
}

function validName(name: string): string {
  if (typeof name === "string" && /^\w[\w.@+-]{0,99}$/.test(name)) return name;
  throw invalid(
    "invalid credential name",
    "Use up to 100 ASCII letters, digits and _ . @ + -, starting with a letter or digit",
  );
}

function invalid(what: string, todo: string): ProtocolError {
  return new ProtocolError({ code: "InvalidInput", what, todo });
}
