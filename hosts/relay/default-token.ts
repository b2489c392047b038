/**
 * The default credential, whose token is in the URL that a relay prints. The devices of any number
 * of user accounts can share it, and it starts without a quota. Like every credential, it is a row
 * of `aura_accounts`, under the name `DEFAULT_ACCOUNT`.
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
import { DEFAULT_ACCOUNT, recordChange, stampOf } from "./store/accounts.ts";
import type { Database } from "./store/database.ts";
import { databaseId, initSetting, readSetting, writeSetting } from "./store/settings.ts";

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
  const [inFile, candidate] = localToken(folder, !database.isShared);
  const stored = await initSetting(database, "token", candidate);
  const token = database.isShared ? stored : candidate;
  const account = [DEFAULT_ACCOUNT, hashToken(token)];
  await database.query(
    "INSERT INTO aura_accounts (name, token_hash) VALUES ($1, $2) ON CONFLICT DO NOTHING",
    account,
  );
  // Store the database's id, which until then derives from the token that may change below. Ignore
  // a failure, as on a full disk, since a later start stores it.
  if (!database.isShared)
    await initSetting(database, "id", (await databaseId(database)) ?? "").catch(() => undefined);
  // The file has a new token, so give it to the credential, unless that is revoked. An unchanged
  // file leaves the credential as it is.
  if (hashToken(token) !== (await appliedToken(database)))
    await database.query(
      `UPDATE aura_accounts SET token_hash = $2, ${recordChange("$3")} WHERE name = $1 AND token_hash IS NOT NULL`,
      [...account, stampOf(clock)],
    );
  // The override from `restoreAppliedToken` is spent. The setting `token` takes its place again.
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
 * Returns the hash of the token that the relay last took from the file `token`, to detect that the
 * file has changed. That token is normally the setting `token`. After a restore that setting may be
 * stale, and the setting `applied` overrides it.
 */
export async function appliedToken(database: Database): Promise<string> {
  return (
    (await readSetting(database, "applied")) ??
    hashToken((await readSetting(database, "token")) ?? "")
  );
}

/**
 * Sets the hash that `appliedToken` returns, from the credential journal, after the database was
 * restored from a backup. Otherwise `defaultToken` could mistake an unchanged file for a new token.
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
    const candidate = inFile || newToken();
    if (inFile === "" && mayWrite) writeWhole(nodeFiles, folder, "token", utf8ToBytes(candidate));
    return [inFile, candidate];
  } catch (error) {
    throw fileError("Storage", `the relay cannot use ${file}`, error);
  }
}
