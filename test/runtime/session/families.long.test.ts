/** Paxos and a ring, each among one family, in the simulator and the model checker. */
import { resolve } from "node:path";
import { describe, expect, it } from "vitest";
import { SymbolicScripts } from "../../../cli/loading/symbolic-scripts.ts";
import { compile, openProject } from "../../../codegen/compile.ts";
import { runScenario, swarm } from "../../../runtime/simulator/index.ts";
import type { Trial } from "../../../runtime/simulator/index.ts";
import type { DeviceFault, Scenario } from "../../../runtime/simulator/runs/scenario.ts";
import { deviceNames } from "../../../runtime/simulator/world/device.ts";
import { subsets } from "../../../runtime/verify/moves.ts";
import { verify } from "../../../runtime/verify/verify.ts";
import type { VerifyOptions } from "../../../runtime/verify/verify.ts";
import { trial as paxos } from "../../fixtures/protocols/paxos/trial.ts";
import { trial as ring } from "../../fixtures/protocols/ring-sum/trial.ts";
import { seedOfRun, sized } from "../../seed.ts";

const first = seedOfRun();
const long = { timeout: 1e9 };

/** Each message takes one epoch, so a fault at each epoch falls between any two rounds. */
function scenario(size: number, faults: readonly DeviceFault[], seed = first): Scenario {
  const network = { latency: [1, 1] } as const;
  return {
    seed,
    devices: deviceNames(size),
    threshold: 1,
    strategy: "random",
    network,
    faults,
    healed: 500,
  };
}

async function brokenIn(trial: Trial, runs: number): Promise<readonly string[]> {
  const found: string[] = [];
  for (let seed = first; seed < first + runs; seed += 1) {
    const { broken } = await runScenario(trial, swarm(seed));
    found.push(...broken.map(({ what }) => `seed ${seed}: ${what}`));
  }
  return found;
}

function verified(folder: string, options: VerifyOptions) {
  const project = openProject();
  const file = project.addSourceFileAtPath(
    resolve(`test/fixtures/protocols/${folder}/choreography.ts`),
  );
  const { choreographies, locals } = compile(file);
  const symbolic = new SymbolicScripts(project);
  const [scripts = {}] = choreographies.map((each) => symbolic.protocolOf(each, locals).scripts);
  return verify(scripts, { ...options, meaning: symbolic.meaning });
}

describe("Paxos", () => {
  /** The members crash one after the other, from each epoch of a ballot on. A gap of 45 is about one failed ballot. */
  const crashes = (size: number): readonly (readonly DeviceFault[])[] =>
    subsets(deviceNames(size))
      .filter(({ length }) => length > 0 && 2 * length < size)
      .flatMap((minority) =>
        (minority.length === 1
          ? [0]
          : [0, 1, 2, ...Array.from({ length: 14 }, (_, at) => 20 + 2 * at)]
        ).flatMap((gap) =>
          Array.from({ length: 8 }, (_, at) =>
            minority.map((id, index): DeviceFault => ({
              kind: "crash",
              devices: [id],
              at: at + gap * index,
            })),
          ),
        ),
      );

  it.each([
    [3, 1],
    [5, sized(61, 1)],
  ])(
    "decides among %i nodes with any minority crashed at any point",
    long,
    async (size, stride) => {
      const decided = new Set<unknown>();
      for (const faults of crashes(size).filter((_, index) => index % stride === first % stride)) {
        const { ends, broken, blamed } = await runScenario(paxos, scenario(size, faults));
        const alive = ends.filter(
          ({ device }) => !faults.some(({ devices }) => devices.includes(device)),
        );
        const results = alive.map(({ result }) => result);
        expect({ faults, broken, blamed, results }).toEqual({
          faults,
          broken: [],
          blamed: [],
          results: Array.from({ length: size - faults.length }, () => results[0] ?? "a value"),
        });
        decided.add(results[0]);
      }
      expect(decided.size).toBeGreaterThan(1);
    },
  );

  it("decides in the third ballot when the first two leaders never start", async () => {
    const [a = "", b = "", c] = deviceNames(5);
    const { ends } = await runScenario(
      paxos,
      scenario(5, [{ kind: "crash", devices: [a, b], at: 0 }]),
    );
    expect(ends.flatMap(({ result }) => result ?? [])).toEqual([c, c, c]);
  });

  it(
    "keeps a chosen value, and blames nobody, however late its leader's announcement arrives",
    long,
    async () => {
      const [leader = ""] = deviceNames(3);
      const ballots = new Set<unknown>();
      for (let until = 18; until < 36; until += 1) {
        const late: DeviceFault = { kind: "mute", devices: [leader], at: 0, step: "Chosen", until };
        const { ends, broken, blamed } = await runScenario(paxos, scenario(3, [late], until));
        expect({ broken, blamed }).toEqual({ broken: [], blamed: [] });
        expect(ends.map(({ result }) => result)).toEqual([leader, leader, leader]);
        ballots.add(Reflect.get(Object(ends[0]?.facts?.["Held"]), "ballot"));
      }
      expect(ballots).toEqual(new Set([0, 1]));
    },
  );

  it("holds in simulated runs", long, async () => {
    expect(await brokenIn(paxos, sized(15, 1000))).toEqual([]);
  });

  it("holds in the model, the largest that the command tries by default", long, () => {
    const seen = verified("paxos", { devices: { node: 4 }, faults: 2, timeouts: "any" });
    expect(seen).toMatchObject({ holds: true, isExhaustive: true });
  });

  it("holds in the model over two ballots, and decides beside a crashed node", long, () => {
    const seen = verified("paxos", { devices: { node: 3 }, faults: 1, timeouts: "late" });
    expect(seen).toMatchObject({ holds: true, isExhaustive: true });
    expect(seen.outcomes).toContain("node crashed, node returned, node returned; 1 results");
  });
});

describe("a ring", () => {
  it.each([1, 2, 5])("of %i sends each hop to the next member alone", async (size) => {
    const names = deviceNames(size);
    const hops: string[] = [];
    const holds: Trial["holds"] = (ends, events) => {
      const steps = events.filter(({ step }) => step.startsWith("Pass"));
      hops.push(...steps.map(({ iteration, author, step }) => `${iteration} ${author} ${step}`));
      return ring.holds?.(ends, events);
    };
    const { ends, broken } = await runScenario({ ...ring, holds }, scenario(size, []));
    expect(broken).toEqual([]);
    expect(hops.toSorted()).toEqual(
      names.map((id, at) => `${at} ${id} Pass.${names[(at + 1) % size]}`),
    );
    expect(ends.map(({ facts }) => facts?.["Total"])).toEqual(
      names.map((_, at) => (at === 0 ? names.join("").length : null)),
    );
  });

  it("holds in simulated runs", long, async () => {
    expect(await brokenIn(ring, sized(15, 1000))).toEqual([]);
  });

  it.each(["any", "none"] as const)("holds in the model with timeouts: %s", long, (timeouts) => {
    const faults = timeouts === "any" ? 1 : 0;
    const seen = verified("ring-sum", { devices: { node: 3 }, faults, timeouts, turns: 3 });
    expect(seen).toMatchObject({ holds: true, isExhaustive: true });
  });
});
