/** Streams that pass several segments, in the simulator and between `localAgents`. */
import { setImmediate as nextTurn } from "node:timers/promises";
import { expect, it, vi } from "vitest";
import { changedBody } from "../../../dsl/projection/script.ts";
import type { Script, ScriptNode } from "../../../dsl/projection/script.ts";
import { DeviceAgent, localAgents, virtualClock } from "../../../runtime/index.ts";
import type { Notice } from "../../../runtime/index.ts";
import { recentSessions } from "../../../runtime/ledger/live.ts";
import { runScenario, swarm } from "../../../runtime/simulator/index.ts";
import { faultKinds } from "../../../runtime/simulator/runs/scenario.ts";
import type { Trial } from "../../../runtime/simulator/index.ts";
import { Chance } from "../../../runtime/simulator/world/chance.ts";
import { watched } from "../../hosts/server/shop.ts";
import { feed } from "../../fixtures/protocols/feed/generated/feed.protocol.ts";
import { pulse } from "../../fixtures/protocols/feed/generated/pulse.protocol.ts";
import { rooms } from "../../fixtures/protocols/feed/generated/rooms.protocol.ts";
import { ticks } from "../../fixtures/protocols/feed/generated/ticks.protocol.ts";
import { total } from "../../fixtures/protocols/feed/generated/total.protocol.ts";
import { withSegmentsOf } from "../../fixtures/protocols/feed/short.ts";
import { idleClock } from "../../idle-clock.ts";
import { seedOfRun, sized } from "../../seed.ts";

const first = seedOfRun();
const seeds = Array.from({ length: sized(12, 400) }, (_, at) => first + at);
const TIMEOUT = sized(120_000, 1e9);
const upTo = (count: number) => Array.from({ length: count }, (_, at) => at);
const participants = { sensor: "ann", log: "ben" };

/** The protocol with one role's nodes changed on every device that plays it. */
function edited<P extends { readonly scripts: Readonly<Record<string, Script>> }>(
  protocol: P,
  role: string,
  change: (node: ScriptNode) => readonly ScriptNode[],
): P {
  const script = protocol.scripts[role];
  const steps = changedBody(script?.steps ?? [], (body) => body.flatMap(change));
  return { ...protocol, scripts: { ...protocol.scripts, [role]: { ...script, steps } } };
}

/** The protocol with one more step at the end of each of the role's iterations. */
function withMix<P extends { readonly scripts: Readonly<Record<string, Script>> }>(
  protocol: P,
  role: string,
  mix: ScriptNode,
): P {
  const { scripts } = edited(protocol, role, (node) =>
    node.instruction === "Again" ? [mix, node] : [node],
  );
  const streams = scripts[role]?.streams?.map((each) => ({
    ...each,
    steps: [...each.steps, "Mix"],
  }));
  return { ...protocol, scripts: { ...scripts, [role]: { ...scripts[role], streams } } };
}

it("agrees on what everyone has computed, although a restart skips the first segments", async () => {
  const mix = { instruction: "Compute", label: "Mix", given: [], action: () => 1 } as ScriptNode;
  const { scripts } = withMix(withMix(withSegmentsOf(2, rooms), "agency", mix), "hotel", mix);
  const begin: Trial["begin"] = () => ({
    inputs: (_, time) => ({
      count: 8,
      book: (turn: number) =>
        new Promise((resolve) => time.at(time.epoch() + 1, () => resolve(turn))),
      cancel: () => 0,
      saw: () => 0,
    }),
  });
  const faults = [{ kind: "crash", devices: ["alice"], at: 5, until: 6 }] as const;
  const scenario = { ...swarm(1, { devices: 2, threshold: 2, faults: [] }), faults };
  const { ends, trace } = await runScenario({ scripts, begin }, scenario);
  expect(trace.map(({ text }) => text)).toContain("restarts");
  expect(ends.map(({ error }) => error)).toEqual([undefined, undefined]);
});

it("ends for a role outside the stream, when a sender's abort had to wait for disk space", async () => {
  const inputs = () => ({ count: 9, charge: (value: number) => value });
  const trial: Trial = { scripts: total.scripts, begin: () => ({ inputs }) };
  const faults = [
    { kind: "full", devices: ["alice"], at: 0, until: 2 },
    { kind: "crash", devices: ["bob"], at: 0 },
  ] as const;
  // With this seed, the disk is full before the first message.
  const scenario = { ...swarm(1_901_472_065, { devices: 3, faults: [] }), faults, healed: 3 };
  const { ends, broken } = await runScenario(trial, scenario);
  expect(broken).toEqual([]);
  expect(ends).toMatchObject([
    { role: "source", error: { code: "Storage" } },
    { role: "auditor", error: { code: "Aborted" } },
  ]);
});

it(
  "gives the right total under faults, or an abort that blames nobody wrongly",
  async () => {
    const inputs = () => ({ count: 9, charge: (value: number) => value });
    const trial: Trial = { scripts: withSegmentsOf(2, total).scripts, begin: () => ({ inputs }) };
    const results: unknown[] = [];
    for (const seed of seeds) {
      const faults = faultKinds.filter((kind) => kind !== "corrupt");
      const { ends, broken } = await runScenario(trial, swarm(seed, { devices: 3, faults }));
      expect(broken, `seed ${seed}`).toEqual([]);
      results.push(...ends.flatMap(({ result }) => result ?? []));
    }
    expect(results.length).toBeGreaterThan(seeds.length / 2);
    expect(results).toEqual(results.map(() => ({ value: 36 })));
  },
  TIMEOUT,
);

it(
  "keeps the built-in properties with a quorum, and with devices that lie",
  async () => {
    let most = 0;
    const inputs = () => ({ store: (turn: number) => (most = Math.max(most, turn)) });
    const { scripts } = withSegmentsOf(3, pulse);
    for (const seed of seeds) {
      const scenario = swarm(seed, { devices: 4 });
      const { broken } = await runScenario({ scripts, begin: () => ({ inputs }) }, scenario);
      expect(broken, `seed ${seed}`).toEqual([]);
    }
    expect(most).toBeGreaterThan(15);
  },
  TIMEOUT,
);

it(
  "keeps exactly the rooms that were counted, or none if the stream fails",
  async () => {
    const faults = faultKinds.filter((kind) => kind !== "corrupt" && kind !== "full");
    const outcomes = new Set<boolean>();
    for (const seed of seeds) {
      const [booked, seen] = [new Set<number>(), new Set<number>()];
      const trial: Trial = {
        scripts: withSegmentsOf(2, rooms).scripts,
        begin: () => ({
          cancels: ({ id }) =>
            new Chance(seed, "cancel", id).happens(0.2) ? seed % 40 : undefined,
          inputs: (_, time) => ({
            count: 8,
            book: (turn: number) => {
              booked.add(turn);
              const due =
                time.epoch() + (new Chance(seed, "slow", String(turn)).happens(0.3) ? 12 : 1);
              return new Promise((resolve) => time.at(due, () => resolve(turn)));
            },
            cancel: (turn: number) => booked.delete(turn),
            saw: (turn?: number) => (turn === undefined ? 0 : seen.add(turn).size),
          }),
        }),
      };
      const scenario = swarm(seed, { devices: 2, threshold: 2, faults });
      const { ends, broken, trace } = await runScenario(trial, scenario);
      const story = trace.map(({ epoch, device, text }) => `${epoch} ${device} ${text}`).join("; ");
      expect(broken.filter(({ property }) => property !== "reasons")).toEqual([]);
      if (ends.length < 2 || ends.some(({ error }) => error?.reason === "InDoubt")) continue;
      const isDone = ends.find(({ role }) => role === "agency")?.error === undefined;
      outcomes.add(isDone);
      expect(booked, `seed ${seed}: ${story}`).toEqual(isDone ? seen : new Set());
    }
    expect(outcomes.size).toBe(2);
  },
  TIMEOUT,
);

it("forgets old segments, and shows one session to observers", async () => {
  const [[ann, ben], protocol] = [localAgents("ann", "ben"), withSegmentsOf(4, feed)];
  const run = ann.start(protocol, { participants, inputs: { store: () => 0 } });
  const sessions: number[] = [];
  const store = (value: number) => {
    if (value === 200) run.cancel();
    return sessions.push(recentSessions(ben.ledger).length);
  };
  const joined = ben.join(await ben.invitations(protocol).next(), { inputs: { store } });
  const error = joined.result.catch((thrown: { what: string }) => thrown.what);
  const notices: Notice[] = [];
  for await (const notice of joined.events()) notices.push(notice);
  expect(await error).toBe(
    'the session was aborted by ann, for the reason "Aborted: this device cancelled its part"',
  );
  expect(Math.max(...sessions)).toBeLessThan(12);
  expect(new Set(notices.map(({ session }) => session))).toEqual(new Set([run.session.id]));
  expect(notices.filter(({ kind }) => kind === "computed").length).toBeGreaterThan(400);
  expect(notices.filter(({ kind }) => kind === "aborted" || kind === "returned")).toHaveLength(1);
});

it("holds a sender that never waits two segments ahead of its receiver", async () => {
  const [[ann, ben], protocol] = [localAgents("ann", "ben"), withSegmentsOf(4, ticks)];
  const run = ann.start(protocol, { participants: { clock: "ann", listener: "ben" } });
  const written = () =>
    ann.ledger.state
      .sessions()
      .flatMap(({ id }) => ann.ledger.events({ session: id, step: "Tick" }));
  await expect.poll(() => run.latest()).toMatchObject({ kind: "waiting", from: ["ben"] });
  expect(written()).toHaveLength(8);
  const joined = ben.join(await ben.invitations(protocol).next(), {});
  let received = 0;
  for await (const { kind } of joined.events())
    if (kind === "received" && (received += 1) === 40) run.cancel();
  expect(received).toBeGreaterThanOrEqual(40);
});

/** `localAgents` whose epochs are short, because a stream waits ten of them for a member that lags. */
function monitorAndNodes() {
  const time = idleClock(20);
  const quick = ({ device, ledger }: DeviceAgent) =>
    new DeviceAgent({ device, ledger, time: { ...time, epochMs: 1000 } });
  const [m, a, b, c] = localAgents("m", "a", "b", "c");
  return [quick(m), quick(a), quick(b), quick(c)] as const;
}

it("continues without a member, and tells it when it has fallen too far behind", async () => {
  const [monitor, ...nodes] = monitorAndNodes();
  const protocol = withSegmentsOf(1, pulse);
  let turns = 0;
  const inputs = { store: (turn: number) => (turns = turn) };
  const run = monitor.start(protocol, {
    participants: { monitor: "m", node: ["a", "b", "c"] },
    inputs,
  });
  const invitations = await Promise.all(nodes.map((node) => node.invitations(protocol).next()));
  const join = (at: 0 | 1 | 2) => nodes[at].join(invitations[at] ?? run.session, { inputs });
  join(0);
  join(1);
  await vi.waitFor(() => expect(turns).toBeGreaterThan(30), 60_000);
  expect(recentSessions(monitor.ledger).length).toBeLessThan(25);
  await expect(join(2).result).rejects.toThrow("this device has fallen so far behind");
  const before = turns;
  await vi.waitFor(() => expect(turns).toBeGreaterThan(before + 5), 60_000);
  run.cancel();
}, 120_000);

it("tells a slow member that it was left behind, and not that its peers are silent", async () => {
  const [monitor, ...nodes] = monitorAndNodes();
  const protocol = withSegmentsOf(1, pulse);
  let turns = 0;
  const inputs = { store: (turn: number) => (turns = turn) };
  const stall = async ({ turn }: { turn: number }) => {
    if (turn === 3) await vi.waitFor(() => expect(turns).toBeGreaterThan(25), 100_000);
  };
  const slow = withMix(protocol, "node", {
    instruction: "Compute",
    label: "Mix",
    action: stall,
  });
  const steps = slow.scripts.node.recursions.map((each) => ({
    ...each,
    steps: [...each.steps, "Mix"],
    ends: ["Mix"],
  }));
  Object.assign(slow.scripts.node, { recursions: steps });
  const run = monitor.start(protocol, {
    participants: { monitor: "m", node: ["a", "b", "c"] },
    inputs,
  });
  const runs = nodes.map(async (node, at) => {
    const own = at === 2 ? slow : protocol;
    return node.join(await node.invitations(own).next(), { inputs });
  });
  await expect((await runs[2])?.result).rejects.toThrow("this device has fallen so far behind");
  run.cancel();
}, 120_000);

it("continues without a single device whose steps are all optional, and forgets", async () => {
  const [ann] = localAgents("ann", "ben");
  const hasty = edited(withSegmentsOf(1, rooms), "agency", (node) =>
    node.label === "Room"
      ? [{ ...node, within: 1, delay: undefined } as unknown as ScriptNode]
      : [node],
  );
  const time = virtualClock();
  const agent = new DeviceAgent({ device: ann.device, ledger: ann.ledger, time });
  let most = 0;
  const saw = () => (most = Math.max(most, recentSessions(ann.ledger).length));
  const inputs = { count: 40, book: () => 0, cancel: () => 0, saw };
  const run = watched(
    agent.start(hasty, { participants: { agency: "ann", hotel: "ben" }, inputs }).result,
  );
  while (!run.isOver) {
    await nextTurn();
    time.advanceTo(time.epoch() + 1);
  }
  expect(run.error).toBeUndefined();
  expect(most).toBeLessThan(24);
});

it("blames a step that is out of order in a later segment", async () => {
  const [[ann, ben], protocol] = [localAgents("ann", "ben"), withSegmentsOf(2, total)];
  // Source skips its wait for Sum from the second segment on.
  const hasty = edited(protocol, "source", (node) =>
    node.label === "Sum"
      ? [
          {
            ...node,
            onTimeout: "absent",
            within: ({ turn }: { turn: number }) => (turn < 3 ? 600 : 1),
          } as ScriptNode,
        ]
      : [node],
  );
  const countOf = (step: string) =>
    ben.ledger.state.sessions().flatMap(({ id }) => ben.ledger.events({ session: id, step }))
      .length;
  const charge = async (value: number) => {
    if (value === 3) await expect.poll(() => countOf("More") - countOf("Sum")).toBeGreaterThan(0);
    return value;
  };
  const inputs = { count: 9, charge };
  const run = ann.start(hasty, {
    participants: { source: "ann", sink: "ben", auditor: "ben" },
    inputs,
  });
  const { result } = ben.join(await ben.invitations(protocol).next(), { inputs });
  await expect(result).rejects.toMatchObject({ blamed: [{ device: "ann", reason: "TooSoon" }] });
  run.cancel();
});

it.each([
  [1, 6],
  [5, 8],
])(
  "fails when devices compute different values in iteration %i of an endless stream",
  async (turn, stored) => {
    const [ann, ben] = localAgents("ann", "ben");
    const computing = (role: string, value: number) => {
      let count = 0;
      const action = () => ((count += 1) === turn + 1 ? value : 0);
      const mix = { instruction: "Compute", label: "Mix", given: [], action } as ScriptNode;
      return withMix(withSegmentsOf(2, feed), role, mix);
    };
    const values: number[] = [];
    const inputs = { store: (value: number) => (value > 20 && run.cancel(), values.push(value)) };
    const run = ann.start(computing("sensor", 1), { participants, inputs });
    const own = computing("log", 2);
    const { result } = ben.join(await ben.invitations(own).next(), { inputs });
    const errors = await Promise.all(
      [run.result, result].map((each) => each.catch((error: { code: string }) => error.code)),
    );
    expect(errors).toContain("Disagreement");
    expect(values).toEqual(upTo(stored));
  },
);
