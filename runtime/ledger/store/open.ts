/**
 * Opens a ledger that is stored in a folder: loads and repairs it, logs new events, and writes
 * checkpoints. The folder holds append-only logs, an Automerge copy of each session for repairs,
 * archive segments of finished events, a checkpoint that indexes them, and a state file by which
 * losses are noticed. Each opening is called an incarnation, and writes its own logs.
 */

import { ProtocolError } from "../../../dsl/errors/errors.ts";
import { fileError } from "../../../dsl/errors/file-error.ts";
import { DEVICE_ID, eventHash } from "../../event/envelope.ts";
import type { SignedEvent } from "../../event/envelope.ts";
import { openedStep } from "../../event/record.ts";
import type { AccountRoster } from "../../account/authority.ts";
import { nodeFiles } from "../../platform/node-files.ts";
import type { KeepPolicy } from "../archive/finished.ts";
import type { MemoryLedger } from "../memory.ts";
import { eventOfLeaf } from "../snapshot.ts";
import { documentOf } from "../sync/document.ts";
import { type FileProblem, type FolderContents, readFolder } from "./contents.ts";
import { EventLog } from "./event-log.ts";
import { type Files, TEMPORARY, beforeEachChange, writeWhole } from "../../platform/files.ts";
import { STATE_FILE, asideName, documentFile, kindOf, sessionOf } from "./names.ts";
import { ArchiveFiles } from "./archive-files.ts";
import { CheckpointSchedule } from "./checkpoint-schedule.ts";
import { type LedgerKeys, RecordCodec } from "./codec.ts";
import { type StoredLedger, loadLedger } from "./stored-ledger.ts";
import { type FileLength, encodeState, storedRefusal } from "./schema.ts";
import { refuseDowngrade } from "./other-formats.ts";
import { archiveFinished } from "../archive/retire.ts";

export interface OpenLedgerOptions {
  readonly roster: AccountRoster;
  /** Id of this device. */
  readonly device: string;
}

/** A summary of the events and problems found when the ledger was opened. */
export interface OpenReport {
  /** The number of times that the device has opened this ledger, including this one. */
  readonly incarnation: number;
  /** The number of events in the ledger. */
  readonly events: number;
  /**
   * The number of events that were missing from the logs, and were recovered from their Automerge
   * copies.
   */
  readonly recovered: number;
  /**
   * The number of stored records that are not admitted. The ledger lists them as pending or
   * quarantined.
   */
  readonly refused: number;
  /**
   * The number of events that have disappeared since the ledger was last open. Peers may still have
   * them.
   */
  readonly lost: number;
  /** The files that are damaged, missing or foreign. Their intact records are kept. */
  readonly problems: readonly FileProblem[];
}

/** @tier advanced */
export interface OpenLedger {
  readonly ledger: MemoryLedger;
  readonly report: OpenReport;
  /**
   * Writes each session's Automerge copy, and saves the quarantined and pending events. Admitted
   * events need no flush: they are stored on admission.
   */
  readonly flush: () => void;
  /**
   * Drops the events of sessions that the account's snapshots have closed; see `Ledger.compact`.
   * The disk space is reclaimed the next time the folder is opened.
   * @returns hex ids of the sessions that this call compacted
   */
  readonly compact: () => readonly string[];
  /** Flushes the ledger and unlocks its folder. The ledger then accepts no more events. */
  readonly close: () => void;
}

/** Options that enable checkpoints, the archive and encryption. */
interface MaintenanceOptions {
  /** Returns the encryption keys. Called once the folder is locked. */
  readonly keys: () => LedgerKeys;
  /** Returns the secrets that decrypt sessions, which the `policy` may have to read. */
  readonly wrappingSecrets?: () => readonly Uint8Array[];
  /**
   * Called once the folder is known to be readable, before the first write. It must stop older
   * releases from opening the folder, because they would mistake its checkpoint, archive and
   * encrypted records for damage.
   */
  readonly beforeWriting: () => void;
  /** Returns the rules for which finished events stay in memory at a checkpoint. */
  readonly policy: (ledger: MemoryLedger) => KeepPolicy;
  /**
   * Receives the error of a failed checkpoint, which loses no data, and of damage in the archive.
   */
  readonly onError: (error: unknown) => void;
  /**
   * If true, peers' session events are synced only with the next change to the folder, or by
   * `ledger.syncDeferred`, which is due before anything outside the folder depends on them.
   */
  readonly defersSync?: boolean;
}

export interface OpenFolder extends OpenLedger {
  /**
   * Re-encrypts the whole folder with other keys. After a crash, opening it with those keys
   * finishes the job.
   */
  readonly rekey: (keys: LedgerKeys) => void;
}

/** The number of archive segments that are in memory at once during re-encryption. */
const REKEYED_AT_ONCE = 32;

/** Opening a folder with at least this many log files merges them into one. */
const MANY_FILES = 16;

/**
 * Opens the ledger in a folder, creating the folder if necessary. A damaged file is reported and
 * renamed to end in `.corrupt-N`, and everything else loads.
 * @throws ProtocolError `Storage` if another process has the folder open, if it belongs to another
 * account or device, or if it cannot be read or written; `InvalidInput` for a malformed device id;
 * `Outdated` for a ledger of another format, which is left untouched
 */
export function openFolder(
  files: Files,
  folder: string,
  options: OpenLedgerOptions,
  maintenance?: MaintenanceOptions,
): OpenFolder {
  const { device } = options;
  if (!DEVICE_ID.test(device)) {
    throw new ProtocolError({
      code: "InvalidInput",
      what: `${JSON.stringify(device)} is not a valid device id`,
      todo: "use up to 32 lower-case letters, digits and hyphens, and no hyphen first",
      where: { device },
    });
  }
  files.makeFolder(folder);
  let unlock: (() => void) | undefined;
  try {
    unlock = files.lock(folder);
    const opened = new FolderLedger(folder, options, files, unlock, maintenance);
    const { ledger, report } = opened;
    const saving = (save: () => void) => () => {
      try {
        save();
      } catch (error) {
        throw folderError(folder, "cannot be saved", error);
      }
    };
    // Return closures instead of methods, so that callers can destructure the result.
    return Object.freeze({
      ledger,
      report,
      flush: saving(() => opened.flush()),
      compact: () => ledger.compact(),
      rekey: (keys: LedgerKeys) => opened.rekey(keys),
      close: saving(() => opened.close()),
    });
  } catch (error) {
    unlock?.();
    throw folderError(folder, "cannot be opened", error);
  }
}

function folderError(folder: string, what: string, cause: unknown): ProtocolError {
  return fileError("Storage", `the ledger in ${folder} ${what}, but nothing is lost`, cause);
}

/**
 * Keeps a locked folder in step with its in-memory ledger. The constructor loads the folder and
 * repairs any damage.
 */
class FolderLedger {
  readonly ledger: StoredLedger;
  readonly report: OpenReport;
  readonly #folder: string;
  /** Syncs the log before each change, so that no other file refers to an unsynced event. */
  readonly #files: Files;
  readonly #unlock: () => void;
  readonly #log: EventLog;
  readonly #device: string;
  /** The log files from earlier openings of the folder that are still in use. */
  #earlierLogs: readonly FileLength[];
  /** The sessions whose Automerge copies are out of date. */
  readonly #staleCopies = new Set<string>();
  /**
   * Hashes of the events of the sessions that were already compacted when the folder was opened.
   */
  readonly #dropped: ReadonlySet<string>;
  readonly #maintenance: MaintenanceOptions | undefined;
  readonly #codec: RecordCodec;
  readonly #archive: ArchiveFiles;
  readonly #schedule: CheckpointSchedule;
  /**
   * Stored records that this release does not admit. They are copied whenever the log is rewritten.
   */
  readonly #unadmitted: readonly Uint8Array[];
  /** The ids of the compacted sessions, whose leaves are copied whenever the log is rewritten. */
  readonly #closedSessions: string[];
  #isClosed = false;

  constructor(
    folder: string,
    options: OpenLedgerOptions,
    files: Files,
    unlock: () => void,
    maintenance?: MaintenanceOptions,
  ) {
    const { roster, device } = options;
    this.#folder = folder;
    this.#files = beforeEachChange(files, () => this.#log.sync());
    this.#unlock = unlock;
    this.#device = device;
    this.#maintenance = maintenance;
    const codec = (this.#codec = new RecordCodec(maintenance?.keys()));
    const contents = checkOwnership(folder, options, readFolder(files, folder, codec));
    const incarnation = contents.incarnation + 1;
    this.#log = new EventLog(files, folder, { ...roster, incarnation, device }, codec);
    const archive = (this.#archive = new ArchiveFiles(this.#files, folder, codec));
    const { ledger, found, resumed } = loadLedger({
      folder,
      contents,
      archive,
      roster,
      checkpoint: archive.checkpoint(),
      store: (events) => this.#store(events),
    });
    this.ledger = ledger;
    ledger.sessionKeys.add(maintenance?.wrappingSecrets?.() ?? []);
    if (maintenance?.defersSync === true)
      ledger.syncDeferred = () => this.#storing(() => this.#log.sync());
    this.#unadmitted = found.unadmitted ?? [];
    this.#schedule = new CheckpointSchedule(ledger, resumed);
    ledger.onRetract(({ session }) => void this.#staleCopies.add(session));
    ledger.onCompact = (ids) => this.#onCompacted(ids);
    ledger.onAdopt = (next) => this.#runMaintenance(() => this.#log.adopt(next));
    refuseDowngrade(folder, this.ledger, device);
    const closed = contents.events.flatMap((file) => file.closed);
    for (const session of closed) this.ledger.restoreClosed(session);
    this.#closedSessions = [...new Set(closed.map(({ session }) => session))];
    this.#dropped = new Set(
      closed.flatMap(({ leaves }) => leaves.map((leaf) => eventOfLeaf(leaf).hash)),
    );
    this.report = Object.freeze({
      incarnation,
      events: found.events - ledger.history.expired.size,
      recovered: found.recovered.length,
      refused: found.refused,
      lost: found.lost,
      problems: [...contents.problems, ...archive.problems],
    });
    maintenance?.beforeWriting();
    this.#earlierLogs = this.#repairAndMerge(contents, [...found.recovered, ...found.admitted]);
    archive.onDamage = (error) =>
      this.#later(() => {
        maintenance?.onError(error);
        archive.discardCheckpoint();
      });
    const needsRewrite = this.#needsRewrite(contents);
    this.#runMaintenance(() => (needsRewrite ? this.#rewrite() : this.#checkpointIfDue(false)));
  }

  /**
   * Whether some data is not under the current key, the archive has problems, a log still holds
   * expired events, or the segment files and their index disagree.
   */
  #needsRewrite(contents: FolderContents): boolean {
    const { ledger } = this;
    return (
      this.#codec.hasReadStale ||
      this.#staleSegments().length > 0 ||
      this.#archive.problems.length > 0 ||
      (ledger.history.expired.size > 0 &&
        contents.events.some(({ events }) =>
          events.some(
            (bytes) => ledger.hasExpired(eventHash(bytes)) && !ledger.find(eventHash(bytes)),
          ),
        )) ||
      this.#archive.ids().length !== ledger.history.archive.segments.size
    );
  }

  rekey(keys: LedgerKeys): void {
    this.#codec.use(keys);
    this.#rewrite();
  }

  flush(): void {
    for (const session of this.#staleCopies) {
      const events = this.ledger.recentEvents({ session });
      const file = documentFile(session);
      const copy = (): Uint8Array =>
        this.#codec.keyId === ""
          ? documentOf(events)
          : this.#codec.encode("copy", documentOf(events));
      if (events.length > 0) writeWhole(this.#files, this.#folder, file, copy());
      else if (this.#has(file)) this.#files.remove(`${this.#folder}/${file}`);
      this.#staleCopies.delete(session);
    }
    this.#writeState(this.#earlierLogs);
  }

  #store(events: readonly SignedEvent[]): void {
    const all = events.map(({ bytes }) => bytes);
    const isDeferred = events.every((event) => this.#mayDeferSync(event));
    this.#storing(() => (isDeferred ? this.#log.appendUnsynced(all) : this.#log.append(all)));
    for (const { session } of events) this.#staleCopies.add(session);
    if (this.#maintenance !== undefined) this.#later(() => this.#checkpointIfDue(false));
  }

  /**
   * Whether this is a peer's event in a protocol session. Account events and notes, whose sessions
   * nobody opens, take effect on arrival and so must be durable at once.
   */
  #mayDeferSync({ author, session }: SignedEvent): boolean {
    return (
      this.#maintenance?.defersSync === true &&
      author !== this.#device &&
      this.ledger.recentEvents({ session, step: openedStep }).length > 0
    );
  }

  #storing(write: () => void): void {
    try {
      write();
    } catch (error) {
      throw fileError("Storage", `the event could not be stored in ${this.#folder}`, error);
    }
  }

  #onCompacted(ids: readonly string[]): void {
    this.#log.appendClosed(ids.flatMap((id) => this.ledger.closed(id) ?? []));
    for (const id of ids) this.#staleCopies.add(id);
    this.#closedSessions.push(...ids);
    if (ids.length > 0) this.#later(() => this.#checkpoint());
  }

  /** Runs `work` in a microtask, after the ledger has finished its current change. */
  #later(work: () => void): void {
    void Promise.resolve().then(() => this.#isClosed || this.#runMaintenance(work));
  }

  /** Runs maintenance work, and passes its error to `onError` instead of throwing. */
  #runMaintenance(work: () => void): void {
    try {
      work();
    } catch (error) {
      this.#maintenance?.onError(error);
    }
  }

  #checkpointIfDue(isClosing: boolean): void {
    if (this.#archive.damage === undefined && this.#schedule.isDue(isClosing)) this.#checkpoint();
  }

  /** Returns the archive segments that are not encrypted with the current key. */
  #staleSegments() {
    // Segment ids increase, and this is the first that uses the current key.
    const from = this.#archive.keyFrom();
    return [...this.ledger.history.archive.segments.values()].filter(({ id }) => id < from);
  }

  /** Rewrites the whole folder, so that nothing stays encrypted with an earlier key. */
  #rewrite(): void {
    if (this.#maintenance === undefined) return;
    for (const id of this.ledger.sessionsInMemory()) this.#staleCopies.add(id);
    do {
      for (const segment of this.#staleSegments().slice(0, REKEYED_AT_ONCE))
        this.ledger.history.unarchive(segment);
      this.#checkpoint();
    } while (this.#staleSegments().length > 0);
  }

  /** Archives the finished events, and then replaces the logs and the checkpoint. */
  #checkpoint(): void {
    if (this.#maintenance === undefined) return;
    try {
      archiveFinished(this.ledger.history, this.#maintenance.policy(this.ledger));
      if (this.#archive.damage !== undefined) throw this.#archive.damage;
      this.#replaceLog();
    } catch (cause) {
      throw folderError(this.#folder, "could not be rewritten", cause);
    } finally {
      this.#schedule.reset();
    }
  }

  /**
   * Replaces all logs with one that holds the events in memory, and writes a checkpoint. Each file
   * is removed only after its replacement is durable.
   */
  #replaceLog(): void {
    const { ledger } = this;
    const names = this.#files.list(this.#folder);
    const live = new Set(ledger.sessionsInMemory());
    for (const id of this.#staleCopies) if (!live.has(id)) this.#staleCopies.delete(id);
    // Rewrite the Automerge copies that may hold events which have since expired.
    for (const id of live)
      if (id === ledger.account || ledger.hasExpired(id)) this.#staleCopies.add(id);
    const isOutdated = (id: string | undefined): boolean =>
      id !== undefined && (!live.has(id) || this.#staleCopies.has(id));
    const toRemove = names.filter(
      (file) => kindOf(file) === "events" || isOutdated(sessionOf(file)),
    );
    this.#log.rotate();
    this.#log.appendClosed(this.#closedSessions.flatMap((id) => ledger.closed(id) ?? []));
    this.#log.append([
      ...ledger.inMemory().map(({ bytes }) => bytes),
      ...this.#unadmitted.filter((bytes) => ledger.lacks(eventHash(bytes))),
    ]);
    this.#log.forget(toRemove);
    this.#earlierLogs = [];
    this.#writeState([], new Set(toRemove));
    this.#archive.commit(ledger.checkpoint());
    for (const file of toRemove) this.#files.remove(`${this.#folder}/${file}`);
    this.#files.syncFolder(this.#folder);
  }

  close(): void {
    if (this.#isClosed) return;
    this.#isClosed = true;
    try {
      if (this.#archive.damage !== undefined) this.#archive.discardCheckpoint();
      this.#runMaintenance(() => this.#checkpointIfDue(true));
      this.flush();
    } finally {
      this.#log.close();
      this.#unlock();
    }
  }

  /**
   * Starts this incarnation's log, copies into it the events of damaged or merged files, and then
   * removes those files. The incarnation number is on disk before anything is written under it.
   */
  #repairAndMerge(contents: FolderContents, recovered: readonly Uint8Array[]) {
    const files = this.#files;
    const at = (file: string): string => `${this.#folder}/${file}`;
    const faulty = contents.problems.filter(
      ({ fault }) => fault !== "Missing" && fault !== "Stray" && fault !== "Unreadable",
    );
    // The names of the faulty files, which will leave the folder.
    const leaves = new Set(faulty.map(({ file }) => file));
    const mergesAll = contents.events.length >= MANY_FILES;
    const toRemove = contents.events.filter(
      ({ file, events }) =>
        mergesAll || leaves.has(file) || events.some((bytes) => this.#isDropped(bytes)),
    );
    const events = new Map<string, Uint8Array>();
    for (const bytes of [...toRemove.flatMap((file) => file.events), ...recovered]) {
      const event = this.ledger.find(eventHash(bytes));
      if (event !== undefined) events.set(event.hash, bytes);
    }
    // Merging intact files loses no record, not even one that this release does not admit.
    for (const bytes of toRemove.flatMap((file) => (leaves.has(file.file) ? [] : file.events))) {
      const hash = eventHash(bytes);
      if (this.ledger.lacks(hash)) events.set(hash, bytes);
    }
    const keptFiles = contents.events.filter((file) => !toRemove.includes(file));
    const unsynced = keptFiles.flatMap((file) => this.#syncTail(file, contents));
    this.#log.appendClosed(toRemove.flatMap(({ closed }) => closed));
    this.#log.append([...events.values(), ...unsynced]);
    const kept = keptFiles.map(({ file, bytes }) => ({ file, bytes }));
    // Stop listing the files first, or a crash would make them look lost. Their valid lengths still apply.
    if (toRemove.length + leaves.size > 0) this.#writeState(kept, leaves, contents.state?.cut);
    for (const { file, fault } of faulty) {
      // A torn file's intact records were copied above. Any other faulty file is kept for
      // inspection.
      if (fault === "Torn") files.remove(at(file));
      else files.rename(at(file), at(asideName(file, files.list(this.#folder))));
      // Make the removal durable first: this file's valid length is recorded in a later file, which
      // may be removed next.
      files.syncFolder(this.#folder);
    }
    for (const { file } of toRemove) if (!leaves.has(file)) files.remove(at(file));
    for (const file of files.list(this.#folder)) {
      if (file.endsWith(TEMPORARY)) files.remove(at(file));
    }
    const copied = new Set(files.list(this.#folder).map(sessionOf));
    for (const id of this.ledger.sessionsInMemory()) if (!copied.has(id)) this.#staleCopies.add(id);
    this.#writeState(kept);
    return kept;
  }

  /**
   * Syncs a log that is longer than listed, as a killed process leaves it. Returns the deferred
   * events at its end, to be written again: if their sync has failed before, this one does nothing.
   */
  #syncTail(
    { file, bytes, events }: FolderContents["events"][number],
    { state }: FolderContents,
  ): readonly Uint8Array[] {
    let unlisted = bytes - (state?.files.find((listed) => listed.file === file)?.bytes ?? 0);
    if (unlisted > 0) this.#files.sync(`${this.#folder}/${file}`);
    const last = events.findLastIndex((each) => {
      const event = unlisted > 0 ? this.ledger.find(eventHash(each)) : undefined;
      unlisted -= each.length;
      return event === undefined || !this.#mayDeferSync(event);
    });
    return events.slice(last + 1);
  }

  #has(file: string): boolean {
    return this.#files.list(this.#folder).includes(file);
  }

  /** Whether the event was dropped when its session was compacted. */
  #isDropped(bytes: Uint8Array): boolean {
    if (this.#dropped.size === 0) return false;
    const hash = eventHash(bytes);
    return this.#dropped.has(hash) && this.ledger.get(hash) === undefined;
  }

  /**
   * Writes the state file: the folder's logs and copies, and the pending and quarantined events.
   * `kept` are the logs of earlier incarnations, and copies in `toRemove` are not listed.
   */
  #writeState(
    kept: readonly FileLength[],
    toRemove: ReadonlySet<string> = new Set(),
    earlierCut: readonly FileLength[] = [],
  ): void {
    const copies = this.#files
      .list(this.#folder)
      .filter((file) => kindOf(file) === "document" && !toRemove.has(file));
    const state = encodeState({
      account: this.ledger.account,
      device: this.#device,
      incarnation: this.report.incarnation,
      events: this.ledger.total,
      files: [...kept, ...this.#log.written(), ...copies.map((file) => ({ file, bytes: 0 }))],
      cut: [...earlierCut, ...this.#log.cut()],
      waiting: this.ledger.waiting().map(({ bytes }) => bytes),
      refusals: this.ledger.quarantined().filter(this.ledger.isStillRefused).map(storedRefusal),
    });
    writeWhole(this.#files, this.#folder, STATE_FILE, this.#codec.encode("state", state));
  }
}

/**
 * Refuses to open the ledger if a log cannot be read, because the device would reuse the nonces of
 * its events. Automerge documents are only copies, and may be unreadable.
 */
function checkReadable(folder: string, { problems }: FolderContents): void {
  const unread = problems.find(
    ({ file, fault }) => fault === "Unreadable" && kindOf(file) !== "document",
  );
  if (unread === undefined) return;
  throw new ProtocolError({
    code: "Storage",
    what: `${folder}/${unread.file} cannot be read: ${unread.detail}`,
    todo: "Correct that, and open the ledger again",
  });
}

/**
 * Checks that the folder belongs to this account and device. If the state file confirms that,
 * foreign files are only reported as problems. Without a state file, any foreign file is an error.
 */
function checkOwnership(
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
  const stateMatches = state?.account === roster.account && state.device === device;
  if (!stateMatches && (state !== undefined || foreign.length > 0)) {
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

/**
 * Opens the ledger in a folder on disk, creating the folder if necessary. A damaged file is
 * reported and renamed to end in `.corrupt-N`, and everything else loads.
 * @throws ProtocolError `Storage` if the folder is in use, unreadable, or belongs to another
 * account or device; `InvalidInput` for a malformed device id; `Outdated` for a ledger of another
 * format
 * @tier advanced
 */
export function openLedger(folder: string, options: OpenLedgerOptions): OpenLedger {
  return openFolder(nodeFiles, folder, options);
}
