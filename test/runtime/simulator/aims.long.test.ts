/** Faults that are aimed at steps and held past deadlines, and the branches and timeouts that runs reach. */
import { describe, expect, it } from "vitest";
import { decodeScenario, encodeScenario } from "../../../cli/loading/scenario-text.ts";
import { lanesOf } from "../../../cli/terminal/table.ts";
import type { ScriptNode } from "../../../dsl/projection/script.ts";
import { runScenario, runSeries, shrink, swarm } from "../../../runtime/simulator/index.ts";
import type { DeviceFault, Report, Scenario, Trial } from "../../../runtime/simulator/index.ts";
import { seedOfRun, sized } from "../../seed.ts";
import { having } from "../agreement/play.ts";
import { compute, hear, offer, say, scriptOf, select } from "../scripts.ts";
import { trial as forgetfulBallots } from "./bugs/forgetful-ballots.ts";
import { trial as forgetful } from "./bugs/forgetful-paxos.ts";
import { trial as paxos } from "./paxos/trial.ts";

const calm: Scenario = { ...swarm(1, { devices: 4, faults: [] }), strategy: "in-order", healed: 0 };
const done = compute("Done", () => "done");

/** Alice asks, and bob answers. */
function exchange(within: number): Trial {
  const wait = (label: string, from: string) => having(hear(label, from), { within });
  const a = scriptOf("a", say("Ask", "?"), wait("Answer", "b"), done);
  return { scripts: { a, b: scriptOf("b", wait("Ask", "a"), say("Answer", "!"), done) } };
}

async function run(trial: Trial, ...faults: readonly Omit<DeviceFault, "at">[]): Promise<Report> {
  const report = await runScenario(trial, {
    ...calm,
    faults: faults.map((each) => ({ ...each, at: 0 })),
  });
  expect(report.broken, lanesOf(report).join("\n")).toEqual([]);
  return report;
}

const epochOf = ({ trace }: Report, words: string) =>
  trace.find(({ text }) => text.includes(words))?.epoch;

describe("an aimed fault", () => {
  const late = { step: "Answer", deadlines: 1 };

  it.each<[Omit<DeviceFault, "at">, string]>([
    [{ kind: "delay", devices: ["alice"], aim: late }, "can receive the events of Answer"],
    [{ kind: "crash", devices: ["bob"], aim: late }, "restarts"],
    [{ kind: "mute", devices: ["bob"], aim: late }, "can send again"],
    [
      { kind: "partition", devices: ["bob"], aim: { step: "Ask", on: "receive", deadlines: 1 } },
      "is connected again",
    ],
  ])("%j lasts until just after the deadline, however far that is", async (fault, words) => {
    for (const within of [7, 30 * 86_400]) {
      const report = await run(exchange(within), fault);
      expect(report.ends[0]?.error).toMatchObject({ code: "Timeout", where: { step: "Answer" } });
      expect(epochOf(report, words)).toBe(within + 1);
      expect(report.counts.messages).toBeLessThan(1000);
    }
  });

  it("restarts a device at once with no deadlines", async () => {
    const report = await run(exchange(7), {
      kind: "crash",
      devices: ["bob"],
      aim: { ...late, deadlines: 0 },
    });
    expect([epochOf(report, "loses power"), epochOf(report, "restarts")]).toEqual([0, 1]);
    expect(report.ends.map(({ result }) => result)).toEqual(["done", "done"]);
  });

  it("does not begin at another device's step, or on the other side of its own", async () => {
    const { fingerprint } = await run(exchange(7));
    for (const aim of [
      { ...late, on: "receive" },
      { ...late, iteration: 1 },
    ] as const)
      expect(
        (await run(exchange(7), { kind: "crash", devices: ["bob"], aim })).trace.map(
          ({ text }) => text,
        ),
      ).not.toContain("loses power");
    expect(
      (await run(exchange(7), { kind: "mute", devices: ["carol"], aim: late })).fingerprint,
    ).toBe(fingerprint);
  });

  it("takes a step by its index among the sorted labels", async () => {
    const aimed = (step: string | number) =>
      run(exchange(7), { kind: "delay", devices: ["bob"], aim: { step, deadlines: 1 } });
    expect(epochOf(await aimed(3), "misses the events of Ask")).toBe(0);
    expect((await aimed(3)).fingerprint).toBe((await aimed("Ask")).fingerprint);
  });

  it("hits one iteration of a loop, and the others keep their events", async () => {
    const delay = (iteration: number) =>
      ({
        kind: "delay",
        devices: ["dave"],
        aim: { step: "Accepted", iteration, deadlines: 1 },
      }) as const;
    const retries = ({ trace }: Report) =>
      trace.filter(({ text }) => text === "writes Retry").length;
    expect(retries(await run(paxos, delay(1)))).toBe(0);
    expect(retries(await run(paxos, delay(0)))).toBe(1);
    expect(retries(await run(paxos, delay(0), delay(1)))).toBe(2);
  });
});

describe("a series", () => {
  const missed = async (trial: Trial, scenarios: readonly Scenario[]) =>
    (await runSeries(trial, scenarios, (each) => runScenario(trial, each))).notReached.toSorted();

  it("lists the branches and timeouts that no run reached", async () => {
    expect(await missed(paxos, [calm])).toEqual([
      "Timeout at Chosen | Retry",
      "Timeout at Promise",
      "absent at Accepted",
      "absent at Propose",
      "branch Retry of Chosen | Retry",
    ]);
    expect(
      await missed(
        paxos,
        Array.from({ length: 30 }, (_, seed) => swarm(seed, { aim: true })),
      ),
    ).toEqual([]);
  });

  it("lists those of a called choreography", async () => {
    const calling = (role: string, node: ScriptNode) =>
      scriptOf(role, {
        instruction: "RunSubProtocol",
        label: "Sub",
        script: { ...scriptOf(role, node, done), protocol: "inner" },
        roles: { a: "a", b: "b" },
        params: () => ({}),
      });
    const a = calling(
      "a",
      select({ Yes: [say("Yes", "")], No: [say("No", "")] }, () => "Yes"),
    );
    const b = calling("b", offer("a", { Yes: [hear("Yes", "a")], No: [hear("No", "a")] }));
    const never = "branch No of Yes | No in inner";
    expect(await missed({ scripts: { a, b } }, [calm])).toEqual([
      "Timeout at Yes | No in inner",
      never,
    ]);
    const faults = [
      { kind: "delay", devices: ["bob"], at: 0, aim: { step: "Yes", deadlines: 2 } },
    ] as const;
    expect(await missed({ scripts: { a, b } }, [{ ...calm, faults }])).toEqual([never]);
  });

  it("lists an optional call until a run continues without it", async () => {
    const calling = (role: string, node: ScriptNode) => {
      const call = {
        instruction: "RunSubProtocol",
        script: { ...scriptOf(role, node, done), protocol: "inner" },
        roles: { a: "a", b: "b" },
        params: () => ({}),
        onAbort: "absent",
      } as const;
      return scriptOf(role, { ...call, label: "First" }, { ...call, label: "Second" }, done);
    };
    const scripts = { a: calling("a", say("Ask", "")), b: calling("b", hear("Ask", "a")) };
    expect(await missed({ scripts }, [calm])).toEqual([
      "Timeout at Ask in inner",
      "absent at First",
      "absent at Second",
    ]);
    const faults = [
      { kind: "mute", devices: ["alice"], at: 0, aim: { step: "Ask", deadlines: 1 } },
    ] as const;
    expect(await missed({ scripts }, [{ ...calm, faults }])).toEqual(["absent at Second"]);
  });

  it("does not count a callee's timeout for the caller's step with the same label", async () => {
    const twice = (role: string, node: ScriptNode) =>
      scriptOf(
        role,
        {
          instruction: "RunSubProtocol",
          label: "Sub",
          script: { ...scriptOf(role, node, done), protocol: "inner" },
          roles: { a: "a", b: "b" },
          params: () => ({}),
        },
        node,
        done,
      );
    const scripts = { a: twice("a", say("Ask", "")), b: twice("b", hear("Ask", "a")) };
    const faults = [
      { kind: "mute", devices: ["alice"], at: 0, aim: { step: "Ask", deadlines: 2 } },
    ] as const;
    expect(await missed({ scripts }, [{ ...calm, faults }])).toEqual(["Timeout at Ask"]);
  });
});

describe("Paxos, with default settings", { timeout: 1e8 }, () => {
  const first = seedOfRun();
  /** Paxos does not tolerate Byzantine nodes, so those runs prove nothing. */
  const scenarios = (from: number, length: number) =>
    Array.from({ length }, (_, index) => swarm(from + index)).filter(({ faults }) =>
      faults.every(({ kind }) => kind !== "corrupt"),
    );

  async function search(trial: Trial, from: number): Promise<Report | undefined> {
    for (const scenario of scenarios(from, 200)) {
      const report = await runScenario(trial, scenario);
      if (report.broken.some(({ property }) => property === "holds")) return report;
    }
    return undefined;
  }

  it.each([
    ["one learner", forgetful],
    ["no fixed learner", forgetfulBallots],
  ])(
    "with %s is found out within 200 runs if it ignores accepted values, for 9 of 10 seeds",
    async (_, trial) => {
      const searches = sized(2, 10);
      let found = 0;
      for (let index = 0; index < searches; index += 1)
        if (await search(trial, first + 200 * index)) found += 1;
      expect(found).toBeGreaterThanOrEqual(0.9 * searches);
    },
  );

  it("shrinks to one late step, which replays", async () => {
    const faults: readonly DeviceFault[] = [
      { kind: "crash", devices: ["carol"], at: 0, aim: { step: "Chosen", deadlines: 2 } },
      { kind: "delay", devices: ["carol", "dave"], at: 0, aim: { step: "Accepted", deadlines: 1 } },
    ];
    const broken = await runScenario(forgetful, { ...calm, faults });
    const smallest = await shrink(
      { property: "holds", first: broken },
      (each) => runScenario(forgetful, each),
      60,
    );
    expect(smallest.scenario.faults).toMatchObject([
      { kind: "delay", devices: [expect.any(String)] },
    ]);
    const again = await runScenario(forgetful, decodeScenario(encodeScenario(smallest.scenario)));
    expect(again.broken).toMatchObject([{ property: "holds" }]);
    expect(again.fingerprint).toBe(smallest.fingerprint);
    expect((await runScenario(paxos, smallest.scenario)).broken).toEqual([]);
  });

  it("holds if it is correct", async () => {
    const { broken } = await runSeries(paxos, scenarios(first, sized(40, 1000)), (each) =>
      runScenario(paxos, each),
    );
    expect(broken.map(({ what }) => what)).toEqual([]);
  });
});
