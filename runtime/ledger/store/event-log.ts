/** The files that new events are appended to, each synchronised before anybody hears of its event. */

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

/** Where a file of events ends and the next begins. */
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
  readonly #written = new Map<string, number>();
  #parts = 0;
  #bytes = 0;
  /** Nothing is known of what a failed write left: nothing follows it, and the next file says so. */
  #current: RecordFile | undefined;
  readonly #failed = new Set<string>();
  #closed = false;

  /** Never appends to files of another incarnation: their ends may be torn. */
  constructor(files: Files, folder: string, origin: LogOrigin, codec: RecordCodec) {
    this.#codec = codec;
    this.#files = files;
    this.#folder = folder;
    this.#origin = plainOrigin(origin);
  }

  /** The files written so far, with their lengths. */
  written(): readonly FileLength[] {
    return [...this.#written].map(([file, bytes]) => ({ file, bytes }));
  }

  /** Those of them whose last write failed: what comes after so many bytes does not count. */
  cut(): readonly FileLength[] {
    return this.written().filter(({ file }) => this.#failed.has(file));
  }

  /** Stores the events; when this returns, they survive a loss of power. Throws where it cannot. */
  append(events: readonly Uint8Array[]): void {
    this.#append(joinBytes(events.map((event) => this.#codec.encode("event", event))));
  }

  /** Stores what is left of sessions whose events were dropped. Throws where it cannot. */
  appendClosed(closed: readonly ClosedSession[]): void {
    if (closed.length === 0) return;
    this.#append(joinBytes(closed.map((each) => this.#codec.encode("closed", encodeClosed(each)))));
  }

  /** Begins a file whose origin has this roster. If that throws, the next write tries again. */
  adopt(roster: AccountRoster): void {
    this.#origin = plainOrigin({ ...this.#origin, ...roster });
    this.rotate();
    this.append([]);
  }

  /** The next write begins a new file. */
  rotate(): void {
    this.#current = undefined;
  }

  /** These files are about to be removed. */
  forget(files: readonly string[]): void {
    for (const file of files) this.#written.delete(file);
  }

  close(): void {
    this.#closed = true;
  }

  #append(bytes: Uint8Array): void {
    if (this.#closed) {
      throw new ProtocolError({
        code: "InvalidState",
        what: "the ledger's folder is closed",
        todo: "open it again",
      });
    }
    if (this.#bytes >= FULL_BYTES) this.rotate();
    const file = this.#current ?? this.#begin();
    this.#current = undefined;
    this.#failed.add(file.name);
    file.append(bytes);
    this.#failed.delete(file.name);
    this.#current = file;
    this.#bytes += bytes.length;
    this.#written.set(file.name, this.#bytes);
  }

  #begin(): RecordFile {
    const name = eventsFile(this.#origin.incarnation, this.#parts);
    const file = new RecordFile(this.#files, this.#folder, name);
    const origin = { ...this.#origin, part: this.#parts, cut: this.cut() };
    const bytes = this.#codec.encode("origin", encodeOrigin(origin));
    this.#parts += 1;
    file.create(bytes);
    this.#bytes = bytes.length;
    this.#written.set(name, bytes.length);
    return file;
  }
}

function plainOrigin(origin: LogOrigin): Omit<Origin, "part" | "cut"> {
  const { account, incarnation, device } = origin;
  const constitution = plainConstitution(origin.constitution);
  const earlier = origin.earlier.map(plainConstitution);
  return { account, incarnation, device, constitution, earlier };
}
