/**
 * The low-level interface to a server's session tables. Each session has a *manifest* (its state),
 * which every write replaces, and a log, to which a write may append. Its *seat* rows index it by
 * its clients' tokens and by *index keys*, which sort it in lists. Its *kind* is its protocol
 * version and server key. A *room* is a named session of several clients.
 */
import { sha256Hex, utf8ToBytes } from "../../../runtime/crypto/hash.ts";

/** The version that listeners get for a session that has been deleted. */
export const DELETED = 0;
export const STAMP_BYTES = 32;

/**
 * Returns the stamp of an encrypted manifest: its random nonce, which identifies one write.
 * Versions cannot do that, because they repeat if a deleted session's id is reused.
 */
export function stampOf(head: Uint8Array): Uint8Array {
  return head.slice(0, STAMP_BYTES);
}

/** Hashes a service's name, because an index cannot take long text or every character. */
export function serviceHash(name: string): string {
  return sha256Hex(utf8ToBytes(name)).slice(0, 16);
}

/**
 * One atomic write of a session. Times are in seconds. The caller has already encrypted all bytes.
 */
export interface SessionWrite {
  readonly id: string;
  /**
   * The new version. Version 1 creates the session, and any other takes effect only if the stored
   * version is one less.
   */
  readonly version: number;
  /** If given, the write takes effect only if the stored manifest has this stamp. */
  readonly replaces?: Uint8Array | undefined;
  /**
   * The protocol's digest and the server's public key. A process runs only sessions whose version
   * and key it has.
   */
  readonly kind: string;
  /** A hash of the room's name. At most one open session of a service has it: creating a second one fails. */
  readonly room: string | undefined;
  /** The session's id on the ledger, once it is known. */
  readonly session: string | undefined;
  /** True while the session is counted and listed as open. A closed session never opens again. */
  readonly isOpen: boolean;
  /** The time at which some process must next look at the session. */
  readonly due: number | undefined;
  /**
   * The time at which the session ended, encoded by `endMark`. Despite the column's name, it is not
   * the time of deletion.
   */
  readonly expires: number | undefined;
  /** The encrypted manifest, named after its database column. */
  readonly head: Uint8Array;
  /** The encrypted events to append to the log under this version. */
  readonly events: Uint8Array | undefined;
  /** The encrypted edits of secrets to append to the log under this version. */
  readonly secrets: Uint8Array | undefined;
  /** True to remove `secrets` from the log's earlier entries. */
  readonly erasesSecrets: boolean;
  /**
   * The session's new seat (index) rows, or `undefined` if they are unchanged. They replace all
   * stored ones, unless `unseated` is given.
   */
  readonly seats: readonly StoredSeat[] | undefined;
  /**
   * The tokens of the seat rows to delete. If given, the other stored rows stay, and `seats` are
   * added to them. Only for a write that leaves the session open.
   */
  readonly unseated?: readonly string[] | undefined;
}

export interface StoredSeat {
  /**
   * The key by which this row indexes a session: a hash of a client's resumption token, or else a
   * key for listing sessions, prefixed with `SessionTables.service`.
   */
  readonly token: string;
  /** A hash of the user's id. */
  readonly owner: string | undefined;
}

export interface StoredManifest {
  readonly id: string;
  readonly version: number;
  readonly kind: string;
  /** The encrypted manifest, named after its database column. */
  readonly head: Uint8Array;
}

interface StoredEntry {
  readonly version: number;
  readonly events: Uint8Array | undefined;
  readonly secrets: Uint8Array | undefined;
}

/** A range of index keys, exclusive at both ends. */
export interface KeyRange {
  readonly above: string;
  readonly below: string;
  readonly isReversed: boolean;
  readonly limit: number;
}

/** An index key, with its session unless that was deleted without its keys. */
export interface KeyedManifest {
  readonly key: string;
  readonly row: StoredManifest | undefined;
}

export interface DueSession {
  readonly id: string;
  readonly due: number;
}

/** Another service's open sessions of one kind. */
export interface OtherSessions {
  readonly service: string;
  readonly kind: string;
  /** The time at which the first of them is due, or `Infinity`. */
  readonly due: number;
}

export interface TablesListener {
  /**
   * Called when another `SessionTables` of this service, in any process, has written this version.
   */
  readonly onWrite: (id: string, version: number) => void;
  /** Called after a reconnection, when calls of `onWrite` may have been missed. */
  readonly onReconnect: () => void;
  /**
   * Lists the sessions whose writes must not be missed. A shared store polls them, and calls
   * `onWrite` with each version that it finds.
   */
  readonly watched?: () => Iterable<string>;
  /** Called on opening, for each non-fatal problem with the store. */
  readonly onWarning?: (warning: Error) => void;
}

/** Queries for the retention period, for which ended sessions are kept before they are deleted. */
export interface RetentionQueries {
  /**
   * Returns a page of sessions that an earlier release ended, each with the time at which that
   * release would delete it.
   */
  readonly withoutEndTime: () => Promise<
    readonly (StoredManifest & { readonly expires: number })[]
  >;
  /**
   * Stores the end times of sessions that an earlier release ended without one, for a page from
   * `withoutEndTime`.
   */
  readonly storeEndTimes: (
    sessions: readonly { readonly id: string; readonly end: number }[],
  ) => Promise<void>;
  /** Checks whether any session has a stored end time. */
  readonly hasEnded: () => Promise<boolean>;
  /**
   * Records this process's retention period, so that other processes on the database can see it.
   */
  readonly announceRetention: (seconds: number, now: number) => Promise<void>;
  /**
   * Returns each retention period that a process has announced, with the time of its last
   * announcement.
   */
  readonly retentions: () => Promise<readonly { readonly seconds: number; readonly at: number }[]>;
}

/**
 * The stored sessions of one service. Every call has a deadline, and fails with a `ProtocolError`
 * of the code `Storage`.
 */
export interface SessionTables extends RetentionQueries {
  /**
   * A hash of the service's name. It prefixes the stored index keys, so that each service has its
   * own range.
   */
  readonly service: string;
  /** True if other processes may use the database. */
  readonly isShared: boolean;
  /**
   * A random id that is new each time that the store is opened. A SQLite folder has one process at
   * a time, so there a session's lease with another id was left by a process that has gone, and is
   * void.
   */
  readonly opening: string;
  /**
   * Writes a session atomically and durably. Returns false, having changed nothing, if the version
   * or the room is taken.
   */
  readonly write: (write: SessionWrite) => Promise<boolean>;
  /**
   * Reads the manifest and the log entries above version `after`, in order and from one snapshot.
   */
  readonly read: (
    id: string,
    after: number,
  ) => Promise<(StoredManifest & { readonly entries: readonly StoredEntry[] }) | undefined>;
  /**
   * Deletes the log entries below `version`. If `stamp` is given, does nothing unless the stored
   * manifest or that version's events begin with it, which shows that the caller's write is still
   * stored.
   */
  readonly truncate: (id: string, version: number, stamp?: Uint8Array) => Promise<void>;
  /** Deletes a session with its log and seats, as durably as a write. Returns false unless its manifest has this stamp. */
  readonly delete: (id: string, stamp: Uint8Array) => Promise<boolean>;
  /**
   * Finds a session's row id by a seat's token, by the hash of its open room, or by its id on the
   * ledger.
   */
  readonly find: (by: "token" | "room" | "session", value: string) => Promise<string | undefined>;
  /**
   * Returns a page of the sessions of this kind that have a `due` time, ordered by that time and
   * then by id.
   */
  readonly due: (
    kind: string,
    after: DueSession | undefined,
    limit: number,
  ) => Promise<readonly DueSession[]>;
  /** Returns the stored size of each given session in bytes, including its log. */
  readonly sizes: (ids: readonly string[]) => Promise<ReadonlyMap<string, number>>;
  /**
   * Returns a page of the open sessions, ordered by id. Large manifests can end a page before its
   * limit (see `manifest-pages.ts`).
   */
  readonly list: (after: string, limit: number) => Promise<readonly StoredManifest[]>;
  /** Like `list`, for the sessions that have ended but still have work due. */
  readonly unsettled: SessionTables["list"];
  /** Returns a page of all sessions, open or ended, in the manner of `list`. */
  readonly all: SessionTables["list"];
  /** Returns a page of the index keys in a range, in order. */
  readonly indexed: (range: KeyRange) => Promise<readonly KeyedManifest[]>;
  /** Adds index keys to the sessions that exist and lack them. */
  readonly addKeys: (
    keys: readonly { readonly id: string; readonly key: string }[],
  ) => Promise<void>;
  /** Returns the number of open sessions of each kind. */
  readonly counts: () => Promise<ReadonlyMap<string, number>>;
  /**
   * Returns the kinds of a sample of ended sessions, the oldest and the newest. No index covers the
   * kinds of all of them.
   */
  readonly endedKinds: () => Promise<readonly string[]>;
  /** Checks whether the service with this hash has any session, open or ended. */
  readonly hasSessions: (service: string) => Promise<boolean>;
  readonly ofOtherServices: () => Promise<readonly OtherSessions[]>;
  /** Returns the number of open sessions in which this user has a seat. */
  readonly countOf: (owner: string) => Promise<number>;
  /**
   * Deletes in batches the sessions that ended by this time and have no work due, and then reclaims
   * unused space.
   */
  readonly expire: (endedBy: number) => Promise<void>;
  /**
   * Reads a setting that all services and processes on the database share. If it is missing,
   * `initial` is stored first.
   */
  readonly setting: (name: string, initial?: string) => Promise<string | undefined>;
  /** Closes the tables. Calls in progress may fail. It is idempotent. */
  readonly close: () => Promise<void>;
}
