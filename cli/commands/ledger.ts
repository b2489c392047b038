/** `aura ledger inspect`: prints the contents of a device's ledger folder without changing it. */
import { resolve } from "node:path";
import type { AddCommand } from "../../codegen/command.ts";
import { counted, printable } from "../../runtime/event/show.ts";
import type { LedgerInspection } from "../../runtime/node.ts";
import type { SessionInspection } from "../../runtime/ledger/store/inspection.ts";
import { FORMAT_SESSION } from "../../runtime/format.ts";
import { inspectWith } from "../../runtime/inspect.ts";
import { nodeFiles } from "../../runtime/platform/node-files.ts";
import { accessToLedger } from "../loading/ledger-keys.ts";
import { addPassphraseFlag } from "../flags/passphrase.ts";

/**
 * Adds `aura ledger inspect`. It exits with 1 if it finds damage or evidence against a device, and
 * with 2 if the folder has no ledger.
 */
export const addLedger: AddCommand = (program, host, exit) => {
  addPassphraseFlag(program.command("ledger").command("inspect"), host)
    .description("list sessions, events, refused input, evidence against devices, and damage")
    .argument("<folder>", "the ledger folder: .aura/<name>/ledger")
    .option("--json", "print one JSON object")
    .action((folder: string, { json = false }: { json?: boolean }) => {
      const path = resolve(host.cwd, folder);
      const inspection = inspectWith(path, nodeFiles, accessToLedger(path));
      const lines = json ? [ledgerAsJson(inspection)] : ledgerAsText(inspection);
      for (const line of lines) host.out(line);
      const hasEvidence = inspection.sessions.some(
        ({ equivocations, forks }) => equivocations.length > 0 || forks.length > 0,
      );
      if (hasEvidence || inspection.problems.length > 0 || inspection.lost > 0) exit(1);
    });
};

function ledgerAsText(inspection: LedgerInspection): readonly string[] {
  const { account, device, devices, incarnation, epoch, events, stateHash } = inspection;
  return [
    `account ${account}`,
    `device ${device} of ${devices.join(", ")}, opened ${incarnation} times`,
    `${counted(events, "event")} up to epoch ${epoch}, state ${stateHash}`,
    ...inspection.sessions.flatMap(sessionLines),
    ...snapshotMismatchLines(inspection),
    ...quarantineLines(inspection),
    ...problemLines(inspection),
  ];
}

function ledgerAsJson(inspection: LedgerInspection): string {
  const quarantine = inspection.quarantine.map(({ reason, detail, bytes }) => {
    return { reason, detail, bytes: Buffer.from(bytes).toString("hex") };
  });
  return JSON.stringify({ ...inspection, quarantine }, undefined, 2);
}

function sessionLines(inspection: SessionInspection): readonly string[] {
  const { session, isAccount, status, events, equivocations, forks } = inspection;
  return [
    "",
    `${isAccount ? "account's own session" : session === FORMAT_SESSION ? "format advertisements" : "session"} ${session}: ${counted(events.length, "event")}${status === undefined ? "" : `, ${status}`}`,
    ...events.map(({ hash, author, step, iteration, type, nonce, epoch }) => {
      const turn = iteration === 0 ? "" : ` #${iteration}`;
      return `  ${short(hash)} ${author} ${step}${turn} ${type}, nonce ${nonce}, epoch ${epoch}`;
    }),
    ...equivocations.map(({ author, step, iteration, hashes }) => {
      const turn = iteration === 0 ? "" : ` #${iteration}`;
      return `  evidence: ${author} equivocated at ${step}${turn}: ${hashes.map(short).join(", ")}`;
    }),
    ...forks.map(({ author, nonce, hashes }) => {
      return `  evidence: ${author} used nonce ${nonce} twice: ${hashes.map(short).join(", ")}`;
    }),
  ];
}

/**
 * Lists the closed sessions that cannot be compacted, because their stored events differ from the
 * snapshot that the devices voted for. For each it shows up to eight `loose` events, which have no
 * descendant by another author. An event that the voters never saw is probably among those.
 */
function snapshotMismatchLines({ unclosed }: LedgerInspection): readonly string[] {
  if (unclosed.length === 0) return [];
  return [
    "",
    `sessions whose events differ from their snapshot: ${unclosed.length}`,
    ...unclosed.map(({ session, events, loose }) => {
      const hashes = loose.slice(0, 8).map(short).join(", ");
      return `  session ${session}: ${counted(events, "event")}, not followed by others: ${hashes}`;
    }),
  ];
}

/** Lists the input that the ledger refused to admit, with the reason for each. */
function quarantineLines({ quarantine }: LedgerInspection): readonly string[] {
  if (quarantine.length === 0) return [];
  return [
    "",
    `refused: ${quarantine.length}`,
    ...quarantine.map(({ reason, detail }) => `  ${reason}: ${printable(detail)}`),
  ];
}

function problemLines({ problems, recovered, lost }: LedgerInspection): readonly string[] {
  return [
    ...(problems.length === 0 ? [] : ["", `damage: ${counted(problems.length, "file")}`]),
    ...problems.map(({ file, fault, detail }) => `  ${printable(file)}: ${fault}, ${detail}`),
    ...(recovered === 0
      ? []
      : [`  ${counted(recovered, "event")} recovered from Automerge documents`]),
    ...(lost === 0 ? [] : [`  ${counted(lost, "event")} lost: peers may have them`]),
  ];
}

function short(hash: string): string {
  return hash.slice(0, 12);
}
