/**
 * Reads and checks the files of a ledger folder, without modifying them. The folder holds logs of
 * events, an Automerge document per session as a spare copy, and a state file that lists the other
 * files, so that losses are noticed.
 */

import { fileFault } from "../../../dsl/errors/file-error.ts";
import type { ClosedSession } from "../snapshot.ts";
import { EVENT_LIMITS, type SignedEvent, readEvent } from "../../event/envelope.ts";
import { beginsDocument, firstEventIfIntact, readDocument } from "../sync/document.ts";
import type { Files } from "../../platform/files.ts";
import { STATE_FILE, eventsFile, incarnationOf, kindOf, sessionOf } from "./names.ts";
import type { RecordReading } from "./record-file.ts";
import { type StoredRecord, beginsRecord } from "./record.ts";
import { type Origin, type StoredState, readClosed, readLogOrigin, readState } from "./schema.ts";
import { RecordCodec } from "./codec.ts";
import { refuseNewerFolder } from "./folder-format.ts";
import { unknownRecordError } from "./other-formats.ts";

/**
 * A problem with a file. `Torn`: it ends in the middle of a record. `Damaged`: some of its bytes
 * are unreadable. `Misplaced`: its content belongs under another name. `Foreign`: it belongs to
 * another account or device. `Missing`: it existed earlier. `Unreadable`: reading it failed.
 * `Stray`: its name is not that of a ledger file.
 */
type FileFault = "Torn" | "Damaged" | "Misplaced" | "Foreign" | "Missing" | "Unreadable" | "Stray";

/** @tier advanced */
export interface FileProblem {
  readonly file: string;
  readonly fault: FileFault;
  readonly detail: string;
}

/** The content of one log file. `origin` is its header, which names the account and device. */
interface EventsFile {
  readonly file: string;
  readonly origin: Origin | undefined;
  readonly events: readonly Uint8Array[];
  /** Sessions whose events were dropped. */
  readonly closed: readonly ClosedSession[];
  /** Length of the file. */
  readonly bytes: number;
}

/** A file in the ledger folder with a spare copy of one session's events. */
interface DocumentFile {
  readonly file: string;
  readonly account: string;
  /** Reads the copy's events, which are needed only if a log has lost some. */
  readonly events: () => readonly Uint8Array[];
}

/** The readable content of a ledger folder, and the problems found in it. */
export interface FolderContents {
  readonly state: StoredState | undefined;
  readonly events: readonly EventsFile[];
  readonly documents: readonly DocumentFile[];
  readonly problems: readonly FileProblem[];
  /** The highest incarnation, the count of the ledger's openings, that any file shows. */
  readonly incarnation: number;
}

/** The content and problems found in one file. */
interface FileReading {
  readonly state?: StoredState | undefined;
  readonly events?: EventsFile;
  readonly document?: DocumentFile;
  /** The offset of a torn last record that ends in zeros, as a power cut can leave it. */
  readonly zeroFilledAt?: number | undefined;
  readonly problem?: Omit<FileProblem, "file"> | undefined;
}

/**
 * Reads every file of a ledger folder, and lists the problems found. Bytes after the recorded
 * length of a failed write are left out and listed as torn. The state file reveals files that are
 * missing or shorter than they were.
 * @throws ProtocolError `Outdated` for a folder of another format
 */
export function readFolder(
  files: Files,
  folder: string,
  codec = new RecordCodec(),
): FolderContents {
  refuseNewerFolder(files, folder);
  const names = [...files.list(folder)].sort();
  const problems: FileProblem[] = [];
  const readingsByFile = new Map(names.map((file) => [file, readFile(files, folder, file, codec)]));
  // After a failed write, a later log's header or the state file records in `cut` how much of the
  // file is valid.
  const validLengths = [...readingsByFile.values()].flatMap(({ events, state }) => [
    ...(events?.origin?.cut ?? []),
    ...(state?.cut ?? []),
  ]);
  for (const { file, bytes } of validLengths) {
    const reading = readingsByFile.get(file);
    if (reading?.events === undefined || reading.events.bytes <= bytes) continue;
    readingsByFile.set(file, {
      ...readFile(files, folder, file, codec, bytes),
      problem: FAILED_WRITE,
    });
  }
  const readings = [...readingsByFile.values()];
  const state = readings.flatMap((reading) => reading.state ?? [])[0];
  const listedBytes = (file: string): number =>
    state?.files.find((entry) => entry.file === file)?.bytes ?? 0;
  for (const [file, { problem, zeroFilledAt = -1 }] of readingsByFile) {
    // A zero-filled tail beyond the log's recorded length is only an interrupted write. Within that
    // length, it is damage.
    const isInterrupted = kindOf(file) === "events" && zeroFilledAt >= listedBytes(file);
    if (problem) problems.push({ file, ...(isInterrupted ? FAILED_WRITE : problem) });
  }
  const events = readings.flatMap((reading) => reading.events ?? []);
  const documents = readings.flatMap((reading) => reading.document ?? []);
  for (const file of missingFiles(state, events, names)) {
    problems.push({
      file,
      fault: "Missing",
      detail: "the file existed when the ledger was last open",
    });
  }
  for (const { file, bytes } of events) {
    const listed = listedBytes(file);
    if (bytes >= listed || problems.some((problem) => problem.file === file)) continue;
    problems.push({
      file,
      fault: "Torn",
      detail: `${listed} bytes were stored, ${bytes} are left`,
    });
  }
  const incarnation = Math.max(
    state?.incarnation ?? 0,
    ...names.filter((name) => name.startsWith("events-")).map(incarnationOf),
    ...events.map(({ origin }) => origin?.incarnation ?? 0),
  );
  return { state, events, documents, problems, incarnation };
}

const CUT_SHORT = { fault: "Torn", detail: "the file ends in the middle of a record" } as const;
const FAILED_WRITE = { fault: "Torn", detail: "a failed write, which is ignored" } as const;

/**
 * Returns the files that should exist but do not: those that the state file lists, or the state
 * file itself if any event was stored.
 */
function missingFiles(
  state: StoredState | undefined,
  events: readonly EventsFile[],
  names: readonly string[],
): readonly string[] {
  if (state !== undefined) {
    return state.files.map(({ file }) => file).filter((file) => !names.includes(file));
  }
  const hasNoEvents = events.every(({ events: stored }) => stored.length === 0);
  return hasNoEvents || names.includes(STATE_FILE) ? [] : [STATE_FILE];
}

function readFile(
  files: Files,
  folder: string,
  file: string,
  codec: RecordCodec,
  maxBytes?: number,
): FileReading {
  const kind = kindOf(file);
  // Checkpoints, archive segments, locks and the like are read elsewhere or never.
  if (kind === "passed over") return {};
  if (kind === "stray") return { problem: { fault: "Stray", detail: "not a ledger file" } };
  let bytes: Uint8Array;
  try {
    bytes = files.read(`${folder}/${file}`).subarray(0, maxBytes);
  } catch (error) {
    return { problem: { fault: "Unreadable", detail: fileFault(error).what } };
  }
  // An unencrypted Automerge document has no record framing. Content decides over the name, since a
  // file may be misplaced.
  const isPlainDocument = kind === "document" ? !beginsRecord(bytes) : beginsDocument(bytes);
  // The folder has a key, so this unencrypted file must be rewritten.
  if (isPlainDocument && codec.keyId !== "") codec.hasReadStale = true;
  if (isPlainDocument) return readDocumentFile(file, bytes);
  const reading = codec.read(`${folder}/${file}`, bytes);
  // An encrypted Automerge document is wrapped in a `copy` record.
  const [copy] = payloads(reading.records, "copy");
  if (copy !== undefined) return readDocumentFile(file, copy);
  const content = contentOf(folder, file, reading, bytes.length);
  return {
    ...content,
    zeroFilledAt: reading.torn?.hasZeros === true ? reading.torn.at : undefined,
    problem:
      (bytes.length === 0 ? CUT_SHORT : damageOf(reading, bytes)) ?? misplacementOf(file, content),
  };
}

/**
 * Describes a file's damage, if any. Trailing zeros count as damage here, because only the state
 * file can show that nothing was stored in their place.
 */
export function damageOf(
  { damaged, torn }: RecordReading,
  bytes: Uint8Array,
): FileReading["problem"] {
  if (torn?.hasZeros === false) return CUT_SHORT;
  const lost = torn === undefined ? damaged : bytes.length - torn.at;
  return lost === 0 ? undefined : { fault: "Damaged", detail: `${lost} bytes` };
}

/** Decodes all records of a file by their kind, regardless of the file's name. */
function contentOf(
  folder: string,
  file: string,
  { records }: RecordReading,
  bytes: number,
): FileReading {
  const all = <Value>(
    kind: StoredRecord["kind"],
    read: (payload: Uint8Array) => Value | undefined,
  ): Value[] =>
    payloads(records, kind).map((payload) => {
      const value = read(payload);
      if (value === undefined) throw unknownRecordError(`${folder}/${file}`, payload);
      return value;
    });
  const [state] = all("state", readState);
  const [origin] = all("origin", readLogOrigin);
  const events = payloads(records, "event");
  const closed = all("closed", readClosed);
  const isLog = kindOf(file) === "events" || origin !== undefined || events.length > 0;
  return {
    ...(state === undefined ? {} : { state }),
    ...(isLog ? { events: { file, origin, events, closed, bytes } } : {}),
  };
}

/**
 * Reads an Automerge copy of a session's events. It may have been merged with other documents, so
 * any event of the named session confirms its name.
 */
function readDocumentFile(file: string, bytes: Uint8Array): FileReading {
  const first = readEvent(firstEventIfIntact(bytes) ?? new Uint8Array(), EVENT_LIMITS);
  if (first.ok && first.event.session === sessionOf(file)) {
    const { account } = first.event;
    return { document: { file, account, events: () => readDocument(bytes).events } };
  }
  const { events, damaged } = readDocument(bytes);
  let found: SignedEvent | undefined;
  for (const each of events) {
    const reading = readEvent(each, EVENT_LIMITS);
    if (reading.ok) found = reading.event;
    if (found?.session === sessionOf(file)) break;
  }
  if (!found) return { problem: { fault: "Damaged", detail: `${bytes.length} bytes` } };
  const { account, session } = found;
  const document = { file, account, events: () => events };
  if (damaged > 0) return { document, problem: { fault: "Damaged", detail: `${damaged} bytes` } };
  if (session === sessionOf(file)) return { document };
  return { document, problem: { fault: "Misplaced", detail: `it belongs to session ${session}` } };
}

/** Checks that a file's header matches its name. */
function misplacementOf(file: string, { state, events }: FileReading) {
  const names = [
    ...(state === undefined ? [] : [STATE_FILE]),
    ...(events?.origin === undefined
      ? []
      : [eventsFile(events.origin.incarnation, events.origin.part)]),
  ];
  if (names.length === 1 && names[0] === file) return undefined;
  if (names.length === 0) return { fault: "Damaged", detail: "it has no readable header" } as const;
  return { fault: "Misplaced", detail: `this is ${names.join(" and ")}` } as const;
}

function payloads(
  records: readonly StoredRecord[],
  kind: StoredRecord["kind"],
): readonly Uint8Array[] {
  return records.filter((record) => record.kind === kind).map(({ payload }) => payload);
}
