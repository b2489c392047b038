/**
 * Detects a folder that was copied or restored. One file records the change time of another, which no copying tool can
 * preserve. A false alarm, as after `chmod -R`, only makes the device catch up before it writes.
 */
import { equalBytes, utf8ToBytes } from "../../runtime/crypto/hash.ts";
import { writeWhole } from "../../runtime/store/files.ts";
import type { Files } from "../../runtime/store/files.ts";
import { stored } from "../disk/storage.ts";
import type { HomeFolder } from "./folder.ts";
import { platformOf } from "./platform.ts";

const MARKER = "instance";
const STAMP = "instance.stamp";

export function isCopy(home: HomeFolder, files: Files): boolean {
  return stored(`${home.folder} cannot be read`, () => {
    const names = files.list(home.folder);
    if (!names.includes(STAMP)) return false;
    return (
      !names.includes(MARKER) || !equalBytes(files.read(`${home.folder}/${STAMP}`), stampOf(home))
    );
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
    writeWhole(files, folder, STAMP, stampOf(home));
  });
}

/** Makes the folder count as a copy until it is stamped again. */
export function voidStamp({ folder }: HomeFolder, files: Files): void {
  stored(`${folder} cannot be written to`, () =>
    writeWhole(files, folder, STAMP, utf8ToBytes("restored")),
  );
}

function stampOf(home: HomeFolder): Uint8Array {
  return utf8ToBytes(`changed ${platformOf(home).changeTime(`${home.folder}/${MARKER}`)}`);
}
