/** Where a service keeps its sessions: in memory, or in the tables of SQLite or PostgreSQL. */
import type { Manifest } from "../state/manifest.ts";
import type { Refusal } from "../state/refusals.ts";
import type { StoreTraits } from "../state/terms.ts";
import type { ServerKey } from "./server-keys.ts";
import type { ManifestRow, Revision, WriteOptions } from "./session-row.ts";
import type { KeyRange } from "./session-tables.ts";

export const CLOSED = {
  code: "InvalidState",
  reason: "Closed",
  what: "the service is closed",
  todo: "Call serve again",
} as const;

export interface SessionStore {
  readonly isDurable: boolean;
  /** The first signs new sessions. A shared store may have none until it is open. */
  readonly keys: readonly ServerKey[];
  /** The sessions that count against `limits.sessions`. Those of other processes are counted every few seconds. */
  readonly count: number;
  open(): Promise<unknown>;
  /** Brings `count` up to date. */
  recount(): Promise<void>;
  /** The number of open sessions in which this user has a seat. */
  countOf(owner: string): Promise<number>;
  /** The record of a new session, unless the id is known to be taken. Nothing is stored until its first write. */
  create(id: string): Promise<SessionRecord | undefined>;
  load(id: string): Promise<LoadedSession | undefined>;
  manifest(id: string): Promise<ManifestRow | undefined>;
  /** The id of the session with this seat, of this room's open session, or of this session on the ledger. */
  find(by: "token" | "room" | "session", value: string): Promise<string | undefined>;
  /**
   * All index keys in a range, in order. A session that this process cannot read has no row. The range's `limit` is how
   * many the caller expects to take.
   */
  indexed(range: KeyRange): AsyncIterable<IndexEntry>;
  /** Resolves once the index has the sessions of earlier releases too. */
  indexEarlier(): Promise<void>;
  /** The open and the stalled sessions. One that ends meanwhile may come twice. */
  active(): AsyncIterable<ManifestRow>;
  /** Why the session of this token has ended, if the store has kept only that. */
  endingOf(token: string): Refusal | undefined;
  /** Deletes the sessions of a key that is not among `keys`, and returns their number. */
  deleteUnreadable(publicKey: string): Promise<number>;
  /** For a shutdown: no further session is woken. */
  stop(): void;
  close(): Promise<void>;
}

/** A session's content at one version, for reading. */
export interface StoredSession extends Pick<Revision, "manifest" | "events"> {
  readonly record: SessionRecord;
  /** Until the session's end erases it. */
  readonly sealingSecret: Uint8Array | undefined;
}

export interface LoadedSession {
  readonly record: SessionRecord;
  readonly revision: Revision;
}

export interface IndexEntry {
  readonly key: string;
  readonly row: ManifestRow | undefined;
}

/** One session in its store. */
export interface SessionRecord {
  readonly id: string;
  readonly key: ServerKey;
  readonly store: StoreTraits;
  /** The values that `authenticate` returned, by the client's id. A durable store has snapshots in the manifest instead. */
  readonly users: Map<string, unknown>;
  /** The writes after this version. `lost` if the session was deleted or set back. */
  read(after: number): Promise<Revision | "current" | "lost">;
  /** Whether the store still has what this record last read or wrote. */
  isCurrent(): Promise<boolean>;
  /** Returns false, having changed nothing, if another write has taken the version, or another session the room. */
  write(revision: Revision, options: RecordWriteOptions): Promise<boolean>;
  /** Deletes the log's entries below this version, which this record has just written. */
  truncate(version: number): Promise<void>;
  /** Deletes an ended session. Returns false if it was written after this record last read or wrote it. */
  delete(): Promise<boolean>;
  /** The session has left memory, and needs a process again at `due`. */
  unload(due: number): void;
}

export interface RecordWriteOptions extends WriteOptions {
  /** What a client that returns after the manifest's ending is told. */
  readonly refusal: (manifest: Manifest) => Refusal | undefined;
}
