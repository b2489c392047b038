/**
 * Downloads the lazily loaded code that a web page needs before it opens a device or joins an
 * account. Each wait can be cancelled.
 */
import { loadSuite } from "../../../runtime/crypto/hpke-load.ts";
import { awaitDownload } from "../../../runtime/platform/download.ts";
import { downloadAutomergeClient } from "../network/connect.ts";
import type { RelayAccess } from "../transport/place.ts";
import { throwIfCancelled } from "./folder-mutex.ts";

export async function downloadEncryption(signal: AbortSignal | undefined): Promise<void> {
  if ((await awaitDownload(loadSuite(), { signal })) === undefined) throwIfCancelled(signal);
}

/** Downloads the Automerge relay client, which only a `relayAdapter` needs. */
export async function downloadRelayClient(
  { relayAdapter }: Pick<RelayAccess, "relayAdapter">,
  signal: AbortSignal | undefined,
): Promise<void> {
  if (relayAdapter === undefined) return;
  if ((await awaitDownload(downloadAutomergeClient(), { signal })) === undefined)
    throwIfCancelled(signal);
}
