/**
 * Saves the `--cooldown` flag in a file in the device's folder. `Home.open` ignores that file.
 */
import { ProtocolError } from "../../dsl/errors/errors.ts";
import { withStorageErrors } from "../../hosts/device/disk/storage.ts";
import { platformOf } from "../../hosts/device/folder/platform.ts";
import type { HomeFolder } from "../../hosts/device/index.ts";
import { hasFile, writeWhole } from "../../runtime/platform/files.ts";
import type { Files } from "../../runtime/platform/files.ts";

/** The default recovery cooldown, in seconds: two days, so that the owner has time to veto. */
export const DEFAULT_COOLDOWN = 172_800;

const FILE = "cli-cooldown";

/**
 * Returns the saved cooldown in seconds, or `undefined` if none is saved.
 * @throws ProtocolError `Storage` if the saved value is damaged
 */
export async function savedCooldown(home: HomeFolder): Promise<number | undefined> {
  const path = `${home.folder}/${FILE}`;
  const bytes = await withFiles(home, `${path} cannot be read`, (files) =>
    hasFile(files, home.folder, FILE) ? files.read(path) : undefined,
  );
  if (bytes === undefined) return undefined;
  // The trailing `s` proves that the file was not truncated in the middle of the number.
  const seconds = /^([1-9]\d{0,7})s\s*$/.exec(new TextDecoder().decode(bytes))?.[1];
  if (seconds !== undefined) return Number(seconds);
  throw new ProtocolError({
    code: "Storage",
    what: `the recovery cooldown saved in ${path} is damaged`,
    todo: "Open the device with --cooldown to replace it",
  });
}

/**
 * Saves the cooldown. Call this only while the device is open, so that no other process writes to
 * its folder.
 */
export function saveCooldown(home: HomeFolder, seconds: number): Promise<void> {
  return withFiles(home, `the cooldown cannot be saved in ${home.folder}`, (files) =>
    writeWhole(files, home.folder, FILE, new TextEncoder().encode(`${seconds}s\n`)),
  );
}

async function withFiles<Result>(
  home: HomeFolder,
  failure: string,
  use: (files: Files) => Result,
): Promise<Result> {
  const disk = await platformOf(home).openDisk(home.folder, () => undefined, {});
  try {
    return withStorageErrors(failure, () => use(disk.files));
  } finally {
    await disk.close();
  }
}
