/** A ledger that is kept in a folder. */

import { ProtocolError } from "../../dsl/errors.ts";
import { DEVICE_ID, eventHash } from "../event/envelope.ts";
import type { AccountRoster } from "../account/authority.ts";
import { MemoryLedger } from "../ledger/memory.ts";
import { eventOfLeaf } from "../ledger/snapshot.ts";
import { documentOf } from "../sync/document.ts";
import { type FileProblem, type FolderContents, readFolder } from "./contents.ts";
import { EventLog } from "./event-log.ts";
import { type Files, TEMPORARY, writeWhole } from "./files.ts";
import { STATE_FILE, asideName, documentFile, kindOf, sessionOf } from "./names.ts";
import { encodeRecord } from "./record.ts";
import { recover } from "./recover.ts";
import { type FileLength, encodeState, storedRefusal } from "./schema.ts";
import { refuseDowngrade } from "./other-formats.ts";

export interface OpenLedgerOptions {
  readonly roster: AccountRoster;
  /** Id of this device. */
  readonly device: string;
}

/** What was found in the folder. */
export interface OpenReport {
  /** Counts the times that the device opened its ledger, from 1. */
  readonly incarnation: number;
  /** Events in the ledger. */
  readonly events: number;
  /** Of these, events that were in documents only. */
  readonly recovered: number;
  /** Stored records that hold no event of the account; the ledger lists them as quarantined. */
  readonly refused: number;
  /** How many events fewer there are than there were; peers may have them. */
  readonly lost: number;
  /** Files that are not as they were written; what is good in them is kept. */
  readonly problems: readonly FileProblem[];
}

export interface OpenLedger {
  readonly ledger: MemoryLedger;
  readonly report: OpenReport;
  /**
   * Writes a copy of each session's events as an Automerge document, and what was refused or waits. Events
   * themselves are stored before anybody hears of them.
   */
  readonly flush: () => void;
  /**
   * Drops the events of sessions that the account's snapshots have closed, see `Ledger.compact`. The disk
   * has the room back when the folder is opened the next time.
   *
   * @returns hex ids of the sessions that were closed now
   */
  readonly compact: () => readonly string[];
  /** As `flush`, and lets other processes in. The ledger takes no more events. */
  readonly close: () => void;
}

/** So many files of events are merged into one. */
const MANY_FILES = 16;

/**
 * Opens the ledger in a folder, and makes the folder where it is not there. A file that is damaged is
 * reported and set aside under a name that ends in `.corrupt-N`; everything else loads.
 *
 * @throws ProtocolError `Storage` where another process has the folder open, or it belongs to another
 *   account or device, or it cannot be read or written to; `InvalidInput` for a malformed device id;
 *   `Outdated` for a ledger of another format, which is left untouched
 */
export function openFolder(files: Files, folder: string, options: OpenLedgerOptions): OpenLedger {
  const { device } = options;
  if (!DEVICE_ID.test(device)) {
    throw new ProtocolError({
      code: "InvalidInput",
      what: "the device's id is malformed",
      todo: "open the ledger as one of the account's devices",
      where: { device },
    });
  }
  files.makeFolder(folder);
  const unlock = files.lock(folder);
  try {
    const opened = new FolderLedger(folder, options, files, unlock);
    const { ledger, report } = opened;
    // Its functions can be taken out of it.
    return Object.freeze({
      ledger,
      report,
      flush: () => opened.flush(),
      compact: () => opened.compact(),
      close: () => opened.close(),
    });
  } catch (error) {
    unlock();
    throw error instanceof ProtocolError ? error : unopened(folder, error);
  }
}

function unopened(folder: string, cause: unknown): ProtocolError {
  return new ProtocolError({
    code: "Storage",
    what: `the ledger in ${folder} cannot be opened (${cause instanceof Error ? cause.message : "unknown"})`,
    todo: "free space or repair the disk, and open it again: nothing is lost",
    cause,
  });
}

class FolderLedger {
  readonly ledger: MemoryLedger;
  readonly report: OpenReport;
  readonly #folder: string;
  readonly #files: Files;
  readonly #unlock: () => void;
  readonly #log: EventLog;
  readonly #device: string;
  /** Files of events of earlier incarnations that stay. */
  readonly #kept: readonly FileLength[];
  /** Sessions whose copies are not as their events are. */
  readonly #uncopied = new Set<string>();
  /** Hashes of the events of closed sessions. */
  readonly #dropped: ReadonlySet<string>;
  #closed = false;

  constructor(folder: string, options: OpenLedgerOptions, files: Files, unlock: () => void) {
    const { roster, device } = options;
    [this.#folder, this.#files, this.#unlock, this.#device] = [folder, files, unlock, device];
    const contents = ownContents(folder, options, readFolder(files, folder));
    const incarnation = contents.incarnation + 1;
    this.#log = new EventLog(files, folder, { ...roster, incarnation, device });
    this.ledger = new MemoryLedger(roster, (events) => {
      this.#log.append(events.map(({ bytes }) => bytes));
      for (const { session } of events) this.#uncopied.add(session);
    });
    this.ledger.onRetract(({ session }) => void this.#uncopied.add(session));
    for (const { reason, detail, bytes } of contents.state?.refusals ?? []) {
      this.ledger.refuse(reason, detail, bytes);
    }
    const found = recover(folder, contents, (bytes) => this.ledger.restore(bytes));
    refuseDowngrade(folder, this.ledger, device);
    const closed = contents.events.flatMap((file) => file.closed);
    for (const session of closed) this.ledger.restoreClosed(session);
    this.#dropped = new Set(
      closed.flatMap(({ leaves }) => leaves.map((leaf) => eventOfLeaf(leaf).hash)),
    );
    this.report = Object.freeze({
      incarnation,
      events: found.events,
      recovered: found.recovered.length,
      refused: found.refused,
      lost: Math.max(0, (contents.state?.events ?? 0) - found.events),
      problems: contents.problems,
    });
    this.#kept = this.#tidy(contents, [...found.recovered, ...found.admitted]);
  }

  flush(): void {
    for (const session of this.#uncopied) {
      const events = this.ledger.events({ session });
      const file = documentFile(session);
      if (events.length > 0) writeWhole(this.#files, this.#folder, file, documentOf(events));
      else if (this.#has(file)) this.#files.remove(`${this.#folder}/${file}`);
      this.#uncopied.delete(session);
    }
    this.#writeState(this.#kept);
  }

  compact(): readonly string[] {
    const ids = this.ledger.compact();
    this.#log.appendClosed(ids.flatMap((id) => this.ledger.closed(id) ?? []));
    for (const id of ids) this.#uncopied.add(id);
    return ids;
  }

  close(): void {
    if (this.#closed) return;
    this.#closed = true;
    try {
      this.flush();
    } finally {
      this.#log.close();
      this.#unlock();
    }
  }

  /**
   * Begins the files of this incarnation, and writes to them the events of those files that cannot
   * stay, before these go. The incarnation is on the disk before anything is written under it.
   */
  #tidy(contents: FolderContents, recovered: readonly Uint8Array[]) {
    const files = this.#files;
    const at = (file: string): string => `${this.#folder}/${file}`;
    const faulty = contents.problems.filter(
      ({ fault }) => fault !== "Missing" && fault !== "Stray" && fault !== "Unreadable",
    );
    const leaves = new Set(faulty.map(({ file }) => file));
    const merged = contents.events.length >= MANY_FILES;
    const going = contents.events.filter(
      ({ file, events }) =>
        merged || leaves.has(file) || events.some((bytes) => this.#isDropped(bytes)),
    );
    const events = new Map<string, Uint8Array>();
    for (const bytes of [...going.flatMap((file) => file.events), ...recovered]) {
      const event = this.ledger.find(eventHash(bytes));
      if (event !== undefined) events.set(event.hash, bytes);
    }
    // Merging intact files loses no record, not even one that this release does not admit.
    for (const bytes of going.flatMap((file) => (leaves.has(file.file) ? [] : file.events))) {
      const hash = eventHash(bytes);
      if (this.ledger.lacks(hash)) events.set(hash, bytes);
    }
    this.#log.appendClosed(going.flatMap(({ closed }) => closed));
    this.#log.append([...events.values()]);
    for (const { file, fault } of faulty) {
      if (fault === "Torn") files.remove(at(file));
      else files.rename(at(file), at(asideName(file, files.list(this.#folder))));
      // What of it does not count is said in a later file, which may go next.
      files.syncFolder(this.#folder);
    }
    for (const { file } of going) if (!leaves.has(file)) files.remove(at(file));
    for (const file of files.list(this.#folder)) {
      if (file.endsWith(TEMPORARY)) files.remove(at(file));
    }
    const kept = contents.events
      .filter((file) => !going.includes(file))
      .map(({ file, bytes }) => ({ file, bytes }));
    const copied = new Set(files.list(this.#folder).map(sessionOf));
    for (const id of this.ledger.sessions()) if (!copied.has(id)) this.#uncopied.add(id);
    this.#writeState(kept);
    return kept;
  }

  #has(file: string): boolean {
    return this.#files.list(this.#folder).includes(file);
  }

  /** Whether the event is one of those that were dropped with their session. */
  #isDropped(bytes: Uint8Array): boolean {
    const hash = eventHash(bytes);
    return this.#dropped.has(hash) && this.ledger.get(hash) === undefined;
  }

  #writeState(kept: readonly FileLength[]): void {
    const copies = this.#files.list(this.#folder).filter((file) => kindOf(file) === "document");
    const state = encodeState({
      account: this.ledger.account,
      device: this.#device,
      incarnation: this.report.incarnation,
      events: this.ledger.size,
      files: [...kept, ...this.#log.written(), ...copies.map((file) => ({ file, bytes: 0 }))],
      cut: this.#log.cut(),
      waiting: this.ledger.waiting().map(({ bytes }) => bytes),
      refusals: this.ledger.quarantined().map(storedRefusal),
    });
    writeWhole(this.#files, this.#folder, STATE_FILE, encodeRecord("state", state));
  }
}

/**
 * Without the events of a file that is there, the device would use its nonces a second time. Documents
 * are copies: the ledger opens without them.
 */
function checkReadable(folder: string, { problems }: FolderContents): void {
  const unread = problems.find(
    ({ file, fault }) => fault === "Unreadable" && kindOf(file) !== "document",
  );
  if (unread === undefined) return;
  throw new ProtocolError({
    code: "Storage",
    what: `${folder}/${unread.file} cannot be read (${unread.detail})`,
    todo: "repair the disk or the file's permissions, and open the ledger again",
  });
}

/**
 * Where the state says that the folder is the device's own, single files of others are a problem;
 * where there is no state, they are all there is to go by.
 */
function ownContents(
  folder: string,
  { roster, device }: OpenLedgerOptions,
  contents: FolderContents,
): FolderContents {
  checkReadable(folder, contents);
  const { state, events, documents, problems } = contents;
  const foreign = [
    ...events.filter(({ origin }) => {
      if (origin === undefined) return false;
      return origin.account !== roster.account || origin.device !== device;
    }),
    ...documents.filter(({ account }) => account !== roster.account),
  ].map(({ file }) => file);
  const own = state?.account === roster.account && state.device === device;
  if (!own && (state !== undefined || foreign.length > 0)) {
    throw new ProtocolError({
      code: "Storage",
      what: `${folder} holds the ledger of another account or device`,
      todo: "open it with the roster and the device that it was made with, or use another folder",
      where: { device },
    });
  }
  const known = new Set(problems.map(({ file }) => file));
  const added = foreign
    .filter((file) => !known.has(file))
    .map((file) => ({ file, fault: "Foreign" as const, detail: "of another account or device" }));
  return { ...contents, problems: [...problems, ...added] };
}
