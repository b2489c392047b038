/** Protocols in bad worlds: two in one of them here, and all in 500 with `npm run soak`. */
import { expect, it } from "vitest";
import { trial as lottery } from "../../../examples/09-lottery/trial.ts";
import { trial as twoPhaseCommit } from "../../fixtures/protocols/two-phase-commit/trial.ts";
import { trial as dkd } from "../../../protocols/dkd/trial.ts";
import { trial as genesis } from "../../../protocols/genesis/trial.ts";
import { trial as link } from "../../../protocols/link/trial.ts";
import { trial as recovery } from "../../../protocols/recovery/trial.ts";
import { trial as rewrap } from "../../../protocols/rewrap/trial.ts";
import { trial as signing } from "../../../protocols/signing/trial.ts";
import { runScenario, runSeries, swarm } from "../../../runtime/simulator/index.ts";
import type { Trial } from "../../../runtime/simulator/index.ts";
import { seedOfRun } from "../../seed.ts";

const seed = seedOfRun();
const runs = Math.max(1, Number(process.env["SOAK"] ?? 0) / 20);
const quick = { lottery, twoPhaseCommit };
const trials: Readonly<Record<string, Trial>> =
  runs > 1 ? { genesis, dkd, signing, link, recovery, rewrap, ...quick } : quick;

it.each(Object.entries(trials))("%s keeps its properties", { timeout: 1e8 }, async (_, trial) => {
  const scenarios = Array.from({ length: runs }, (__, run) => swarm(seed + run));
  const { broken, notReached } = await runSeries(trial, scenarios, (each) =>
    runScenario(trial, each),
  );
  if (runs > 1) console.info(`never: ${notReached.join(", ") || "nothing"}`);
  expect(broken.map(({ what, first }) => `${what}: ${JSON.stringify(first.scenario)}`)).toEqual([]);
});
