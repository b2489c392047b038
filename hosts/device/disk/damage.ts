/** Reports damaged or missing files in a device's folder to the application. */
import { ProtocolError } from "../../../dsl/errors/errors.ts";
import { counted, printable } from "../../../runtime/event/show.ts";
import type { OpenReport } from "../../../runtime/ledger/store/open.ts";
import type { Files } from "../../../runtime/platform/files.ts";
import type { KeyStore } from "./key-store.ts";

const todo =
  "Check the disk, and connect to the account's other devices before starting anything: they resend the events that they have";

/**
 * Reports damaged files and lost events as one `Storage` error, whose `cause` is the report. A write that a crash
 * interrupted and files that are not the ledger's, such as `.DS_Store`, are not damage.
 */
export function reportDamage(
  folder: string,
  report: OpenReport,
  onError: (error: unknown) => void,
): void {
  const { recovered, lost } = report;
  const problems = report.problems.filter(({ fault }) => fault !== "Stray");
  if (lost + recovered === 0 && problems.every(({ fault }) => fault === "Torn")) return;
  const findings = [
    ...problems.map(({ file, fault }) => `${printable(file)} is ${fault.toLowerCase()}`),
    ...(recovered > 0 ? [`${counted(recovered, "event")} recovered from copies`] : []),
    ...(lost > 0 ? [`${counted(lost, "event")} lost`] : []),
  ];
  const what = `the ledger in ${folder} was damaged: ${findings.join(", ")}`;
  onError(new ProtocolError({ code: "Storage", what, todo, cause: report }));
}

/** Reports a ledger folder that is new, though the key store shows that the device has run before. */
export function reportMissingLedger(
  files: Files,
  home: string,
  report: OpenReport,
  onError: (error: unknown) => void,
): void {
  // A device creates a sealing key when it first runs, so such a file shows that it has run before.
  if (
    report.incarnation > 1 ||
    !files.list(`${home}/keys`).some((file) => file.startsWith("sealing-"))
  )
    return;
  const what = `the ledger in ${home}/ledger is missing: all its events are lost`;
  onError(new ProtocolError({ code: "Storage", what, todo, cause: report }));
}

const REMEDIES = {
  "voting-key":
    "This device cannot vote without it. Restore the file from any backup, or treat the device as lost",
  "data-keys": "Check the disk. The device reads these keys from the ledger again",
};

/**
 * Reports missing key files that this device once had. The device can open without them.
 * @param expected for each file name, true if the ledger shows that the device once had the file
 */
export function reportMissingKeys(
  store: KeyStore,
  home: string,
  expected: Readonly<Record<string, boolean>>,
  onError: (error: unknown) => void,
): void {
  for (const [name, remedy] of Object.entries(REMEDIES)) {
    if (expected[name] !== true || store.has(name)) continue;
    onError(
      new ProtocolError({
        code: "Storage",
        what: `${home}/keys/${name}.sealed is missing`,
        todo: remedy,
      }),
    );
  }
}

/**
 * Throws if a used folder has lost its `device` or `account` record. Continuing would replace the
 * keys that the account knows.
 */
export function refuseMissingRecords(store: KeyStore, home: string): void {
  // A folder without data keys or an account has never been opened, so nothing can be missing.
  if (!store.has("data-keys") && !store.has("account")) return;
  const missing = ["device", "account"].find((name) => !store.has(name));
  if (missing === undefined) return;
  throw new ProtocolError({
    code: "Storage",
    what: `${home}/keys/${missing}.sealed is missing`,
    todo: "Restore it from a backup. Without one, join the account under a new name in an empty folder, and remove this device",
  });
}
