/** Streams under simulation and attack. */
import { expect, it } from "vitest";
import { changedBody } from "../../../dsl/projection/script.ts";
import type { ScriptNode } from "../../../dsl/projection/script.ts";
import { UNTIL_CANCELLED } from "../../../dsl/model/stream.ts";
import { attack, runScenario, swarm, trialOf } from "../../../runtime/simulator/index.ts";
import { feed } from "../../fixtures/protocols/feed/generated/feed.protocol.ts";
import { ticks } from "../../fixtures/protocols/feed/generated/ticks.protocol.ts";
import { total } from "../../fixtures/protocols/feed/generated/total.protocol.ts";
import { again, compute, loop, say, scriptOf, select, sleep } from "../scripts.ts";

function summing(count: number, scripts = total.scripts) {
  const inputs = () => ({ count, charge: (value: number) => value });
  return trialOf({ scripts, begin: () => ({ inputs }) });
}

it("gives a stream's listener its result although a peer goes silent at the end", async () => {
  const reports = await attack(summing(3), { only: "sink:mute:end" });
  expect(reports.map(({ harm }) => harm)).toEqual(["none"]);
});

it("equivocates inside a stream's segment", async () => {
  const [report] = await attack(summing(3), { only: "double:" });
  expect(report?.noticed.join()).toContain("Equivocation");
});

it("attacks a stream that has no exit", async () => {
  const reports = await attack(trialOf({ scripts: ticks.scripts, streamIterations: 3 }));
  expect(reports.map(({ outcome }) => outcome)).toContain("the simulator ended the stream");
});

it("does not take the listener of a long stream for stuck", async () => {
  const { sink } = total.scripts;
  const steps = changedBody(sink.steps, (body) =>
    body.flatMap((node) => (node.label === "Charge" ? [sleep("Pause", 30), node] : [node])),
  );
  const slow = { ...total.scripts, sink: { ...sink, steps } } as typeof total.scripts;
  const run = await runScenario(summing(50, slow), swarm(1, { devices: 3, faults: [] }));
  expect(run.broken).toEqual([]);
  expect(run.ends.map(({ result }) => result)).toEqual([1, 2, 3].map(() => ({ value: 1225 })));
});

it.each([0, -1, 1.5, NaN, Infinity])("refuses %s iterations", (streamIterations) => {
  expect(() => trialOf({ scripts: ticks.scripts, streamIterations })).toThrow(
    `streamIterations is ${streamIterations}`,
  );
});

it("counts the iterations from before a crash", async () => {
  const stored = new Set<number>();
  const trial = trialOf({
    scripts: feed.scripts,
    streamIterations: 100,
    begin: () => ({ inputs: () => ({ store: (value: number) => stored.add(value).size }) }),
  });
  const calm = swarm(1, { devices: 2, faults: [] });
  const faults = [{ kind: "crash", devices: calm.devices, at: 170, until: 172 }] as const;
  const { trace } = await runScenario(trial, {
    ...calm,
    network: { latency: [1, 1] },
    faults,
    healed: 1000,
  });
  expect(trace.filter(({ text }) => /crash|power/.test(text))).not.toEqual([]);
  expect(stored.size).toBe(100);
});

/** Runs one role with at most five iterations of a stream, and returns how many `work` has had in all. */
async function worked(nodesOf: (work: ScriptNode) => readonly ScriptNode[]) {
  let count = 0;
  const solo = scriptOf("solo", ...nodesOf(compute("Work", () => (count += 1))));
  const trial = trialOf({ scripts: { solo }, streamIterations: 5 });
  await runScenario(trial, swarm(1, { devices: 1, faults: [] }));
  return count;
}

const fourTimes = (work: ScriptNode, ...exit: ScriptNode[]) => {
  const branches = { More: [say("More", ""), again("Next")], Stop: [say("Stop", ""), ...exit] };
  const decide = ({ turn }: { turn: number }) => (turn < 3 ? "More" : "Stop");
  return loop("Next", UNTIL_CANCELLED, work, select(branches, decide));
};

it("counts anew in each iteration of an enclosing loop", async () => {
  const count = await worked((work) => [
    loop("Outer", UNTIL_CANCELLED, fourTimes(work, again("Outer"))),
  ]);
  expect(count).toBe(5 * 4);
});

it("counts anew in each call", async () => {
  const count = await worked((work) => {
    const script = scriptOf("solo", fourTimes(work), say("End", ""));
    const call = { script, roles: { solo: "solo" }, params: () => ({}) };
    const calls = { instruction: "RunSubProtocol", label: "Call", ...call } as const;
    return [loop("Outer", 3, calls, again("Outer"))];
  });
  expect(count).toBe(3 * 4);
});
