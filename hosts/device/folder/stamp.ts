/**
 * Detects that a device's folder was copied or restored from a backup. Such a device lacks the
 * events that it has signed since, and could vote twice if it wrote before reading them back.
 *
 * The *stamp* is a file that records the change time (ctime) of a second file, the *marker*. No
 * copying tool can preserve that time, so in a copy the two disagree. `chown`, `chmod` and `touch`
 * alter it too, so a folder that still has the same inodes also counts as the original. A false
 * alarm makes the device catch up before it writes, and abandon its open sessions with contacts.
 */
import { utf8ToBytes } from "../../../runtime/crypto/hash.ts";
import { writeWhole } from "../../../runtime/platform/files.ts";
import type { Files } from "../../../runtime/platform/files.ts";
import { withStorageErrors } from "../disk/storage.ts";
import type { HomeFolder } from "./folder.ts";
import { isOriginal, recordInodes } from "./inodes.ts";
import { platformOf } from "./platform.ts";

const MARKER = "instance";
const STAMP = "instance.stamp";

/**
 * Returns true if the folder was copied or restored since it was last stamped. A folder without a
 * stamp counts as the original.
 */
export function isCopy(home: HomeFolder, files: Files): boolean {
  return withStorageErrors(`${home.folder} cannot be read`, () => {
    const names = files.list(home.folder);
    if (!names.includes(STAMP)) return false;
    if (!names.includes(MARKER)) return true;
    const stamp = new TextDecoder().decode(files.read(`${home.folder}/${STAMP}`));
    if (stamp === currentStamp(home)) return false;
    return !isOriginal({ home, files, marker: MARKER }, stamp);
  });
}

/** Whether the folder has been stamped, as it is from the moment that it gets an account. */
export function isStamped(folder: string, files: Files): boolean {
  return files.list(folder).some((name) => name === MARKER || name === STAMP);
}

/**
 * Marks the folder as the device's latest state. The marker gets new contents each time, so that
 * tools like rsync, which skip unchanged files, restore it too.
 */
export function stampFolder(home: HomeFolder, files: Files): void {
  const { folder } = home;
  withStorageErrors(`${folder} cannot be written to`, () => {
    if (files.list(folder).includes(STAMP)) {
      files.remove(`${folder}/${STAMP}`);
      files.syncFolder(folder);
    }
    writeWhole(files, folder, MARKER, platformOf(home).random(16));
    const stamp = currentStamp(home);
    recordInodes({ home, files, marker: MARKER }, stamp);
    writeWhole(files, folder, STAMP, utf8ToBytes(stamp));
  });
}

/** Makes the folder count as a copy until it is stamped again. */
export function voidStamp({ folder }: HomeFolder, files: Files): void {
  withStorageErrors(`${folder} cannot be written to`, () =>
    writeWhole(files, folder, STAMP, utf8ToBytes("restored")),
  );
}

function currentStamp(home: HomeFolder): string {
  return `changed ${platformOf(home).changeTime(`${home.folder}/${MARKER}`)}`;
}
