/** However a simulated run ends, the explorer has seen it: for random protocols, right and wrong. */
import { expect, it } from "vitest";
import { allNodes } from "../../../dsl/projection/script.ts";
import { show } from "../../../runtime/event/show.ts";
import { Chance } from "../../../runtime/simulator/world/chance.ts";
import { runScenario, trialOf } from "../../../runtime/simulator/index.ts";
import type { Report, Scenario, Trial } from "../../../runtime/simulator/index.ts";
import { strategyNames } from "../../../runtime/simulator/world/strategies.ts";
import { verify } from "../../../runtime/verify/verify.ts";
import { seedOfRun } from "../../seed.ts";
import { randomProtocol } from "./random.ts";

const seed = seedOfRun();
const soak = Number(process.env["SOAK"] ?? 0);
const [protocols, runs] = soak > 0 ? [soak, 50] : [6, 2];
const devices = ["alice", "bob", "carol", "dave"];

type Scripts = ReturnType<typeof randomProtocol>["scripts"];

function trialFor(scripts: Scripts): Trial {
  return trialOf({
    scripts,
    begin: ({ random }) => ({
      participants: { p: "alice", q: "bob", f: ["carol", "dave"] },
      params: { draw: random(1)[0] },
    }),
  });
}

/** Late messages, and now and then a device that is off for a while. */
function scenarioOf(run: number): Scenario {
  const chance = new Chance(run, "differ");
  const [at, device] = [chance.below(8), devices[chance.below(devices.length)] ?? ""];
  const crash = { kind: "crash", devices: [device], at, until: at + chance.between(1, 9) } as const;
  return {
    seed: run,
    devices,
    threshold: 1,
    healed: 1000,
    strategy: strategyNames[chance.below(strategyNames.length)] ?? "random",
    network: { latency: [0, chance.below(4)] },
    faults: chance.happens(0.3) ? [crash] : [],
  };
}

/** How a run ended, in the words of the explorer. */
function outcomeOf({ ends }: Pick<Report, "ends">, scripts: Scripts): string {
  const all = ends.map(
    ({ role, error }) => `${role} ${error === undefined ? "returned" : "gave up"}`,
  );
  const isNamed = scripts.p.steps.at(-1)?.label !== undefined;
  const results = ends.filter(({ error }) => isNamed && error === undefined);
  const different = new Set(results.map(({ result }) => show(result))).size;
  return `${all.toSorted().join(", ")}; ${different} results`;
}

/**
 * In the model, a role returns with its last step. In a run it then waits for its peers' confirmations, and a peer's
 * abort can still end it. Returns the run's outcome, and those in which some of these roles had returned.
 */
function outcomesBeforeConfirming({ ends }: Report, scripts: Scripts): readonly string[] {
  const { result } = ends.find(({ error }) => error === undefined) ?? {};
  const variants = ends.reduce<Report["ends"][]>(
    (all, end) => {
      const { error, ...rest } = end;
      const last =
        scripts[end.role as keyof Scripts].steps.at(-1)?.label ?? `completed.${end.role}`;
      const mayBeDone = error?.code === "Aborted" && error.where.step === last;
      const own = mayBeDone ? [end, { ...rest, result }] : [end];
      return all.flatMap((others) => own.map((each) => [...others, each]));
    },
    [[]],
  );
  return variants.map((each) => outcomeOf({ ends: each }, scripts));
}

it("the explorer knows each way in which simulated runs end", { timeout: 1e8 }, async () => {
  let compared = 0;
  for (let at = 0; at < protocols; at += 1) {
    // Every other protocol has waits that are too short for its messages.
    const { scripts, mistake } = randomProtocol(seed + at, at % 2 === 0 ? 100 : 2);
    const isExact = at % 2 === 0 && !Object.values(scripts).some(canGoOnWithout);
    const timeouts = isExact ? "late" : "any";
    const world = { devices: { f: 2 }, faults: 0, timeouts, limit: 1500 } as const;
    const { outcomes, isExhaustive } = verify(scripts, world);
    if (!isExhaustive) continue;
    for (let run = 0; run < runs; run += 1) {
      const report = await runScenario(trialFor(scripts), scenarioOf((seed + at) * 100 + run));
      const name = `protocol ${seed + at}, mistake: ${mistake}, run ${run}`;
      const known = outcomesBeforeConfirming(report, scripts).find((each) =>
        outcomes.includes(each),
      );
      expect(outcomes, name).toContain(known ?? outcomeOf(report, scripts));
      const wrong = report.broken.filter(({ property }) => property !== "agreement");
      expect(wrong, name).toEqual([]);
      compared += 1;
    }
  }
  expect(compared).toBeGreaterThan(0);
});

function canGoOnWithout({ steps }: Scripts["p"]): boolean {
  return allNodes(steps).some(
    (node) =>
      "onTimeout" in node ||
      (node.instruction === "RunSubProtocol" &&
        (node.onAbort !== undefined || canGoOnWithout(node.script))),
  );
}
