/**
 * Durable messages and `once` actions on `Home`, against DBOS on a local PostgreSQL with its default durability. Each side
 * has both parties in this process and its server in another. The times include the start and the end of each session.
 */
import { closeSync, fsyncSync, mkdtempSync, openSync, rmSync, writeSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { freePort } from "../../hosts/server/http.ts";
import { Postgres, postgresBin } from "../../hosts/relay/postgres.ts";
import { DBOS_VERSION } from "../dbos.ts";
import { median, medianMs } from "../timing.ts";
import type { Contender } from "./contender.ts";
import { startDbos } from "./dbos.ts";
import { startHomes } from "./homes.ts";

const [WARM_ROUNDS, ROUNDS] = [3, 7];
/** Lets a side finish its background work before the other is measured. In milliseconds. */
const PAUSE = 300;
const CASES = [
  {
    name: "message",
    baseline: "send and recv",
    count: 200,
    run: (side: Contender) => side.rally(100),
  },
  { name: "once action", baseline: "step", count: 500, run: (side: Contender) => side.steps(500) },
];

export async function benchDurable(print: (line: string) => void): Promise<void> {
  if (postgresBin === undefined) return print("Skipped: it needs PostgreSQL's server programs.");
  const folder = mkdtempSync(join(tmpdir(), "aura-bench-"));
  const postgres = await Postgres.create();
  const sides: Contender[] = [];
  try {
    const database = await postgres.serveLoopback(Number(await freePort()));
    // First, because its installation blocks the process.
    sides.push(await startDbos(join(folder, "dbos"), database));
    sides.push(await startHomes(folder));
    print(`Wall time; medians of ${ROUNDS} sessions on each side, which alternate`);
    for (const { name, baseline, count, run } of CASES) {
      const [theirs = 0, ours = 0] = (await alternate(sides, run)).map((ms) => ms / count);
      print(
        `${name}, ${count} in a session: ${ours.toFixed(2)} ms, DBOS ${DBOS_VERSION} ${baseline} ${theirs.toFixed(2)} ms: ${(ours / theirs).toFixed(2)} times`,
      );
    }
    print(`One append and fsync on this disk: ${(await syncedAppendMs(folder)).toFixed(2)} ms`);
  } finally {
    for (const { close } of sides) await close();
    await postgres.remove();
    rmSync(folder, { recursive: true });
  }
}

/** Each side's median, in milliseconds. */
async function alternate(
  sides: readonly Contender[],
  run: (side: Contender) => Promise<unknown>,
): Promise<readonly number[]> {
  const samples = sides.map((side) => ({ side, times: new Array<number>() }));
  for (let round = -WARM_ROUNDS; round < ROUNDS; round += 1)
    for (const { side, times } of samples) {
      await sleep(PAUSE);
      const start = performance.now();
      await run(side);
      if (round >= 0) times.push(performance.now() - start);
    }
  return samples.map(({ times }) => median(times));
}

/** No durable step can cost less. */
async function syncedAppendMs(folder: string): Promise<number> {
  const file = openSync(join(folder, "probe"), "a");
  const ms = await medianMs(200, () => {
    writeSync(file, new Uint8Array(256));
    fsyncSync(file);
  });
  closeSync(file);
  return ms;
}
