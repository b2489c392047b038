/**
 * Reads a session's signed events from a device's ledger or from a receipt file, for
 * `aura explore --run`.
 */
import { join } from "node:path";
import { lookUp, requireText } from "../../codegen/files/text-file.ts";
import { ProtocolError } from "../../dsl/index.ts";
import { makeReceipt } from "../../runtime/index.ts";
import type { Receipt } from "../../runtime/index.ts";
import { readWith } from "../../runtime/inspect.ts";
import { nodeFiles } from "../../runtime/platform/node-files.ts";
import type { Explored, ShownRun } from "./model.ts";
import { runOfReceipt } from "./signed-run.ts";
import { displayedReceipt } from "../output/displayed-receipt.ts";
import { accessToLedger } from "../loading/ledger-keys.ts";

/**
 * Returns the ledger folder if `path` is a ledger's or a device's folder, and `undefined` if it is
 * not a folder.
 */
export function ledgerFolder(path: string): string | undefined {
  const isFolder = (place: string) => lookUp(place, ".") === "folder";
  return isFolder(path) ? [join(path, "ledger"), path].find(isFolder) : undefined;
}

/**
 * Returns the run in a receipt file, or the protocol's latest session in a ledger. The run is empty
 * if the ledger has no such session.
 * @throws ProtocolError `InvalidInput` for a receipt of another protocol; `NotAdmitted` for a
 * receipt that fails verification
 */
export function signedRunIn(
  path: string,
  { name, steps }: Pick<Explored, "name" | "steps">,
): ShownRun {
  const folder = ledgerFolder(path);
  const receipt =
    folder === undefined ? readReceiptFile(path) : latestReceiptInLedger(folder, name);
  if (receipt === undefined) {
    const title = `the ledger holds no session of ${name}`;
    return { title, lanes: [], moments: [], arrows: [], waits: [], broken: [] };
  }
  if (receipt.protocol === name) return runOfReceipt(receipt, steps);
  throw new ProtocolError({
    code: "InvalidInput",
    what: `there is no session of ${name} in ${path}`,
    todo: `It belongs to ${receipt.protocol}: name that protocol`,
  });
}

/**
 * Returns the protocol name in a receipt file, or `undefined` for a ledger, which can hold sessions
 * of many protocols.
 */
export function protocolOfRun(path: string): string | undefined {
  return ledgerFolder(path) === undefined ? readReceiptFile(path).protocol : undefined;
}

function readReceiptFile(path: string): Receipt {
  const text = requireText(path, ".");
  try {
    return displayedReceipt(text);
  } catch (error) {
    if (!(error instanceof ProtocolError)) throw error;
    const { code, reason, what, todo } = error;
    throw new ProtocolError({ code, reason, what: `${path}: ${what}`, todo, cause: error });
  }
}

/**
 * Returns a receipt for the protocol's most recently started session, ignoring sessions whose
 * events were dropped by compaction.
 */
function latestReceiptInLedger(folder: string, protocol: string): Receipt | undefined {
  const { ledger } = readWith(folder, nodeFiles, accessToLedger(folder));
  const startEpoch = (id: string): number => ledger.events({ session: id })[0]?.epoch ?? -1;
  const ids = ledger.state
    .sessions()
    .flatMap((session) =>
      session.protocol === protocol && ledger.closed(session.id) === undefined ? [session.id] : [],
    );
  const last = ids.toSorted((one, other) => startEpoch(other) - startEpoch(one))[0];
  return last === undefined
    ? undefined
    : displayedReceipt(JSON.stringify(makeReceipt(ledger, last)));
}
