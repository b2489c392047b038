/**
 * The file system of a browser tab. All files are in memory, and each change is written to
 * IndexedDB asynchronously; see `WriteBehind`.
 */
import { concatBytes } from "@noble/hashes/utils.js";
import { ProtocolError } from "../../dsl/errors/errors.ts";
import { fileError } from "../../dsl/errors/file-error.ts";
import { TEMPORARY, atOnce } from "./files.ts";
import type { Disk, DiskAccess, Fence, Files } from "./files.ts";
import { TabClaim } from "./tab-claim.ts";
import { afterDelay } from "./tab-connection.ts";
import { TabDatabase, isSuperseded, removal } from "./tab-database.ts";
import type { FileChange, FilePart } from "./tab-database.ts";
import { TabLock } from "./tab-lock.ts";
import { WriteBehind } from "./write-behind.ts";

/** How long to wait for another tab to release the lock of a database that has been deleted. */
const RELEASE_MS = 2000;
/** How long to wait for Chromium to evict a cached page, which it does when that page's lock is requested. */
const EVICTION_MS = 500;

/**
 * Opens the browser storage with this name, exclusively for this tab.
 * @param onError called when writing to the browser's storage fails
 * @throws ProtocolError `Storage` if another tab has it open, or the browser offers this page no
 * storage
 */
export async function openTab(
  name: string,
  onError: (error: unknown) => void,
  access: DiskAccess = {},
): Promise<Disk> {
  try {
    return await (access.isReadOnly === true ? readTab(name) : claimTab(name, onError, access));
  } catch (error) {
    throw fileError("Storage", "this tab cannot store a device", error);
  }
}

/** Takes no lock and no generation, and keeps its changes in memory. */
async function readTab(name: string, folder?: string): Promise<Disk> {
  const settle = (): Promise<void> => Promise.resolve();
  const files = new TabFiles(await readFiles(name, folder), () => undefined, settle);
  return { files, afterWriting: atOnce, settle, close: settle };
}

async function claimTab(
  name: string,
  onError: (error: unknown) => void,
  access: DiskAccess,
): Promise<Disk> {
  const onLoss = (error: ProtocolError): void => {
    void claim.release();
    try {
      writing.fail(error);
      if (isSuperseded(error)) claim.ask();
    } finally {
      access.onLoss?.(error);
    }
  };
  const lock = await lockDevice(name, access);
  const database = new TabDatabase(databaseName(name), { ...access, onLoss });
  const claim = new TabClaim(database, lock, access.onAsked);
  const writing = new WriteBehind<FileChange>((changes) => database.write(changes), onError, claim);
  try {
    const { precheck } = access;
    await precheck?.run((await readTab(name, precheck.folder)).files);
    const files = new TabFiles(
      withoutGeneration(name, await claim.take(generationPath(name))),
      (change) => writing.add(change),
      () => writing.written(),
      writing.fence,
    );
    const settle = (): Promise<void> => writing.settle();
    const close = async (): Promise<void> => {
      try {
        await settle();
      } finally {
        await claim.release();
      }
    };
    return { files, afterWriting: (send) => writing.after(send), settle, close };
  } catch (error) {
    await claim.release();
    throw error;
  }
}

/**
 * Takes the database's lock. If it is held, waits briefly before failing, since the holder may be a
 * cached page. It waits longer if the database is empty: it may just have been deleted, and the
 * holder is then about to release the lock.
 */
async function lockDevice(name: string, access: DiskAccess): Promise<TabLock> {
  try {
    return await TabLock.take(databaseName(name), access);
  } catch (error) {
    if (!(error instanceof ProtocolError) || error.reason !== "AlreadyOpen") throw error;
    const ms = (await readFiles(name)).length > 0 ? EVICTION_MS : RELEASE_MS;
    const late = new AbortController();
    const cancel = afterDelay(ms, () => late.abort(error));
    return TabLock.take(databaseName(name), { ifOpen: "wait", signal: late.signal }).finally(
      cancel,
    );
  }
}

async function readFiles(name: string, folder?: string): Promise<readonly FilePart[]> {
  const database = new TabDatabase(databaseName(name));
  return withoutGeneration(name, await database.read(folder).finally(() => database.close()));
}

function databaseName(name: string): string {
  return `aura/${name}`;
}

/**
 * The file in which a device's generation is stored. Version 0.5 uses the same path.
 */
function generationPath(name: string): string {
  return `${name}/ledger/generation${TEMPORARY}`;
}

function withoutGeneration(name: string, parts: readonly FilePart[]): readonly FilePart[] {
  return parts.filter(({ path }) => path !== generationPath(name));
}

/**
 * Files in memory. Each is a list of parts, one for its creation and one for each append, so that
 * an append stores only the new bytes.
 */
class TabFiles implements Files {
  readonly written: () => Promise<void>;
  readonly fence: Fence | undefined;
  readonly #files = new Map<string, Uint8Array[]>();
  readonly #persist: (change: FileChange) => void;

  constructor(
    parts: readonly FilePart[],
    change: (change: FileChange) => void,
    written: () => Promise<void>,
    fence?: Fence,
  ) {
    this.#persist = change;
    this.written = written;
    this.fence = fence;
    for (const { path, bytes } of parts) {
      const file = this.#files.get(path);
      if (file === undefined) this.#files.set(path, [bytes]);
      else file.push(bytes);
    }
  }

  makeFolder(): void {
    // There are no real folders: a path is only a key.
  }

  list(folder: string): readonly string[] {
    return [...this.#files.keys()]
      .filter((path) => path.startsWith(`${folder}/`))
      .map((path) => path.slice(folder.length + 1))
      .filter((name) => !name.includes("/"));
  }

  has(path: string): boolean {
    return this.#files.has(path);
  }

  read(path: string): Uint8Array {
    return concatBytes(...this.#parts(path));
  }

  readRange(path: string, from: number, to: number): Uint8Array {
    const [first] = this.#parts(path);
    return (first !== undefined && to <= first.length ? first : this.read(path)).slice(from, to);
  }

  create(path: string, bytes: Uint8Array): void {
    if (this.#files.has(path)) throw new Error(`there is a file ${path}`);
    this.#put(path, [bytes.slice()]);
  }

  append(path: string, bytes: Uint8Array): void {
    const file = this.#parts(path);
    const part = { path, number: file.length, bytes: bytes.slice() };
    this.#persist((parts) => parts.put(part));
    file.push(part.bytes);
  }

  sync(): void {
    // Nothing to do: `afterWriting` holds back outgoing messages until the changes are durable.
  }

  syncFolder(): void {
    // Nothing to do: `afterWriting` holds back outgoing messages until changes are durable.
  }

  rename(from: string, to: string): void {
    const file = this.#parts(from);
    if (this.#files.has(to)) this.remove(to);
    this.#put(to, file);
    this.remove(from);
  }

  link(from: string, to: string): boolean {
    const file = this.#parts(from);
    if (this.#files.has(to)) return false;
    this.#put(to, [...file]);
    return true;
  }

  remove(path: string): void {
    this.#parts(path);
    this.#persist(removal(path));
    this.#files.delete(path);
  }

  lock(): () => void {
    // The tab already holds a lock on the whole database.
    return () => undefined;
  }

  #put(path: string, file: Uint8Array[]): void {
    const all = file.map((bytes, number) => ({ path, number, bytes }));
    this.#persist((parts) => all.forEach((part) => parts.put(part)));
    this.#files.set(path, file);
  }

  /** Returns a file's parts. Throws if the file does not exist. */
  #parts(path: string): Uint8Array[] {
    const file = this.#files.get(path);
    if (file === undefined) throw new Error(`there is no file ${path}`);
    return file;
  }
}
