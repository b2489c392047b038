/** Follows the ledger of a device that is on. It only reads: the device knows nothing of it. */
import { ProtocolError } from "../../dsl/index.ts";
import { followSources } from "../terminal/watch-folder.ts";
import type { Explored, ShownRun } from "./model.ts";
import { ledgerFolder, signedRunIn } from "./receipt-in.ts";

/** Shows the protocol's last session now and whenever events were stored, until Ctrl+C. A receipt never changes. */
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
      // A session stays on the page when the account closes it and drops its events.
      if (last === undefined || run.moments.length > 0) last = run;
      show(last);
    } catch (error) {
      // The device may just be replacing a file: the next change brings another try.
      if (!(error instanceof ProtocolError)) throw error;
      if (last !== undefined) show({ ...last, broken: [error.what] });
    }
  };
  const following = followSources(folder, read, /^events-/);
  read();
  await following;
}
