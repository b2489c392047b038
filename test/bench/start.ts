/** The wall time of the account's story, the last program of `npm start`, beside that of the built checkout that `BENCH_RELEASE` names. */
import { execFileSync } from "node:child_process";
import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { ownFolder, releaseFolder } from "./checkouts.ts";
import { row } from "./timing.ts";

export function benchStart(print: (line: string) => void): void {
  const release = releaseFolder(print);
  const baseline = release === undefined ? undefined : startMs(release);
  if (baseline !== undefined) print(row("account demo, BENCH_RELEASE", baseline, baseline));
  const ours = startMs(ownFolder);
  print(row("account demo, this checkout", ours, baseline ?? ours));
}

function startMs(checkout: string): number {
  const manifest = readFileSync(join(checkout, "package.json"), "utf8");
  const program = /"start": ".* node (\S+)"/.exec(manifest)?.[1];
  if (program === undefined) throw new Error(`${checkout} has no start script that runs node.`);
  // The program writes a receipt into its working directory.
  const cwd = mkdtempSync(join(tmpdir(), "aura-bench-"));
  try {
    const start = performance.now();
    execFileSync(process.execPath, [join(checkout, program)], { cwd });
    return performance.now() - start;
  } finally {
    rmSync(cwd, { recursive: true, force: true });
  }
}
