/** The two checkouts that a benchmark compares. */
import { existsSync } from "node:fs";
import { join, resolve } from "node:path";
import { fileURLToPath } from "node:url";

export const ownFolder = fileURLToPath(new URL("../../..", import.meta.url));

/** The built checkout that `BENCH_RELEASE` names. Without one, prints how to name it. */
export function releaseFolder(print: (line: string) => void): string | undefined {
  const folder = process.env["BENCH_RELEASE"];
  if (folder === undefined || folder === "") {
    print("To compare with another version, set BENCH_RELEASE to the folder of a built checkout.");
    return undefined;
  }
  if (existsSync(join(folder, "dist/test/runtime/simulator/poll.js"))) return resolve(folder);
  throw new Error(`BENCH_RELEASE=${folder} is not a built checkout: run npm ci in it.`);
}
