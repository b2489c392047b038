/**
 * Backfills the list index for sessions stored by releases that had none. It changes no session,
 * and can be repeated or interrupted.
 */
import { indexKeys } from "../state/lists.ts";
import { pagesOf } from "./manifest-pages.ts";
import type { ServerKey } from "./server-keys.ts";
import type { ManifestRow } from "./session-row.ts";
import type { SessionTables, StoredManifest } from "./session-tables.ts";

/**
 * Indexes all earlier sessions, unless that is already done for each key.
 * @param keys the keys with which `open` can decrypt a row
 */
export async function indexEarlierSessions(
  tables: SessionTables,
  keys: readonly ServerKey[],
  open: (row: StoredManifest) => ManifestRow | undefined,
): Promise<void> {
  const marks = keys.map(({ publicKey }) => `indexed ${tables.service} ${publicKey}`);
  if (!(await Promise.all(marks.map((mark) => tables.setting(mark)))).includes(undefined)) return;
  for await (const rows of pagesOf(tables.all)) {
    const earlier = rows
      .flatMap((row) => open(row) ?? [])
      .filter(({ manifest }) => manifest.order === undefined);
    await tables.addKeys(
      earlier.flatMap(({ id, manifest }) => indexKeys(id, manifest).map((key) => ({ id, key }))),
    );
  }
  for (const mark of marks) await tables.setting(mark, "1");
}
