/**
 * The default credential, whose token is in the URL that a relay prints. Any number of accounts can
 * share it, and it starts without a quota.
 */
import { existsSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { ProtocolError } from "../../dsl/errors/errors.ts";
import { fileError } from "../../dsl/errors/file-error.ts";
import { utf8ToBytes } from "../../runtime/crypto/hash.ts";
import { writeWhole } from "../../runtime/platform/files.ts";
import { nodeFiles } from "../../runtime/platform/node-files.ts";
import type { TimeSource } from "../../runtime/time/time-source.ts";
import { authenticate, hashToken, newToken } from "./credentials.ts";
import { recordChange, stampOf } from "./store/accounts.ts";
import type { Database } from "./store/database.ts";
import { databaseId, initSetting, readSetting, writeSetting } from "./store/settings.ts";

export const DEFAULT_ACCOUNT = "default";

/**
 * Sets up the default credential and returns its token. With SQLite, the file `token` determines
 * it. A shared database keeps the token of the first process that used it.
 * @returns `undefined` if the credential has been revoked
 */
export async function defaultToken(
  database: Database,
  folder: string,
  clock: TimeSource,
  onError: (error: Error) => void,
): Promise<string | undefined> {
  const file = join(folder, "token");
  const [inFile, local] = localToken(folder, !database.isShared);
  const stored = await initSetting(database, "token", local);
  const token = database.isShared ? stored : local;
  const account = [DEFAULT_ACCOUNT, hashToken(token)];
  await database.query(
    "INSERT INTO aura_accounts (name, token_hash) VALUES ($1, $2) ON CONFLICT DO NOTHING",
    account,
  );
  // Ignore a failure to store the database's id, as on a full disk. A later start stores it.
  if (!database.isShared)
    await initSetting(database, "id", (await databaseId(database)) ?? "").catch(() => undefined);
  if (hashToken(token) !== (await appliedToken(database)))
    await database.query(
      `UPDATE aura_accounts SET token_hash = $2, ${recordChange("$3")} WHERE name = $1 AND token_hash IS NOT NULL`,
      [...account, stampOf(clock)],
    );
  await database.query("DELETE FROM aura_settings WHERE name = 'applied'");
  if (token !== stored) await writeSetting(database, "token", token);
  else if (inFile !== "" && inFile !== token) {
    const what = `${file} is ignored, because the database already has another token`;
    onError(
      new ProtocolError({
        code: "InvalidState",
        what,
        todo: "Give the devices the new URL, or start from an empty database",
      }),
    );
  }
  return (await authenticate(database, [hashToken(token)])).size > 0 ? token : undefined;
}

/**
 * Returns the hash of the token that was last taken from the file `token`. After a restore, it may
 * differ from the hash of the stored token.
 */
export async function appliedToken(database: Database): Promise<string> {
  return (
    (await readSetting(database, "applied")) ??
    hashToken((await readSetting(database, "token")) ?? "")
  );
}

/**
 * Sets the hash that `appliedToken` returns, after a restore. `defaultToken` changes the
 * credential's token only if the file's token has another hash.
 */
export function restoreAppliedToken(database: Database, hash: string): Promise<void> {
  return writeSetting(database, "applied", hash);
}

/**
 * Returns the contents of the folder's `token` file (empty if there is none), and the token to use,
 * which is generated if necessary.
 */
function localToken(folder: string, mayWrite: boolean): readonly [inFile: string, local: string] {
  const file = join(folder, "token");
  try {
    const inFile = existsSync(file) ? readFileSync(file, "utf8").trim() : "";
    const local = inFile || newToken();
    if (inFile === "" && mayWrite) writeWhole(nodeFiles, folder, "token", utf8ToBytes(local));
    return [inFile, local];
  } catch (error) {
    throw fileError("Storage", `the relay cannot use ${file}`, error);
  }
}
