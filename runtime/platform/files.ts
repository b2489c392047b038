/**
 * The file system interface that the stores use, with atomic-write helpers. Node, browsers and
 * fault-injecting tests each implement it.
 */
import type { ProtocolError } from "../../dsl/errors/errors.ts";

/**
 * A minimal synchronous file system. Paths are complete, and the methods throw the platform's
 * errors. A file's bytes survive a power cut only after `sync`, and its name only after
 * `syncFolder`.
 */
export interface Files {
  /** Durably creates a folder and any missing parents. */
  makeFolder(path: string): void;
  /** Names of the files in a folder. */
  list(folder: string): readonly string[];
  /** Whether a file exists, at a cost that does not grow with its folder. */
  has?(path: string): boolean;
  read(path: string): Uint8Array;
  /** Like `read(path).subarray(from, to)`, without reading the rest. */
  readRange?(path: string, from: number, to: number): Uint8Array;
  /** Writes a new file. Throws if the name exists. */
  create(path: string, bytes: Uint8Array): void;
  append(path: string, bytes: Uint8Array): void;
  sync(path: string): void;
  syncFolder(folder: string): void;
  /** @internal Present where `sync` cannot block, as in a browser. Resolves once the changes so far are durable. */
  readonly written?: () => Promise<void>;
  /** @internal Present in a browser. */
  readonly fence?: Fence | undefined;
  /** Renames a file, replacing any file at `to`. */
  rename(from: string, to: string): void;
  /** Creates a hard link. Returns `false`, and changes nothing, if `to` exists. */
  link(from: string, to: string): boolean;
  remove(path: string): void;
  /**
   * Locks the folder against other processes, or throws if it is locked. Returns a function that
   * unlocks it.
   */
  lock(folder: string): () => void;
}

/**
 * Keeps a page from acting on stale state after it is *superseded*: it has lost its lock, and
 * another page has opened the storage. The promises then reject.
 * @internal
 */
export interface Fence {
  /**
   * Returns a promise if the page is or may be superseded, as after a suspension. It resolves if
   * the storage shows that the page is not.
   */
  readonly doubt: () => Promise<void> | undefined;
  /** Asks the storage even without a doubt, as is due before a side effect that follows no write. */
  readonly check: () => Promise<void>;
}

/** The file system without `lock`, for code that never takes a folder's lock. */
export type FileAccess = Omit<Files, "lock">;

/** A device's open storage: its files, and ways to wait until writes are durable. */
export interface Disk {
  readonly files: Files;
  readonly afterWriting: AfterWriting;
  /**
   * Resolves when all writes are durable.
   * @throws ProtocolError `Storage` if a write has failed
   */
  readonly settle: () => Promise<void>;
  /** Waits like `settle`, and then releases the storage for other processes or tabs. */
  readonly close: () => Promise<void>;
}

/**
 * Calls `send` once all earlier writes are durable, and never if one fails. Every outgoing message
 * must pass through it, because it may depend on data that the device has just written.
 */
export type AfterWriting = (send: () => void, content?: MessageContent) => void;

/**
 * A message is `data` by default. `presence` only says that the device is online, so it depends on
 * no event, and is no reason to sync the ledger.
 */
export type MessageContent = "data" | "presence";

/**
 * An `AfterWriting` that sends at once, for file systems whose writes are synchronous, like Node's.
 */
export const atOnce: AfterWriting = (send) => send();

/** Returns the same file system, which calls `prepare` before each change to a file or its name. */
export function beforeEachChange(files: Files, prepare: () => void): Files {
  const prepared =
    <Given extends readonly unknown[], Result>(change: (...given: Given) => Result) =>
    (...given: Given): Result => {
      prepare();
      return change(...given);
    };
  return {
    ...(files.has && { has: files.has.bind(files) }),
    ...(files.readRange && { readRange: files.readRange.bind(files) }),
    ...(files.written && { written: files.written }),
    fence: files.fence,
    makeFolder: (path) => files.makeFolder(path),
    list: (folder) => files.list(folder),
    read: (path) => files.read(path),
    sync: (path) => files.sync(path),
    syncFolder: (folder) => files.syncFolder(folder),
    lock: (folder) => files.lock(folder),
    create: prepared((path, bytes) => files.create(path, bytes)),
    append: prepared((path, bytes) => files.append(path, bytes)),
    rename: prepared((from, to) => files.rename(from, to)),
    link: prepared((from, to) => files.link(from, to)),
    remove: prepared((path) => files.remove(path)),
  };
}

/**
 * Writes a file atomically: to a temporary name, then synced and renamed.
 * @param writer a suffix for the temporary name, needed if several writers may write the file at
 * once
 */
export function writeWhole(
  files: FileAccess,
  folder: string,
  name: string,
  bytes: Uint8Array,
  writer = "",
): void {
  const temporary = writeTemporary(files, folder, `${name}${writer}${TEMPORARY}`, bytes);
  files.rename(temporary, `${folder}/${name}`);
  files.syncFolder(folder);
}

/** Creates a file atomically. Returns `false`, and changes nothing, if the name exists. */
export function createWhole(
  files: FileAccess,
  folder: string,
  name: string,
  bytes: Uint8Array,
  writer: string,
): boolean {
  const temporary = writeTemporary(files, folder, `${name}${writer}${TEMPORARY}`, bytes);
  const isNew = files.link(temporary, `${folder}/${name}`);
  files.remove(temporary);
  // Sync even if another writer created the file: it may not have synced yet, and the caller will
  // rely on the file.
  files.syncFolder(folder);
  return isNew;
}

function writeTemporary(
  files: FileAccess,
  folder: string,
  name: string,
  bytes: Uint8Array,
): string {
  const path = `${folder}/${name}`;
  if (hasFile(files, folder, name)) files.remove(path);
  files.create(path, bytes);
  files.sync(path);
  return path;
}

/** Holds back an operation's result until the changes that it has made are durable. */
export function whenWritten<Result>(
  { written }: FileAccess,
  operation: Promise<Result>,
): Promise<Result> {
  return written === undefined
    ? operation
    : operation.then((result) => written().then(() => result));
}

export function hasFile(files: FileAccess, folder: string, name: string): boolean {
  return files.has?.(`${folder}/${name}`) ?? files.list(folder).includes(name);
}

/** The suffix of temporary files, whose writing has not finished. */
export const TEMPORARY = ".tmp";

/** Options for opening storage that another process or tab may have open. */
export interface DiskAccess extends LossListener {
  /** Opens the storage without its lock. In a browser, no change is stored. */
  readonly isReadOnly?: boolean;
  /**
   * How to proceed if the storage is open elsewhere: wait for it, or ask the other tab to hand it
   * over. By default, opening fails.
   */
  readonly ifOpen?: "wait" | "take-over" | undefined;
  /** Cancels the wait for the storage's lock. */
  readonly signal?: AbortSignal | undefined;
  /**
   * Called in a browser once the lock is held, with a copy of the files in `folder`. If it rejects,
   * the opening fails before it has superseded a page in the back/forward cache.
   */
  readonly precheck?: {
    readonly folder: string;
    readonly run: (files: Files) => Promise<void> | void;
  };
  /** Called at most once, when another tab asks to take over the storage, or has done so. */
  readonly onAsked?: () => void;
}

/**
 * Callbacks for the loss of a browser's database, which any tab can delete, upgrade or take over
 * while it is open.
 */
export interface LossListener {
  /**
   * Called at most once, when the database is deleted or upgraded, or with the reason `TakenOver`
   * when the page is superseded. Nothing can be written afterwards.
   */
  readonly onLoss?: (error: ProtocolError) => void;
  /**
   * Whether the caller is about to close the database. A deletion then waits briefly for its last
   * writes.
   */
  readonly isClosing?: () => boolean;
}
