/** A credential is a token in the relay URL. Each has its own channels and quota. Issued tokens are stored as hashes. */
import { createHash } from "node:crypto";
import * as v from "valibot";
import { ProtocolError } from "../../dsl/errors.ts";
import { toHex } from "../../runtime/crypto/hash.ts";
import { systemEntropy } from "../../runtime/crypto/system-entropy.ts";
import { requirePositive } from "./options.ts";
import { databaseError } from "./store/database.ts";
import type { Database } from "./store/database.ts";

export interface RelayCredential {
  readonly name: string;
  readonly revoked: boolean;
  readonly usedBytes: number;
  /** `Infinity` if there is no limit. */
  readonly quotaBytes: number;
}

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
  /** Refuses the token. Every process closes its connections within ten seconds. `purge` also deletes its messages. */
  readonly revoke: (
    name: string,
    options?: { readonly purge?: boolean | undefined },
  ) => Promise<void>;
  readonly setQuota: (name: string, quotaBytes: number) => Promise<void>;
  readonly list: () => Promise<readonly RelayCredential[]>;
}

const DEFAULT_QUOTA_BYTES = 1e9;
const ISSUE = `
  INSERT INTO aura_accounts (name, token_hash, quota) VALUES ($1, $2, $3)
  ON CONFLICT (name) DO UPDATE SET token_hash = $2, quota = CASE WHEN $4 = 1 THEN $3 ELSE aura_accounts.quota END
  WHERE aura_accounts.token_hash IS NULL RETURNING name`;
const count = v.pipe(v.union([v.number(), v.string()]), v.transform(Number));
const accounts = v.array(
  v.object({
    name: v.string(),
    token_hash: v.nullable(v.string()),
    quota: v.nullable(count),
    used: count,
  }),
);

export function credentialsIn(
  database: Database,
  onRevoke?: () => Promise<void>,
): RelayCredentials {
  const query: Database["query"] = (sql, parameters) =>
    database.query(sql, parameters).catch((error: unknown) => Promise.reject(databaseError(error)));
  const update = async (
    name: string,
    column: "quota" | "token_hash",
    value: number | null,
  ): Promise<void> => {
    const changed = await query(
      `UPDATE aura_accounts SET ${column} = $2 WHERE name = $1 RETURNING name`,
      [validName(name), value],
    );
    if (changed.length === 0)
      throw invalid(`there is no credential named ${name}`, "See `aura relay list` for the names");
  };
  return {
    issue: async (name, { quotaBytes } = {}) => {
      const token = newToken();
      const quota = storedQuota(quotaBytes ?? DEFAULT_QUOTA_BYTES);
      const issued = await query(ISSUE, [
        validName(name),
        hashToken(token),
        quota,
        Number(quotaBytes !== undefined),
      ]);
      if (issued.length === 0)
        throw invalid(
          `the credential ${name} exists already`,
          "Choose another name, or revoke it first",
        );
      return token;
    },
    revoke: async (name, { purge } = {}) => {
      await update(name, "token_hash", null);
      await onRevoke?.();
      if (purge === true) await query("DELETE FROM aura_messages WHERE account = $1", [name]);
    },
    setQuota: async (name, quotaBytes) => update(name, "quota", storedQuota(quotaBytes)),
    list: async () =>
      v.parse(accounts, await query("SELECT * FROM aura_accounts ORDER BY name")).map((row) => ({
        name: row.name,
        revoked: row.token_hash === null,
        usedBytes: row.used,
        quotaBytes: row.quota ?? Infinity,
      })),
  };
}

/** The names of the valid credentials among these token hashes, by hash. */
export async function authenticate(
  database: Database,
  hashes: readonly string[],
): Promise<ReadonlyMap<string | null, string>> {
  const elements = database.isShared ? "json_array_elements_text" : "json_each";
  const sql = `SELECT * FROM aura_accounts WHERE token_hash IN (SELECT value FROM ${elements}($1))`;
  const rows = v.parse(accounts, await database.query(sql, [JSON.stringify(hashes)]));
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
