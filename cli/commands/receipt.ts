/**
 * `aura receipt`: exports a session's signed transcript from a ledger, or verifies such a receipt.
 */
import { resolve } from "node:path";
import type { AddCommand, CommandHost } from "../../codegen/command.ts";
import { requireText } from "../../codegen/files/text-file.ts";
import { ProtocolError } from "../../dsl/index.ts";
import { openedStep } from "../../runtime/event/record.ts";
import { counted, printable } from "../../runtime/event/show.ts";
import { makeReceipt, upgradeReceipt } from "../../runtime/index.ts";
import type { Ledger, Receipt } from "../../runtime/index.ts";
import { openedBy } from "../../runtime/receipt/sessions.ts";
import { readWith } from "../../runtime/inspect.ts";
import { nodeFiles } from "../../runtime/platform/node-files.ts";
import { callInWords } from "../output/receipt-calls.ts";
import { forceFlag, writeOutput } from "../output/write-file.ts";
import { pageOf } from "../output/html-page.ts";
import { addPassphraseFlag, takesNoValue } from "../flags/passphrase.ts";
import { accessToLedger } from "../loading/ledger-keys.ts";
import { serverSignatures } from "../output/served-parties.ts";

interface ReceiptFlags {
  /** The path of a receipt file to verify. */
  readonly check?: string;
  readonly out?: string;
  readonly force?: boolean;
  readonly passphrase?: boolean;
  readonly page?: string;
}

/**
 * Adds `aura receipt`. With `--check`, it exits with 1 if the receipt is invalid or a signer's key
 * is unverified.
 */
export const addReceipt: AddCommand = (program, host, exit) => {
  addPassphraseFlag(program.command("receipt"), host)
    .argument("[folder]", "the ledger folder: .aura/<name>/ledger")
    .argument("[session]", "a session id from `aura ledger inspect`, or a prefix of one")
    .option("--out <file>", "output file (default: receipt-<session>.json)")
    .option("--check <file>", "verify a receipt; needs no ledger")
    .option("--page <file>", "write an HTML page that verifies receipts offline")
    .option(...forceFlag)
    .action((folder: string | undefined, session: string | undefined, flags: ReceiptFlags) => {
      if (flags.page !== undefined) save(flags.page, pageOf("pages/receipt"), flags, host);
      else if (flags.check !== undefined) {
        if (!check(flags.check, host)) exit(1);
      } else if (folder === undefined || session === undefined) {
        throw refused(
          "missing ledger folder or session id",
          "Run aura receipt FOLDER SESSION, or pass --check or --page",
        );
      } else exportReceipt(resolve(host.cwd, folder), session.trim().toLowerCase(), flags, host);
    });
};

/** Exports the receipt of the one session whose id has the given prefix. */
function exportReceipt(
  folder: string,
  idPrefix: string,
  flags: ReceiptFlags,
  host: CommandHost,
): void {
  const { ledger } = readWith(folder, nodeFiles, accessToLedger(folder));
  const ids = ledger.state.sessions().map(({ id }) => id);
  const [id, other] = ids.filter((each) => each.startsWith(idPrefix));
  if (id === undefined || other !== undefined) {
    const what = id === undefined ? "no session" : "more than one session";
    if (flags.passphrase === true && !/^[\da-f]+$/.test(idPrefix))
      throw takesNoValue("the session id is not hexadecimal");
    throw refused(`${what} here begins with ${idPrefix}`, "`aura ledger inspect` lists them");
  }
  const receipt = makeReceipt(ledger, id);
  const file = flags.out ?? `receipt-${id.slice(0, 12)}.json`;
  for (const line of summaryLines(receipt)) host.out(line);
  for (const segment of segmentsOf(ledger, id))
    host.out(`its stream continues in session ${segment}, which has a receipt of its own`);
  save(file, `${JSON.stringify(receipt, undefined, 2)}\n`, flags, host);
}

/**
 * Returns the ids of the sessions that continue this session's stream. A stream is an unbounded
 * loop, and it runs in segments, each of which is a separate session.
 */
function segmentsOf(ledger: Ledger, session: string): readonly string[] {
  const openings = ledger.state
    .sessions()
    .flatMap(({ id }) => ledger.events({ session: id, step: openedStep }));
  return openedBy(openings).flatMap(({ id, segment }) => (segment?.of === session ? id : []));
}

function save(file: string, text: string, { force }: ReceiptFlags, host: CommandHost): void {
  writeOutput(file, text, {
    cwd: host.cwd,
    force,
    replaces: /^<!doctype html>|^ {2}"proof": \{$/im,
  });
  host.out(`written: ${file}`);
}

/**
 * Verifies a receipt file and prints its summary. Returns true if it is valid and every signer's
 * key is verified.
 */
function check(file: string, host: CommandHost): boolean {
  const text = requireText(file, host.cwd);
  try {
    // `upgradeReceipt` also verifies, and throws if the receipt is invalid.
    const receipt = upgradeReceipt(text);
    for (const line of summaryLines(receipt)) host.out(line);
    const unproved = receipt.members.filter(({ id }) => receipt.unproved.includes(id));
    for (const { id, key } of unproved)
      host.error(`Unverified signer: confirm that ${id} has the key ${key}.`);
    if (unproved.length > 0) return false;
    host.out("Valid receipt. Check that the account id is the one you expect.");
    return true;
  } catch (error) {
    if (!(error instanceof ProtocolError)) throw error;
    host.error(`${file}: ${error.message}`);
    return false;
  }
}

function summaryLines(receipt: Receipt): readonly string[] {
  const { protocol, session, calledBy, account, participants } = receipt;
  const { events, outcome, faults, calls = [] } = receipt;
  const roles = Object.entries(participants).map(
    ([role, who]) => `${role} ${[who].flat().join(", ")}`,
  );
  const lines = [
    `${protocol}, session ${session}`,
    ...(calledBy === undefined ? [] : [`called by session ${calledBy}`]),
    `of account ${account}`,
    `with ${roles.join("; ")}`,
    ...serverSignatures(participants),
    `${counted(events.length, "event")}, ${outcome.status}`,
    ...calls.map((call, at) => `call ${at + 1}: ${callInWords(call)}`),
    ...receipt.doubts.map((doubt) => `but ${doubt}`),
    ...faults.map(({ device, what, events: shown, saidBy }) => {
      const source = saidBy.length === 0 ? "it signed both" : `claimed by ${saidBy.join(", ")}`;
      return `at fault: ${device} ${what} (${source}; events ${shown.join(", ")})`;
    }),
  ];
  // Escape the text, because the session's initiator chose the protocol and role names and may be
  // malicious.
  return lines.map(printable);
}

function refused(what: string, todo: string): ProtocolError {
  return new ProtocolError({ code: "InvalidInput", what, todo });
}
