/**
 * The last step of a purge: removes what its deletions have left in the relay's files. The setting
 * `erased` names the purges that the last erasure covered, so a relay also finishes one that was
 * interrupted, or that an earlier release ran without this step.
 */
import { rm } from "node:fs/promises";
import { fileError } from "../../../dsl/errors/file-error.ts";
import { sha256Hex, utf8ToBytes } from "../../../runtime/crypto/hash.ts";
import { DEFAULT_ACCOUNT, endsWithPurge, readCredentials } from "./accounts.ts";
import type { AccountRow, Credentials } from "./accounts.ts";
import type { Database } from "./database.ts";
import { readSetting, writeSetting } from "./settings.ts";

/** Call it once the messages of the recorded purges are deleted. */
export async function erase(database: Database): Promise<void> {
  const credentials = await readCredentials(database);
  if (credentials.purges.has(DEFAULT_ACCOUNT)) await deleteOldDocuments(database);
  await database.overwriteDeleted();
  await writeSetting(database, "erased", digestOf(credentials));
}

/** Returns true if the database records a purge that no erasure has covered. */
export async function isErasureDue(database: Database): Promise<boolean> {
  const credentials = await readCredentials(database);
  if (credentials.purges.size === 0) return false;
  return (await readSetting(database, "erased")) !== digestOf(credentials);
}

/** Deletes the files of a version 0.1 relay, whose messages belong to the default account. */
async function deleteOldDocuments(database: Database): Promise<void> {
  const { isShared, oldDocuments } = database;
  // Beside a shared database, the folder may be another relay's.
  if (isShared && (await readSetting(database, "imported")) === undefined) return;
  await rm(oldDocuments, { recursive: true, force: true }).catch((error: unknown) =>
    Promise.reject(fileError("Storage", `the relay cannot delete ${oldDocuments}`, error)),
  );
}

/** Includes the bytes that each purge has yet to delete, so that one under way is erased again. */
function digestOf({ accounts, purges }: Credentials<AccountRow>): string {
  const lines = [...purges].map(([name, below]) => {
    const row = accounts.get(name);
    return `${name} ${below} ${endsWithPurge(row, below) ? row?.used : 0}`;
  });
  return sha256Hex(utf8ToBytes(lines.toSorted().join("\n")));
}
