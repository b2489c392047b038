/** The code that a page downloads before it opens a device or joins an account. */
import { loadSuite } from "../../../runtime/crypto/hpke-load.ts";
import { awaitDownload } from "../../../runtime/platform/download.ts";
import { downloadAutomergeClient } from "../network/connect.ts";
import type { RelayAccess } from "../transport/place.ts";
import { requireWanted } from "./turns.ts";

/** @throws ProtocolError with the reason `DownloadFailed`, or `Cancelled` if the signal ends the wait */
export async function downloadDeviceCode(
  { relayAdapter }: Pick<RelayAccess, "relayAdapter">,
  signal: AbortSignal | undefined,
): Promise<void> {
  const downloads = Promise.all([loadSuite(), relayAdapter && downloadAutomergeClient()]);
  if ((await awaitDownload(downloads, { signal })) === undefined) requireWanted(signal);
}
