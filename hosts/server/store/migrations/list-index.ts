/**
 * Backfills the list index for sessions stored by releases that had none. It changes no session,
 * and can be repeated or interrupted.
 */
import { indexKeys } from "../../state/lists.ts";
import type { Manifest } from "../../state/manifest.ts";
import { pagesOf } from "../manifest-pages.ts";
import type { ServerKey } from "../server-keys.ts";
import type { SessionTables, StoredManifest } from "../session-tables.ts";

/**
 * Adds the index keys of all sessions from earlier releases. A setting per server key records that
 * this is done, since a process can index only the sessions that it can decrypt.
 * @param keys the server keys with which `open` can decrypt a row
 */
export async function indexEarlierSessions(
  tables: SessionTables,
  keys: readonly ServerKey[],
  open: (row: StoredManifest) => { readonly id: string; readonly manifest: Manifest } | undefined,
): Promise<void> {
  const doneMarkers = keys.map(({ publicKey }) => `indexed ${tables.service} ${publicKey}`);
  if (!(await Promise.all(doneMarkers.map((marker) => tables.setting(marker)))).includes(undefined))
    return;
  for await (const rows of pagesOf(tables.all)) {
    // Releases without the index stored no `order`.
    const earlier = rows
      .flatMap((row) => open(row) ?? [])
      .filter(({ manifest }) => manifest.order === undefined);
    await tables.addKeys(
      earlier.flatMap(({ id, manifest }) => indexKeys(id, manifest).map((key) => ({ id, key }))),
    );
  }
  for (const marker of doneMarkers) await tables.setting(marker, "1");
}
