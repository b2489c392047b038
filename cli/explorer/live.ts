/**
 * Follows the ledger folder of a running device for `aura explore --run`. It only reads, so the
 * device is unaffected.
 */
import { ProtocolError } from "../../dsl/index.ts";
import { Sources, followSources } from "../terminal/watch-folder.ts";
import type { Explored, ShownRun } from "./model.ts";
import { ledgerFolder, signedRunIn } from "./receipt-in.ts";

/**
 * Shows the protocol's latest session in a ledger, and updates it whenever events are stored, until
 * Ctrl+C. Returns at once for a receipt, which never changes.
 */
export async function followLedger(
  path: string,
  shown: Pick<Explored, "name" | "steps">,
  show: (run: ShownRun) => void,
): Promise<void> {
  const folder = ledgerFolder(path);
  if (folder === undefined) return;
  let last: ShownRun | undefined;
  const read = (): void => {
    try {
      const run = signedRunIn(folder, shown);
      // Keep showing a session after the account has closed it and deleted its events.
      if (last === undefined || run.moments.length > 0) last = run;
      show(last);
    } catch (error) {
      // A read can fail while the device replaces a file. The next change triggers another attempt.
      if (!(error instanceof ProtocolError)) throw error;
      if (last !== undefined) show({ ...last, broken: [error.what] });
    }
  };
  const following = followSources(new Sources([folder], /^events-/), read);
  read();
  await following;
}
