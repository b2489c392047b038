/** Reads everything that a simulated device has stored, as a thief with its key file would. */
import { posix } from "node:path";
import { openKeyStore } from "../../../../hosts/device/folder/folder.ts";
import { encode } from "../../../../runtime/value/cbor.ts";
import { leaksOf } from "../../../protocols/leaks.ts";
import type { SimulatedHome } from "../world/device.ts";
import { DeviceDisk } from "../world/disk.ts";

/** Returns the names of the secrets that are in a file of the device, with those of its key store decrypted. */
export function storedOn(
  device: SimulatedHome,
  secrets: Readonly<Record<string, Uint8Array>>,
): readonly string[] {
  const backup = device.disk.backup();
  const copy = new DeviceDisk(() => 0);
  copy.restore(backup, true);
  const store = openKeyStore(
    { folder: "/aura" },
    copy.mount(
      () => true,
      () => undefined,
    ),
  );
  const files = [...backup.folders.values()].flatMap((folder) => [...folder]);
  const opened = files
    .filter(([path]) => posix.dirname(path) === "/aura/keys" && path.endsWith(".sealed"))
    .map(([path]) => encode(store.load(posix.basename(path, ".sealed"))));
  const contents = [...files.map(([, bytes]) => bytes), ...opened];
  // Journals and stored inputs hold bytes as text.
  return leaksOf(
    [...contents, ...contents.map((bytes) => Buffer.from(bytes).toString("latin1"))],
    secrets,
  );
}
