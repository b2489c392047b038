/** Recursions that run until they are cancelled. */
import { expect, it } from "vitest";
import { localAgents } from "../../../runtime/index.ts";
import { runScenario, runSeries, swarm, trialOf } from "../../../runtime/simulator/index.ts";
import type { Scenario } from "../../../runtime/simulator/index.ts";
import { fleet } from "../../../runtime/simulator/testing.ts";
import { verify } from "../../../runtime/verify/verify.ts";
import { feed } from "../../fixtures/protocols/feed/generated/feed.protocol.ts";
import { ticks } from "../../fixtures/protocols/feed/generated/ticks.protocol.ts";
import { total } from "../../fixtures/protocols/feed/generated/total.protocol.ts";
import { seedOfRun, sized } from "../../seed.ts";

const participants = { sensor: "ann", log: "ben" };

it("delivers every reading in order, until a device cancels", async () => {
  const [[ann, ben], values] = [localAgents("ann", "ben"), Array<number>()];
  const run = ann.start(feed, { participants, inputs: { store: () => 0 } });
  const store = (value: number) => (value === 150 && run.cancel(), values.push(value));
  const { result } = ben.join(await ben.invitations(feed).next(), { inputs: { store } });
  await expect(result).rejects.toMatchObject({ reason: "Cancelled" });
  expect(values).toEqual(Array.from({ length: 151 }, (_, at) => at));
});

it("lets a timer cancel a sender that never waits", async () => {
  const [ann] = localAgents("ann", "ben");
  const run = ann.start(ticks, { participants: { clock: "ann", listener: "ben" } });
  setTimeout(() => run.cancel());
  await expect(run.result).rejects.toMatchObject({ reason: "Cancelled" });
});

it("ends in a test after the given number of iterations", async () => {
  const values: number[] = [];
  const played = fleet("ann", "ben").play(feed, {
    participants,
    inputs: () => ({ store: (value) => values.push(value) }),
    streamIterations: 3,
  });
  await expect(played).rejects.toThrow("the simulator ends a stream after 3 iterations");
  expect(values).toEqual([0, 1, 2]);
});

it("ends in a test also if its exit is never taken", async () => {
  const played = fleet("ann", "ben", "cy").play(total, {
    participants: { source: "ann", sink: "ben", auditor: "cy" },
    inputs: () => ({ count: Infinity, charge: (value) => value }),
  });
  await expect(played).rejects.toThrow("the simulator ends a stream after 1000 iterations");
});

it("runs as many iterations as its trial asks for", async () => {
  const trial = trialOf({ scripts: ticks.scripts, streamIterations: 70 });
  const { trace } = await runScenario(trial, swarm(1, { devices: 2, faults: [] }));
  expect(trace.filter(({ text }) => text.startsWith("receives Tick"))).toHaveLength(70);
});

it("names the current step if it is cancelled in a later segment", async () => {
  const [ann, ben] = localAgents("ann", "ben");
  const run = ann.start(feed, { participants, inputs: { store: () => 0 } });
  const store = (value: number) => (value === 70 && joined.cancel(), value);
  const joined = ben.join(await ben.invitations(feed).next(), { inputs: { store } });
  await expect(joined.result).rejects.toMatchObject({ where: { step: "Store" } });
  await expect(run.result).rejects.toMatchObject({ reason: "Cancelled" });
});

it("lets a receiver finish those iterations, although its sender never waits", async () => {
  const trial = trialOf({ scripts: ticks.scripts });
  const { ends, trace } = await runScenario(trial, swarm(1, { devices: 2, faults: [] }));
  expect(trace.filter(({ text }) => text.startsWith("receives Tick"))).toHaveLength(20);
  expect(ends[0]?.error).toMatchObject({ reason: "Cancelled", where: { step: "Next" } });
});

it.each([feed, ticks])("$name holds in the model checker and under faults", async ({ scripts }) => {
  expect(verify(scripts, { devices: {}, timeouts: "any", faults: 1 })).toMatchObject({
    holds: true,
    isExhaustive: true,
  });
  const first = seedOfRun();
  const trial = trialOf({ scripts, begin: () => ({ inputs: () => ({ store: () => 0 }) }) });
  const scenarios = Array.from({ length: sized(10, 300) }, (_, at) => swarm(first + at));
  const run = (scenario: Scenario) => runScenario(trial, scenario);
  expect((await runSeries(trial, scenarios, run)).broken.map(({ what }) => what)).toEqual([]);
});

it.each([1, 100])("gives peers 60 epochs at pace %i to confirm its result", async (pace) => {
  const [[ann, ben, cy], inputs] = [localAgents("ann", "ben", "cy"), { count: 1, charge: () => 0 }];
  const roles = { source: "ann", sink: "ben", auditor: "cy" };
  const source = ann.start(total, { participants: roles, inputs, pace });
  const auditor = cy.join(await cy.invitations(total).next(), { inputs });
  const sink = ben.join(await ben.invitations(total).next(), { inputs });
  await Promise.all([source.result, sink.result, auditor.result]);
  const notices = [];
  for await (const notice of auditor.events()) notices.push(notice);
  const after = notices.slice(notices.findIndex(({ kind }) => kind === "received"));
  const wait = after.find((notice) => notice.kind === "waiting");
  // The clock is real, so an epoch may end in between.
  expect([60 * pace - 1, 60 * pace]).toContain(wait && wait.deadline - wait.epoch);
});
