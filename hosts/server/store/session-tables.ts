/** How a server's sessions are stored. Each has a manifest, which every write replaces, and a log, to which a write may add. */

/** The version that listeners get for a session that has been deleted. */
export const DELETED = 0;
export const STAMP_BYTES = 32;

/** Identifies one write by the random nonce in its manifest. Versions cannot, because they repeat if a deleted session's id is used again. */
export function stampOf(head: Uint8Array): Uint8Array {
  return head.slice(0, STAMP_BYTES);
}

/** Times are in seconds. Bytes are opaque: the caller has encrypted them. */
export interface SessionWrite {
  readonly id: string;
  /** 1 creates the session. Any other write takes effect only if the stored version is one less. */
  readonly version: number;
  /** If given, the write takes effect only if the stored manifest has this stamp. */
  readonly replaces?: Uint8Array | undefined;
  /** The protocol's version and the server's key. A process runs only sessions of the kinds that it has. */
  readonly kind: string;
  /** A hash of the room's name. At most one open session of a service has it: creating a second one fails. */
  readonly room: string | undefined;
  /** The id on the ledger, once it is known. */
  readonly session: string | undefined;
  /** An open session is counted and listed. A closed one never opens again. */
  readonly isOpen: boolean;
  /** When some process must look at the session. */
  readonly due: number | undefined;
  /** The `endMark` of the time at which the session ended. */
  readonly expires: number | undefined;
  /** The encrypted manifest, named after its database column. */
  readonly head: Uint8Array;
  /** These two are added to the log, under the write's version. */
  readonly events: Uint8Array | undefined;
  readonly secrets: Uint8Array | undefined;
  /** Removes `secrets` from the earlier entries of the log. */
  readonly erasesSecrets: boolean;
  /** If given, it replaces the session's seats. */
  readonly seats: readonly StoredSeat[] | undefined;
  /** If given, only the seats with these tokens are deleted before `seats` are added. The session must stay open. */
  readonly unseated?: readonly string[] | undefined;
}

export interface StoredSeat {
  /** A hash of the client's resumption token, or an index key after `SessionTables.service`. */
  readonly token: string;
  /** A hash of the user. */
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

/** The index keys between two others. */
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

export interface TablesListener {
  /** Another `SessionTables` of this service, in this process or another, has written this version. */
  readonly onWrite: (id: string, version: number) => void;
  /** Calls of `onWrite` may have been missed. */
  readonly onReconnect: () => void;
  /** The sessions whose writes must not be missed. A shared store polls them, and gives `onWrite` each version that it finds. */
  readonly watched?: () => Iterable<string>;
  /** Called on opening, for each problem that the store works in spite of. */
  readonly onWarning?: (warning: Error) => void;
}

export interface RetentionQueries {
  /** A page of the sessions that an earlier release has ended, each with the time at which that would delete it. */
  readonly undated: () => Promise<readonly (StoredManifest & { readonly expires: number })[]>;
  /** Stores when the sessions of such a page have ended. */
  readonly date: (
    sessions: readonly { readonly id: string; readonly end: number }[],
  ) => Promise<void>;
  readonly announceRetention: (seconds: number, now: number) => Promise<void>;
  /** Each retention that a process has announced, with the time of its last announcement. */
  readonly retentions: () => Promise<readonly { readonly seconds: number; readonly at: number }[]>;
}

/** The sessions of one service. Every call has a deadline, and fails with a `ProtocolError` of the code `Storage`. */
export interface SessionTables extends RetentionQueries {
  /** A hash of the service's name. It begins the stored index keys, so that each service has a range of its own. */
  readonly service: string;
  /** Whether other processes may use the database. */
  readonly isShared: boolean;
  /**
   * The same for all tables that this process has open on a SQLite folder, and different after they have all closed.
   * Since no other process can have the folder open, a lease from another opening is void.
   */
  readonly opening: string;
  /** Atomic, and durable when it resolves. Returns false, having changed nothing, if the version or the room is taken. */
  readonly write: (write: SessionWrite) => Promise<boolean>;
  /** The manifest, and the entries of the versions above `after`, in order and from one snapshot. */
  readonly read: (
    id: string,
    after: number,
  ) => Promise<(StoredManifest & { readonly entries: readonly StoredEntry[] }) | undefined>;
  /** Deletes the entries of the versions below `version`. With a stamp, only if that version's events or the manifest have it. */
  readonly truncate: (id: string, version: number, stamp?: Uint8Array) => Promise<void>;
  /** Deletes a session with its log and seats, as durably as a write. Returns false unless its manifest has this stamp. */
  readonly delete: (id: string, stamp: Uint8Array) => Promise<boolean>;
  /** The id of the session with this seat, of this room's open session, or of the session with this id on the ledger. */
  readonly find: (by: "token" | "room" | "session", value: string) => Promise<string | undefined>;
  /** The sessions of this kind that have a `due`, ordered by it and then by id. */
  readonly due: (
    kind: string,
    after: DueSession | undefined,
    limit: number,
  ) => Promise<readonly DueSession[]>;
  /** The stored bytes of each of a few sessions, with its log. */
  readonly sizes: (ids: readonly string[]) => Promise<ReadonlyMap<string, number>>;
  /** A page of the open sessions, ordered by id. Large manifests end a page before its limit, as `manifest-pages.ts` defines. */
  readonly list: (after: string, limit: number) => Promise<readonly StoredManifest[]>;
  /** The same for those that have ended and still need a process. */
  readonly unsettled: SessionTables["list"];
  /** The same for all sessions. */
  readonly all: SessionTables["list"];
  /** A page of the keys in a range, in order. */
  readonly indexed: (range: KeyRange) => Promise<readonly KeyedManifest[]>;
  /** Adds index keys to the sessions that exist and lack them. */
  readonly addKeys: (
    keys: readonly { readonly id: string; readonly key: string }[],
  ) => Promise<void>;
  /** The number of open sessions, by kind. */
  readonly counts: () => Promise<ReadonlyMap<string, number>>;
  /** The kinds of some of the oldest and the latest ended sessions. No index has those of all. */
  readonly endedKinds: () => Promise<readonly string[]>;
  /** The number of open sessions in which this user has a seat. */
  readonly countOf: (owner: string) => Promise<number>;
  /** Deletes the sessions that had ended by that time and are not due for anything, in batches, and gives much unused space back. */
  readonly expire: (endedBy: number) => Promise<void>;
  /** A value that all services and processes on the database share. With `initial`, it is stored unless there is one. */
  readonly setting: (name: string, initial?: string) => Promise<string | undefined>;
  /** Calls in progress may fail. It can be called again. */
  readonly close: () => Promise<void>;
}
