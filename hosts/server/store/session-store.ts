/**
 * The interface of a service's session store, which is implemented in memory and on SQLite or
 * PostgreSQL tables. A session is stored as a *manifest*, which each write replaces, and a log of
 * events and secrets. A *seat* is a client's place in it, and a *room* is a named session of
 * several clients. A session, and with it its room, is *open* until it ends (`isOpen` in
 * `../state/manifest.ts`). That is unrelated to `SessionStore.open`, which connects to the
 * database.
 */
import type { Manifest } from "../state/manifest.ts";
import type { Refusal } from "../state/refusals.ts";
import type { StoreTraits } from "../state/terms.ts";
import type { ServerKey } from "./server-keys.ts";
import type { ManifestRow, Revision, WriteOptions } from "./session-row.ts";
import type { KeyRange } from "./session-tables.ts";

/** The details of the error for a call on a closed service. */
export const CLOSED = {
  code: "InvalidState",
  reason: "Closed",
  what: "the service is closed",
  todo: "Call serve again",
} as const;

export interface SessionStore {
  /** True if sessions survive the end of the process. */
  readonly isDurable: boolean;
  /**
   * The server's keys, of which the first is used for new sessions. A shared store may have none
   * until `open` has resolved.
   */
  readonly keys: readonly ServerKey[];
  /**
   * The number of sessions that count against `limits.sessions`. Those of other processes are
   * counted every few seconds.
   */
  readonly count: number;
  /** Connects to the database, unless that has been done. */
  open(): Promise<unknown>;
  /** Updates `count`, the number of sessions that count against `limits.sessions`. */
  recount(): Promise<void>;
  /** Returns the number of open sessions in which this user has a seat. */
  countOf(owner: string): Promise<number>;
  /**
   * Returns the record for a new session, unless its id is known to be taken. Nothing is stored
   * until its first write.
   */
  create(id: string): Promise<SessionRecord | undefined>;
  load(id: string): Promise<LoadedSession | undefined>;
  manifest(id: string): Promise<ManifestRow | undefined>;
  /**
   * Finds a session's row id by a client's token, by the name of the room that it still occupies,
   * or by its id on the ledger.
   */
  find(by: "token" | "room" | "session", value: string): Promise<string | undefined>;
  /**
   * Yields the entries of the list index in a range, in order. The range's `limit` is only a hint
   * of how many the caller will take.
   */
  indexed(range: KeyRange): AsyncIterable<IndexEntry>;
  /**
   * Adds the sessions that earlier releases stored to the list index, and resolves when that is
   * done.
   */
  indexEarlier(): Promise<void>;
  /**
   * Yields the sessions that are open, or that have ended but still have work due, such as a failed
   * step to retry. A session that ends meanwhile may appear twice.
   */
  active(): AsyncIterable<ManifestRow>;
  /**
   * Returns the refusal for a client that resumes with this token, if the store has dropped the
   * session and kept only why it ended.
   */
  refusalFor(token: string): Refusal | undefined;
  /**
   * Deletes the sessions that were encrypted under this server key, which is not among `keys`.
   * Returns their number.
   */
  deleteUnreadable(publicKey: string): Promise<number>;
  /** Stops waking sessions, for a shutdown. */
  stop(): void;
  close(): Promise<void>;
}

/** A read-only snapshot of a session at one version. */
export interface StoredSession extends Pick<Revision, "manifest" | "events"> {
  readonly record: SessionRecord;
  /** The secret key for messages sealed to the server. It is erased when the session ends. */
  readonly sealingSecret: Uint8Array | undefined;
}

export interface LoadedSession {
  readonly record: SessionRecord;
  readonly revision: Revision;
}

/**
 * An entry of the index by which sessions are listed: a sort key and its session. `row` is absent
 * if this process cannot read the session.
 */
export interface IndexEntry {
  readonly key: string;
  readonly row: ManifestRow | undefined;
}

/** A handle for reading and writing one session in its store. */
export interface SessionRecord {
  readonly id: string;
  /** The server key under which the session is encrypted. */
  readonly key: ServerKey;
  /** The properties of the store that holds the session, such as its durability. */
  readonly traits: StoreTraits;
  /**
   * The values that `authenticate` returned, by the client's id. A durable store keeps serialized
   * copies in the manifest instead.
   */
  readonly users: Map<string, unknown>;
  /**
   * Reads the writes after this version. Returns `current` if there are none, and `lost` if the
   * session was deleted or rolled back.
   */
  read(after: number): Promise<Revision | "current" | "lost">;
  /** Returns true if the store still has the version that this record last read or wrote. */
  isCurrent(): Promise<boolean>;
  /**
   * Writes a revision atomically. Returns false, having changed nothing, if another write has taken
   * its version or another session its room.
   */
  write(revision: Revision, options: RecordWriteOptions): Promise<boolean>;
  /** Deletes the log's entries below this version, which this record has just written. */
  truncate(version: number): Promise<void>;
  /** Deletes an ended session. Returns false if it was written after this record last read or wrote it. */
  delete(): Promise<boolean>;
  /** Tells the store that the session has left memory, and must be woken at `due`. */
  unload(due: number): void;
}

export interface RecordWriteOptions extends WriteOptions {
  /**
   * Returns the refusal for a client that reconnects after the session's manifest has recorded an
   * `ending`.
   */
  readonly refusal: (manifest: Manifest) => Refusal | undefined;
}
