/**
 * The append-only log files of a ledger folder. Each event is written before anyone is notified of
 * it, so a full disk refuses it. Only the sync of that write can be deferred.
 */

import { ProtocolError } from "../../../dsl/errors/errors.ts";
import { joinBytes } from "../../crypto/hash.ts";
import type { ClosedSession } from "../snapshot.ts";
import type { Files } from "../../platform/files.ts";
import { eventsFile } from "./names.ts";
import { plainConstitution } from "../../account/constitution.ts";
import type { AccountRoster } from "../../account/authority.ts";
import type { RecordCodec } from "./codec.ts";
import { RecordFile } from "./record-file.ts";
import { type FileLength, type Origin, encodeClosed, encodeOrigin } from "./schema.ts";

/** The size at which a log file is closed and the next is begun. */
const FULL_BYTES = 8 * 1024 * 1024;

interface LogOrigin extends AccountRoster {
  readonly incarnation: number;
  readonly device: string;
}

export class EventLog {
  readonly #files: Files;
  readonly #folder: string;
  readonly #codec: RecordCodec;
  #origin: Omit<Origin, "part" | "cut">;
  /** The length of each file at its last sync. */
  readonly #lengthsByFile = new Map<string, number>();
  /** The number of files begun, which is the next file's part number. */
  #parts = 0;
  #currentBytes = 0;
  /**
   * The file being appended to. It is abandoned after a failed write, and the next file's header
   * records its valid length.
   */
  #current: RecordFile | undefined;
  /** The names of the files whose last write failed. */
  readonly #failed = new Set<string>();
  /**
   * The records whose sync is deferred. They are kept to be written to the next file if the sync
   * fails, because the operating system may then drop them and let a second sync succeed.
   */
  #unsynced: Uint8Array[] = [];
  #closed = false;

  /**
   * Creates the log of one incarnation, which is one opening of the ledger. It never appends to the
   * files of an earlier one, whose ends may be torn.
   */
  constructor(files: Files, folder: string, origin: LogOrigin, codec: RecordCodec) {
    this.#codec = codec;
    this.#files = files;
    this.#folder = folder;
    this.#origin = plainOrigin(origin);
  }

  /** The files written so far, with their lengths. */
  written(): readonly FileLength[] {
    return [...this.#lengthsByFile].map(([file, bytes]) => ({ file, bytes }));
  }

  /**
   * Returns the files whose last write failed, each with its valid length. Later bytes are ignored.
   */
  cut(): readonly FileLength[] {
    return this.written().filter(({ file }) => this.#failed.has(file));
  }

  /** Appends events durably, so that they survive a power cut. Throws if it cannot. */
  append(events: readonly Uint8Array[]): void {
    this.#append(this.#encode(events));
  }

  /**
   * Appends events that survive the end of the process, but a power cut only after `sync` or the
   * next durable append. Throws if it cannot.
   */
  appendUnsynced(events: readonly Uint8Array[]): void {
    const records = this.#encode(events);
    if (this.#current === undefined || this.#currentBytes >= FULL_BYTES)
      return this.#append(records);
    this.#use((file) => this.#write(file, records));
    this.#unsynced.push(records);
  }

  /** Makes all appended events durable. Throws if it cannot, and may then be called again. */
  sync(): void {
    if (this.#unsynced.length === 0) return;
    const isFirstTry = this.#current !== undefined && !this.#closed;
    try {
      this.#use((file) => this.#sync(file));
    } catch (error) {
      // The events have taken effect, so an error would fail some unrelated write. Try a new file first.
      if (!isFirstTry) throw error;
      this.sync();
    }
  }

  /**
   * Durably appends the leaves of compacted sessions, which identify the events that their
   * snapshots cover. Throws if it cannot.
   */
  appendClosed(closed: readonly ClosedSession[]): void {
    if (closed.length === 0) return;
    this.#append(joinBytes(closed.map((each) => this.#codec.encode("closed", encodeClosed(each)))));
  }

  /**
   * Begins a new log file whose header has this roster. If that throws, the next write tries again.
   */
  adopt(roster: AccountRoster): void {
    this.#origin = plainOrigin({ ...this.#origin, ...roster });
    this.rotate();
    this.append([]);
  }

  /** Makes the next write begin a new file. */
  rotate(): void {
    this.#current = undefined;
  }

  /** Stops tracking files that are about to be removed. */
  forget(files: readonly string[]): void {
    for (const file of files) this.#lengthsByFile.delete(file);
  }

  close(): void {
    this.#closed = true;
  }

  #encode(events: readonly Uint8Array[]): Uint8Array {
    return joinBytes(events.map((event) => this.#codec.encode("event", event)));
  }

  #append(records: Uint8Array): void {
    if (this.#currentBytes >= FULL_BYTES) this.rotate();
    this.#use((file) => {
      this.#write(file, records);
      this.#sync(file);
    });
  }

  /**
   * Runs `work` on the current file, or on a new one that repeats the unsynced records. The file is
   * marked as failed until `work` returns, so a write that throws leaves it abandoned.
   */
  #use(work: (file: RecordFile) => void): void {
    if (this.#closed) {
      throw new ProtocolError({
        code: "InvalidState",
        what: "the ledger's folder is closed",
        todo: "open it again",
      });
    }
    const isNew = this.#current === undefined;
    const file = this.#current ?? this.#begin();
    this.#current = undefined;
    this.#failed.add(file.name);
    if (isNew && this.#unsynced.length > 0) {
      const records = joinBytes(this.#unsynced);
      file.appendUnsynced(records);
      this.#currentBytes += records.length;
    }
    work(file);
    this.#failed.delete(file.name);
    this.#current = file;
  }

  #write(file: RecordFile, records: Uint8Array): void {
    try {
      file.appendUnsynced(records);
    } catch (error) {
      // A full disk has no room to repeat the unsynced records, but can still sync them here.
      if (this.#unsynced.length > 0) this.#sync(file);
      throw error;
    }
    this.#currentBytes += records.length;
  }

  #sync(file: RecordFile): void {
    file.sync();
    this.#unsynced = [];
    this.#lengthsByFile.set(file.name, this.#currentBytes);
  }

  #begin(): RecordFile {
    const name = eventsFile(this.#origin.incarnation, this.#parts);
    const file = new RecordFile(this.#files, this.#folder, name);
    const origin = { ...this.#origin, part: this.#parts, cut: this.cut() };
    const bytes = this.#codec.encode("origin", encodeOrigin(origin));
    this.#parts += 1;
    try {
      file.create(bytes);
    } catch (error) {
      this.#discard(file);
      throw error;
    }
    this.#currentBytes = bytes.length;
    this.#lengthsByFile.set(name, bytes.length);
    return file;
  }

  /** Removes a file that could not be begun, so that retries on a failing disk do not pile them up. */
  #discard({ path }: RecordFile): void {
    try {
      this.#files.remove(path);
    } catch {
      // It has no event, and the next opening removes it if it is torn.
    }
  }
}

function plainOrigin(origin: LogOrigin): Omit<Origin, "part" | "cut"> {
  const { account, incarnation, device } = origin;
  const constitution = plainConstitution(origin.constitution);
  const earlier = origin.earlier.map(plainConstitution);
  return { account, incarnation, device, constitution, earlier };
}
