/** Random blocks race in a loop. `PROGRAMS=N` sets their number. */
import { expect, it } from "vitest";
import { runScenario, swarm, trialOf } from "../../runtime/simulator/index.ts";
import { seedOfRun, sized } from "../seed.ts";
import { difference, players, scriptsOf } from "./play.ts";
import { racesFrom } from "./races.ts";

const programs = racesFrom(seedOfRun(), Number(process.env["PROGRAMS"] ?? sized(8, 500)));

it.each(programs)(
  "race %i means what its winners mean alone, and survives restarts",
  async (seed, global) => {
    for (const schedule of [seed, seed + 1])
      expect(await difference(global, schedule), global.session).toBeUndefined();
    const trial = trialOf({ scripts: scriptsOf(global), begin: () => ({ participants: players }) });
    const { broken } = await runScenario(
      trial,
      swarm(seed, { devices: 5, faults: ["crash", "disk", "partition"] }),
    );
    expect(broken, global.session).toEqual([]);
  },
);
