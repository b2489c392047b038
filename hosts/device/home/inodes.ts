/** Tells a folder whose change time has moved, after `chown` for example, from a copy: it still has the same inodes. */
import { utf8ToBytes } from "../../../runtime/crypto/hash.ts";
import { nodeModule } from "../../../runtime/platform/node-module.ts";
import { writeWhole } from "../../../runtime/platform/files.ts";
import type { Files } from "../../../runtime/platform/files.ts";
import type { HomeFolder } from "./folder.ts";
import { PLATFORM } from "./platform.ts";
import type { Inode } from "./platform.ts";

/** A separate file, because earlier releases compare the whole stamp. */
const INODES = "instance.inodes";
/** The most nanoseconds between the creation of the marker and its last change in `stampFolder`. */
const STAMPING_NS = 10_000_000_000n;

interface Stamped {
  readonly home: HomeFolder;
  readonly files: Files;
  /** The name of the marker file. */
  readonly marker: string;
}

export function recordInodes(target: Stamped, stamp: string): void {
  const inodes = inodesOf(target);
  if (inodes !== undefined)
    writeWhole(target.files, target.home.folder, INODES, utf8ToBytes(inodeRecord(stamp, inodes)));
}

/** Whether the folder is the one that got this stamp, and was not restored since. */
export function isOriginal(target: Stamped, stamp: string): boolean {
  return hasStampedInodes(target, stamp) && !wasOverwritten(target);
}

/** Without `statx`, Node reports the change time as the birth time. A file then looks new after each change, which is safe. */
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

function inodesOf({ home, marker: name }: Stamped): Inodes | undefined {
  const { inode } = home[PLATFORM] ?? { inode: nodeInode };
  const folder = inode?.(home.folder);
  const marker = inode?.(`${home.folder}/${name}`);
  if (folder === undefined || marker === undefined || marker.born === 0n) return undefined;
  return { folder, marker };
}

/** Linux reuses inode numbers, and tools on macOS and Windows preserve birth times, so both are needed. */
function inodeRecord(stamp: string, { folder, marker }: Inodes): string {
  return `${stamp}\nfolder ${folder.number} ${folder.born}\nmarker ${marker.number} ${marker.born}`;
}

/** Whether the folder and its marker are the very ones that were stamped. */
function hasStampedInodes(target: Stamped, stamp: string): boolean {
  const { home, files } = target;
  const inodes = inodesOf(target);
  // A marker with a second name may have been restored from a backup of hard links.
  if (inodes === undefined || inodes.marker.links > 1n) return false;
  const record = files.list(home.folder).includes(INODES)
    ? new TextDecoder().decode(files.read(`${home.folder}/${INODES}`))
    : "";
  if (record.startsWith(`${stamp}\n`)) return record === inodeRecord(stamp, inodes);
  // An earlier release recorded only the change time. A copy is born after it, unless birth times can be set.
  const changed = /^changed (\d+)$/.exec(stamp)?.[1];
  const { folder, marker } = inodes;
  if (changed === undefined || marker.canSetBirth) return false;
  const age = BigInt(changed) - marker.born;
  return age >= 0n && age <= STAMPING_NS && folder.born <= marker.born;
}

/**
 * Restoring over the folder, as `cp -a` does, can keep its inodes, and the marker too if the device has not restarted
 * since the backup. Files that were created since the marker then have contents that are older than the files are.
 */
function wasOverwritten(target: Stamped): boolean {
  const { home, files } = target;
  const { inode } = home[PLATFORM] ?? { inode: nodeInode };
  const stamped = inodesOf(target)?.marker.born ?? 0n;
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
