/** Random programs end properly on whole `Home`s. `SOAK=500` runs that many programs of each kind. */
import { describe, expect, it, vi } from "vitest";
import { RelayBacklog } from "../../../../hosts/device/network/backlog.ts";
import { seedOfRun } from "../../../seed.ts";
import { World } from "../world/world.ts";
import { HomesRun, NAMES } from "./run.ts";

const PROGRAMS = 10;
const worlds = Math.ceil(Number(process.env["SOAK"] ?? 10) / PROGRAMS);

/** Runs several programs one after the other, because setting up the devices is the largest cost. */
async function* runs(kind: string, seed: number) {
  const world = new World(seed);
  const names: Record<string, string> = {};
  if (kind === "account") await world.account(NAMES);
  else for (const name of NAMES) names[name] = await (await world.account([name])).card();
  await world.settle();
  await world.close(...NAMES);
  for (let at = 0; at < PROGRAMS; at += 1) {
    const run = new HomesRun(world, seed * PROGRAMS + at);
    const violations = await run.run(names);
    const where = `SEED=${seed}, program ${at} (${run.program.notation})`;
    yield { ...run.witness.counts, found: violations.map((each) => `${where}: ${each}`) };
  }
}

describe.each(["account", "contacts"])("sessions (%s)", (kind) => {
  it("start no action after their end, lose no effect, and end", { timeout: 1e9 }, async () => {
    const first = seedOfRun();
    const total = { effects: 0, orphans: 0, found: [] as string[] };
    for (let seed = first; seed < first + worlds; seed += 1)
      for await (const { effects, orphans, found } of runs(kind, seed)) {
        total.effects += effects;
        total.orphans += orphans;
        total.found.push(...found);
      }
    console.info(
      `${worlds * PROGRAMS} programs: ${total.effects} effects, ${total.orphans} orphans`,
    );
    expect(total.found).toEqual([]);
    expect(total.orphans).toBeGreaterThan(0);
  });

  it("would act after their end if the device did not read its backlog", async () => {
    const spy = vi.spyOn(RelayBacklog.prototype, "isUnread").mockReturnValue(false);
    const firstViolation = async (): Promise<string | undefined> => {
      for (let seed = 1; seed < 20; seed += 1)
        for await (const { found } of runs(kind, seed)) if (found.length > 0) return found[0];
      return undefined;
    };
    expect(await firstViolation().finally(() => spy.mockRestore())).toMatch(/after the abort/);
  });
});
