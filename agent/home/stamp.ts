/**
 * Detects a folder that was copied or restored. The stamp records the change time of a marker file, which no copying tool
 * can preserve. `chown`, `chmod` and `touch` alter that time too, so a folder that still has the same inodes is also
 * current. A false alarm makes the device catch up before it writes, and abandon its open sessions with contacts.
 */
import { utf8ToBytes } from "../../runtime/crypto/hash.ts";
import { writeWhole } from "../../runtime/store/files.ts";
import type { Files } from "../../runtime/store/files.ts";
import { stored } from "../disk/storage.ts";
import type { HomeFolder } from "./folder.ts";
import { platformOf } from "./platform.ts";
import type { Inode } from "./platform.ts";

const MARKER = "instance";
const STAMP = "instance.stamp";
/** A separate file, because earlier releases compare the whole stamp. */
const INODES = "instance.inodes";
/** The most nanoseconds between the creation of the marker and its last change in `stampFolder`. */
const STAMPING_NS = 10_000_000_000n;

export function isCopy(home: HomeFolder, files: Files): boolean {
  return stored(`${home.folder} cannot be read`, () => {
    const names = files.list(home.folder);
    if (!names.includes(STAMP)) return false;
    if (!names.includes(MARKER)) return true;
    const stamp = readText(home, files, STAMP);
    if (stamp === stampOf(home)) return false;
    return !hasStampedInodes(home, files, stamp) || wasOverwritten(home, files);
  });
}

/** Declares the folder current. The marker changes each time, so that tools like rsync restore it too. */
export function stampFolder(home: HomeFolder, files: Files): void {
  const { folder } = home;
  stored(`${folder} cannot be written to`, () => {
    if (files.list(folder).includes(STAMP)) {
      files.remove(`${folder}/${STAMP}`);
      files.syncFolder(folder);
    }
    writeWhole(files, folder, MARKER, platformOf(home).random(16));
    const stamp = stampOf(home);
    const inodes = inodesOf(home);
    if (inodes !== undefined)
      writeWhole(files, folder, INODES, utf8ToBytes(inodeRecord(stamp, inodes)));
    writeWhole(files, folder, STAMP, utf8ToBytes(stamp));
  });
}

/** Makes the folder count as a copy until it is stamped again. */
export function voidStamp({ folder }: HomeFolder, files: Files): void {
  stored(`${folder} cannot be written to`, () =>
    writeWhole(files, folder, STAMP, utf8ToBytes("restored")),
  );
}

function stampOf(home: HomeFolder): string {
  return `changed ${platformOf(home).changeTime(`${home.folder}/${MARKER}`)}`;
}

interface Inodes {
  readonly folder: Inode;
  readonly marker: Inode;
}

function inodesOf(home: HomeFolder): Inodes | undefined {
  const { inode } = platformOf(home);
  const [folder, marker] = [inode?.(home.folder), inode?.(`${home.folder}/${MARKER}`)];
  if (folder === undefined || marker === undefined || marker.born === 0n) return undefined;
  return { folder, marker };
}

/** Linux reuses inode numbers, and tools on macOS and Windows preserve birth times, so both are needed. */
function inodeRecord(stamp: string, { folder, marker }: Inodes): string {
  return `${stamp}\nfolder ${folder.number} ${folder.born}\nmarker ${marker.number} ${marker.born}`;
}

/** Whether the folder and its marker are the very ones that were stamped. */
function hasStampedInodes(home: HomeFolder, files: Files, stamp: string): boolean {
  const inodes = inodesOf(home);
  // A marker with a second name may have been restored from a backup of hard links.
  if (inodes === undefined || inodes.marker.links > 1n) return false;
  const record = files.list(home.folder).includes(INODES) ? readText(home, files, INODES) : "";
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
function wasOverwritten(home: HomeFolder, files: Files): boolean {
  const { inode } = platformOf(home);
  const stamped = inodesOf(home)?.marker.born ?? 0n;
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

function readText({ folder }: HomeFolder, files: Files, name: string): string {
  return new TextDecoder().decode(files.read(`${folder}/${name}`));
}
