/** Node's file operations. */

import { fileError, makeFolders } from "../../../dsl/errors/file-error.ts";
import type { FileAccess } from "../files.ts";
import { OWNER_ONLY, errorCode, fs, requireNodeModule } from "../node-host.ts";

export const nodeFileAccess: FileAccess = Object.freeze({
  makeFolder,
  list: (folder: string) =>
    fs()
      .readdirSync(folder, { withFileTypes: true })
      .filter((entry) => entry.isFile())
      .map(({ name }) => name),
  has: (path: string) => fs().lstatSync(path, { throwIfNoEntry: false })?.isFile() === true,
  read: (path: string) => new Uint8Array(fs().readFileSync(path)),
  readRange,
  create: (path: string, bytes: Uint8Array) =>
    fs().writeFileSync(path, bytes, { flag: "wx", mode: OWNER_ONLY }),
  append: (path: string, bytes: Uint8Array) => fs().writeFileSync(path, bytes, { flag: "a" }),
  sync: (path: string) => openAndSync(path, "r+"),
  syncFolder,
  rename: (from: string, to: string) => fs().renameSync(from, to),
  link,
  remove: (path: string) => fs().unlinkSync(path),
});

function readRange(path: string, from: number, to: number): Uint8Array {
  const file = fs().openSync(path, "r");
  try {
    const bytes = new Uint8Array(to - from);
    return bytes.subarray(0, fs().readSync(file, bytes, 0, bytes.length, from));
  } finally {
    fs().closeSync(file);
  }
}

function link(from: string, to: string): boolean {
  try {
    fs().linkSync(from, to);
    return true;
  } catch (error) {
    if (errorCode(error) === "EEXIST") return false;
    throw error;
  }
}

function openAndSync(path: string, flags: string): void {
  const file = fs().openSync(path, flags);
  try {
    fs().fsyncSync(file);
  } finally {
    fs().closeSync(file);
  }
}

/** Windows and some network file systems cannot sync a directory. A real I/O error has another code. */
const NO_FOLDER_SYNC: ReadonlySet<string> = new Set([
  "EPERM",
  "EACCES",
  "EISDIR",
  "EINVAL",
  "ENOTSUP",
  "ENOSYS",
  "EBADF",
]);

function syncFolder(folder: string): void {
  try {
    openAndSync(folder, "r");
  } catch (error) {
    if (!NO_FOLDER_SYNC.has(errorCode(error))) throw error;
  }
}

/**
 * Creates a folder and its missing parents for the owner only, and syncs the parent of each so that
 * it survives a power cut.
 */
function makeFolder(path: string): void {
  const paths = requireNodeModule("node:path");
  try {
    const firstCreated = makeFolders(fs().mkdirSync, path, 0o700);
    if (firstCreated === undefined) return;
    // On Windows, `firstCreated` can have a namespace prefix.
    const absolute = (name: string): string => paths.toNamespacedPath(paths.resolve(name));
    const { length } = absolute(firstCreated);
    for (let folder = absolute(path); folder.length >= length; folder = paths.dirname(folder)) {
      syncFolder(paths.dirname(folder));
    }
  } catch (cause) {
    throw fileError("Storage", `${path} is not a folder and cannot be created`, cause);
  }
}
