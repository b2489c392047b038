/**
 * Distinguishes a device's original folder from a restored copy by its inodes. The first test for a
 * copy is the *stamp*, the recorded change time of a marker file (see `stamp.ts`). This is the
 * second test, for when that time has moved for a harmless reason such as `chown`.
 */
import { utf8ToBytes } from "../../../runtime/crypto/hash.ts";
import { nodeModule } from "../../../runtime/platform/node-module.ts";
import { writeWhole } from "../../../runtime/platform/files.ts";
import type { Files } from "../../../runtime/platform/files.ts";
import type { HomeFolder } from "./folder.ts";
import { PLATFORM } from "./platform.ts";
import type { Inode } from "./platform.ts";

/**
 * The file that records the inodes. It is separate from the stamp, because version 0.5 compares the
 * whole stamp.
 */
const INODES = "instance.inodes";
/**
 * The longest time, in nanoseconds, between the creation of the marker file and its last change in
 * `stampFolder`.
 */
const STAMPING_NS = 10_000_000_000n;

interface StampedFolder {
  readonly home: HomeFolder;
  readonly files: Files;
  /** The name of the marker file, whose change time reveals a restored copy of the folder. */
  readonly marker: string;
}

/**
 * Saves the inodes of the folder and its marker file together with the stamp. Does nothing if the
 * platform reports none.
 */
export function recordInodes(target: StampedFolder, stamp: string): void {
  const inodes = readInodes(target);
  if (inodes !== undefined)
    writeWhole(target.files, target.home.folder, INODES, utf8ToBytes(inodeRecord(stamp, inodes)));
}

/**
 * Returns true if this is the very folder that got the stamp, and no backup has been restored over
 * it since.
 */
export function isOriginal(target: StampedFolder, stamp: string): boolean {
  return hasStampedInodes(target, stamp) && !wasOverwritten(target);
}

/**
 * Reads a file's inode data in Node. Without `statx`, Node reports the change time as the birth
 * time. A changed folder then looks like a copy, which is the safe error.
 */
export function nodeInode(path: string): Inode | undefined {
  const stats = nodeModule("node:fs")?.statSync(path, { bigint: true, throwIfNoEntry: false });
  if (stats === undefined) return undefined;
  return {
    number: stats.ino,
    links: stats.nlink,
    born: stats.birthtimeNs,
    modified: stats.mtimeNs,
    canSetBirth: nodeModule("node:os")?.platform() !== "linux",
  };
}

interface Inodes {
  readonly folder: Inode;
  readonly marker: Inode;
}

function readInodes({ home, marker: name }: StampedFolder): Inodes | undefined {
  const { inode } = home[PLATFORM] ?? { inode: nodeInode };
  const folder = inode?.(home.folder);
  const marker = inode?.(`${home.folder}/${name}`);
  if (folder === undefined || marker === undefined || marker.born === 0n) return undefined;
  return { folder, marker };
}

/**
 * Formats the inode numbers and birth times. Both are needed: Linux reuses inode numbers, and tools
 * on macOS and Windows preserve birth times.
 */
function inodeRecord(stamp: string, { folder, marker }: Inodes): string {
  return `${stamp}\nfolder ${folder.number} ${folder.born}\nmarker ${marker.number} ${marker.born}`;
}

/**
 * Returns true if the folder and its marker file have the same inodes as when they were stamped.
 */
function hasStampedInodes(target: StampedFolder, stamp: string): boolean {
  const { home, files } = target;
  const inodes = readInodes(target);
  // A marker with more than one hard link may have been restored from a hard-link backup.
  if (inodes === undefined || inodes.marker.links > 1n) return false;
  const record = files.list(home.folder).includes(INODES)
    ? new TextDecoder().decode(files.read(`${home.folder}/${INODES}`))
    : "";
  if (record.startsWith(`${stamp}\n`)) return record === inodeRecord(stamp, inodes);
  // Earlier releases recorded no inodes, only the change time. A copy's birth time is later than
  // that, unless the platform lets tools set birth times.
  const changed = /^changed (\d+)$/.exec(stamp)?.[1];
  const { folder, marker } = inodes;
  if (changed === undefined || marker.canSetBirth) return false;
  const age = BigInt(changed) - marker.born;
  return age >= 0n && age <= STAMPING_NS && folder.born <= marker.born;
}

/**
 * Detects a backup restored over the folder, as by `cp -a`, which can keep the inodes of the folder
 * and the marker. Files created since the marker then have a modification time before their birth
 * time.
 */
function wasOverwritten(target: StampedFolder): boolean {
  const { home, files } = target;
  const { inode } = home[PLATFORM] ?? { inode: nodeInode };
  const stamped = readInodes(target)?.marker.born ?? 0n;
  return ["keys", "ledger"]
    .map((name) => `${home.folder}/${name}`)
    .flatMap((folder) =>
      inode?.(folder) === undefined
        ? []
        : [folder, ...files.list(folder).map((name) => `${folder}/${name}`)],
    )
    .flatMap((path) => inode?.(path) ?? [])
    .some(({ born, modified }) => born >= stamped && modified < born);
}
