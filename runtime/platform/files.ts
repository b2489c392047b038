/** The few things that a store does with files. Tests put a file system in its place that fails. */
import type { ProtocolError } from "../../dsl/errors/errors.ts";

/**
 * Paths are whole. Everything throws what the platform throws. Nothing is safe from a loss of power
 * before it is synchronised: the bytes of a file by `sync`, its name by `syncFolder`.
 */
export interface Files {
  /** Makes the folder, and those around it, where they are not there; they outlast a loss of power. */
  makeFolder(path: string): void;
  /** Names of the files in a folder. */
  list(folder: string): readonly string[];
  /** Whether `list` has the file, at a cost that does not grow with its folder. */
  has?(path: string): boolean;
  read(path: string): Uint8Array;
  /** As `read(path).subarray(from, to)`, without reading the rest. */
  readRange?(path: string, from: number, to: number): Uint8Array;
  /** Writes a new file. Throws where there is one of this name. */
  create(path: string, bytes: Uint8Array): void;
  append(path: string, bytes: Uint8Array): void;
  sync(path: string): void;
  syncFolder(folder: string): void;
  /** @internal Present where `sync` cannot block, as in a browser. Resolves once the changes so far are durable. */
  readonly written?: () => Promise<void>;
  /** Replaces what is there. */
  rename(from: string, to: string): void;
  /** Gives the file a second name; `false` where there is a file of that name, which stays. */
  link(from: string, to: string): boolean;
  remove(path: string): void;
  /** Keeps other processes out of the folder. Throws where one is in. Returns how to let go. */
  lock(folder: string): () => void;
}

/** For code that never takes a folder's lock. */
export type FileAccess = Omit<Files, "lock">;

/** Where a device keeps what it has. */
export interface Disk {
  readonly files: Files;
  readonly afterWriting: AfterWriting;
  /**
   * Resolves when all that was written is on the disk.
   *
   * @throws ProtocolError `Storage` where it cannot be
   */
  readonly settle: () => Promise<void>;
  /** As `settle`, and lets others in. */
  readonly close: () => Promise<void>;
}

/**
 * Lets something out when all that was written before is on the disk; never, where that fails. Whatever a device tells
 * others goes through this: it may rest on what the device has just written.
 */
export type AfterWriting = (send: () => void) => void;

/** For files that are on the disk when a call returns, as those of Node are. */
export const atOnce: AfterWriting = (send) => send();

/**
 * Writes a file whole or not at all: under another name, synchronised, then renamed.
 *
 * @param writer tells apart those who may write it at once; nobody else does where not given
 */
export function writeWhole(
  files: FileAccess,
  folder: string,
  name: string,
  bytes: Uint8Array,
  writer = "",
): void {
  const temporary = writeAside(files, folder, `${name}${writer}${TEMPORARY}`, bytes);
  files.rename(temporary, `${folder}/${name}`);
  files.syncFolder(folder);
}

/** The same for a file that must be new; `false` where there is one of this name, which stays. */
export function createWhole(
  files: FileAccess,
  folder: string,
  name: string,
  bytes: Uint8Array,
  writer: string,
): boolean {
  const temporary = writeAside(files, folder, `${name}${writer}${TEMPORARY}`, bytes);
  const isNew = files.link(temporary, `${folder}/${name}`);
  files.remove(temporary);
  // The other one may not have come to it: nobody is to rest on a file that can still go.
  files.syncFolder(folder);
  return isNew;
}

function writeAside(files: FileAccess, folder: string, name: string, bytes: Uint8Array): string {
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

/** Ends the names of files that were not finished. */
export const TEMPORARY = ".tmp";

/** How to open a disk that somebody else may have open. */
export interface DiskAccess extends LossListener {
  /** Takes no lock, and stores no change in a browser. */
  readonly isReadOnly?: boolean;
  readonly ifOpen?: "wait" | "take-over" | undefined;
  /** Ends the wait. */
  readonly signal?: AbortSignal | undefined;
  /** Called when another tab asks for the disk. */
  readonly onAsked?: () => void;
}

/** The user of a browser's database, which any tab can delete or upgrade while it is open. */
export interface LossListener {
  /** Called at most once. Nothing can be written afterwards. */
  readonly onLoss?: (error: ProtocolError) => void;
  /** Whether the user is about to close the database. A deletion then waits briefly for its last writes. */
  readonly isClosing?: () => boolean;
}
