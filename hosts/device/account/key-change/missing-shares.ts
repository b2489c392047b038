/**
 * A device reports on the ledger when it lacks a share that it should have, as after restoring a
 * backup. No resharing follows automatically, since that would give a fresh share to the thief of
 * an old backup.
 */
import { equalBytes } from "../../../../runtime/crypto/hash.ts";
import { noteType } from "../../../../runtime/ledger/notes.ts";
import { boolean, bytes, record } from "../../../../runtime/schema.ts";
import type { KeyContext } from "./context.ts";
import type { DueWork } from "../follow-up.ts";

interface ShareReport {
  readonly packageHash: Uint8Array;
  /** False retracts an earlier report, for example after a newer backup was restored. */
  readonly isMissing: boolean;
}

const reports = noteType(
  "keys",
  "ReportDeviceShare",
  record<ShareReport>({ packageHash: bytes(32), isMissing: boolean() }),
);

/**
 * Returns true if the device's latest report says that it lacks its share of the key's current
 * package.
 */
export function lacksShare({ ledger, keys }: KeyContext, keyset: string, id: string): boolean {
  const { packageHash } = keys.require(keyset);
  const [latest] = reports
    .read(ledger)
    .filter(({ author, payload }) => author === id && equalBytes(payload.packageHash, packageHash))
    .toSorted((a, b) => b.nonce - a.nonce);
  return latest?.payload.isMissing ?? false;
}

/**
 * Returns the work of writing a report for each key whose share this device has lost or regained
 * since its last report.
 */
export async function dueShareReports(context: KeyContext): Promise<readonly DueWork[]> {
  const { ledger, device, packages, shares } = context;
  const work: DueWork[] = [];
  for (const { keyset, packageHash } of ledger.state.constitution.keys) {
    if (packages.find(packageHash)?.members.includes(device.id) !== true) continue;
    const isMissing = (await shares.of(packageHash)) === undefined;
    const run = async (): Promise<unknown> => reports.write(context, { packageHash, isMissing });
    if (isMissing !== lacksShare(context, keyset, device.id))
      work.push({ subject: keyset, waitingFor: [], run });
  }
  return work;
}
