/** A small file system that a test can fill. Mounting one takes Linux and root. */
import { execFileSync } from "node:child_process";
import { chmodSync, mkdtempSync, rmSync, statfsSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished } from "vitest";

export function smallDisk(megabytes: number) {
  const folder = mkdtempSync(join(tmpdir(), "aura-disk-"));
  execFileSync("mount", ["-t", "tmpfs", "-o", `size=${megabytes}m`, "tmpfs", folder]);
  chmodSync(folder, 0o755);
  onTestFinished(() => {
    execFileSync("umount", ["--lazy", folder]);
    rmSync(folder, { recursive: true });
  });
  const filler = join(folder, "filler");
  const freeBytes = (): number => statfsSync(folder).bfree * statfsSync(folder).bsize;
  return {
    folder,
    freeBytes,
    /** Takes all remaining space, as another program would. */
    fill: () =>
      expect(() => writeFileSync(filler, new Uint8Array(freeBytes() + 1e6), { flag: "a" })).toThrow(
        "ENOSPC",
      ),
    empty: () => rmSync(filler),
  };
}
