/**
 * `aura receipt`: exports a session's signed transcript from a ledger, or verifies such a receipt.
 */
import { resolve } from "node:path";
import { InvalidArgumentError, Option } from "commander";
import type { AddCommand, CommandHost } from "../../codegen/command.ts";
import { requireText } from "../../codegen/files/text-file.ts";
import { ProtocolError } from "../../dsl/index.ts";
import { openedStep } from "../../runtime/event/record.ts";
import { counted, printable } from "../../runtime/event/show.ts";
import { makeReceipt } from "../../runtime/index.ts";
import type { Ledger, Receipt } from "../../runtime/index.ts";
import { openedBy } from "../../runtime/receipt/sessions.ts";
import { unknownSigners } from "../../runtime/receipt/signers.ts";
import type { KnownKeys } from "../../runtime/receipt/signers.ts";
import { readWith } from "../../runtime/inspect.ts";
import { nodeFiles } from "../../runtime/platform/node-files.ts";
import { displayedReceipt, verdictOf } from "../output/displayed-receipt.ts";
import { callInWords } from "../output/receipt-calls.ts";
import { forceFlag, writeOutput } from "../output/write-file.ts";
import { pageOf } from "../output/html-page.ts";
import { addPassphraseFlag, takesNoValue } from "../flags/passphrase.ts";
import { accessToLedger } from "../loading/ledger-keys.ts";
import { serverSignatures } from "../output/served-parties.ts";

interface ReceiptFlags {
  /** The paths of the receipt files to verify. */
  readonly check?: readonly string[];
  readonly signer?: KnownKeys;
  readonly out?: string;
  readonly force?: boolean;
  readonly passphrase?: boolean;
  readonly page?: string;
}

/**
 * Adds `aura receipt`. With `--check`, it exits with 1 if a receipt is invalid or too new, or if
 * a signer's key is unverified.
 */
export const addReceipt: AddCommand = (program, host, exit) => {
  addPassphraseFlag(program.command("receipt"), host)
    .argument("[folder]", "the ledger folder: .aura/<name>/ledger")
    .argument("[session]", "a session id from `aura ledger inspect`, or a prefix of one")
    .option("--out <file>", "output file (default: receipt-<session>.json)")
    .addOption(
      new Option("--check <files...>", "verify receipts; needs no ledger").conflicts([
        "page",
        "out",
      ]),
    )
    .option(
      "--signer <id=key>",
      "with --check: a device's public key that you know; repeatable",
      withSigner,
    )
    .option("--page <file>", "write an HTML page that verifies receipts offline")
    .option(...forceFlag)
    .action((folder: string | undefined, session: string | undefined, flags: ReceiptFlags) => {
      if (flags.page !== undefined) save(flags.page, pageOf("pages/receipt"), flags, host);
      else if (flags.check !== undefined) {
        if (folder !== undefined)
          throw refused(`--check would not check ${folder}`, "Name every receipt after --check");
        const code = Math.max(...flags.check.map((file) => check(file, flags.signer ?? {}, host)));
        if (code > 0) exit(code);
      } else if (folder === undefined || session === undefined) {
        throw refused(
          "missing ledger folder or session id",
          "Run aura receipt FOLDER SESSION, or pass --check or --page",
        );
      } else exportReceipt(resolve(host.cwd, folder), session.trim().toLowerCase(), flags, host);
    });
};

function withSigner(text: string, known: KnownKeys = {}): KnownKeys {
  const [, id, key] = /^(.+)=([\da-f]{64})$/i.exec(text) ?? [];
  if (id === undefined || key === undefined)
    throw new InvalidArgumentError("Write a device's id, then =, then its key in 64 hex digits.");
  return { ...known, [id]: key };
}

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
  const text = `${JSON.stringify(makeReceipt(ledger, id), undefined, 2)}\n`;
  const file = flags.out ?? `receipt-${id.slice(0, 12)}.json`;
  for (const line of summaryLines(displayedReceipt(text))) host.out(line);
  for (const segment of segmentsOf(ledger, id))
    host.out(`its stream continues in session ${segment}, which has a receipt of its own`);
  save(file, text, flags, host);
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
 * Verifies a receipt file and prints its summary. Returns the exit code: 0 if it is valid and every signer's
 * key is verified, 2 if it cannot be read, and otherwise 1.
 */
function check(file: string, keys: KnownKeys, host: CommandHost): number {
  let text: string | undefined;
  const about = (verdict: string): string => printable(`${file}: ${verdict}`);
  try {
    text = requireText(file, host.cwd);
    const receipt = displayedReceipt(text);
    const unknown = unknownSigners(receipt, keys);
    for (const line of summaryLines(receipt)) host.out(line);
    for (const { id, key } of receipt.members.filter((member) => unknown.includes(member.id)))
      host.error(
        about(
          `Unverified signer: confirm that ${id} has the key ${key}. Then pass --signer ${id}=KEY.`,
        ),
      );
    if (unknown.length === 0)
      host.out(about(`${verdictOf(receipt)}. Check that the account id is the one you expect.`));
    return unknown.length === 0 ? 0 : 1;
  } catch (error) {
    if (!(error instanceof ProtocolError)) throw error;
    host.error(text === undefined ? error.message : about(error.message));
    return text === undefined ? 2 : 1;
  }
}

function summaryLines(receipt: Receipt): readonly string[] {
  const { protocol, digest, session, account, participants } = receipt;
  const { events, outcome, faults, calls = [] } = receipt;
  const roles = Object.entries(participants).map(
    ([role, who]) => `${role} ${[who].flat().join(", ")}`,
  );
  const lines = [
    `${protocol}, session ${session}`,
    `with the digest ${digest}`,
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
