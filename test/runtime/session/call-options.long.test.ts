/** A call's options `onAbort`, `inputs` and `each`, on simulated devices. */
import { build } from "esbuild";
import { describe, expect, it } from "vitest";
import { ProtocolError, rejected } from "../../../dsl/index.ts";
import {
  Simulation,
  runScenario,
  runSeries,
  swarm,
  trialOf,
} from "../../../runtime/simulator/index.ts";
import type { Trial } from "../../../runtime/simulator/index.ts";
import { fleet } from "../../../runtime/simulator/testing.ts";
import { trip } from "../../fixtures/protocols/booking/generated/trip.protocol.ts";
import { orders } from "../../fixtures/protocols/sealed-ballot/generated/commit-reveal-orders.protocol.ts";
import { tickets } from "../../fixtures/protocols/sealed-ballot/generated/commit-reveal-tickets.protocol.ts";
import { sale } from "../../fixtures/protocols/sealed-ballot/generated/sale.protocol.ts";
import { trial as sealedBallot } from "../../fixtures/protocols/sealed-ballot/trial.ts";
import { estimate } from "../../fixtures/protocols/workers/generated/estimate.protocol.ts";
import { poll } from "../../fixtures/protocols/workers/generated/poll.protocol.ts";
import { survey } from "../../fixtures/protocols/workers/generated/survey.protocol.ts";
import { trial as workers } from "../../fixtures/protocols/workers/trial.ts";
import { seedOfRun, sized } from "../../seed.ts";

const fail = (error: unknown) => (): never => {
  throw error;
};

/** Answers only when it is no longer needed. */
const tooLate = ({ signal }: { signal: AbortSignal }) =>
  new Promise<never>((_, reject) => signal.addEventListener("abort", reject));

async function started(trial: Trial, devices: readonly string[]) {
  const world = new Simulation(1);
  world.addAccountWithDevices(devices);
  return { world, roles: await world.start(trial) };
}

function eventsIn(world: Simulation, device: string) {
  const { ledger } = world.device(device);
  return ledger.sessions().flatMap((session) => ledger.events({ session }));
}

describe('a call with onAbort: "absent"', () => {
  const participants = { agent: "a", airline: "b", hotel: "c" };
  const [Ask, Offer] = [() => "a bed", () => 80];
  const play = (guest: object, host: object) =>
    fleet("a", "b", "c").play(trip, {
      participants,
      actions: { agent: { Room: { Ask, ...guest } }, hotel: { Room: { Offer, ...host } } },
    });
  const storage = new ProtocolError({
    code: "Storage",
    what: "its database is full",
    todo: "Wait",
  });

  it("has the callee's result if nothing fails", async () => {
    expect((await play({}, {})).result).toBe("kept");
  });

  it.each([
    ["the first role's action throws", { Ask: fail(new Error("no")) }, {}],
    ["the last role's action throws", {}, { Offer: fail(new Error("no")) }],
    ["an action rejects later", {}, { Offer: () => Promise.reject(new Error("no")) }],
    ["an action throws a ProtocolError", {}, { Offer: fail(storage) }],
    ["a payload is invalid", {}, { Offer: () => 0.5 }],
    ["an action times out", {}, { Offer: tooLate }],
    ["a check rejects", {}, { Ask: { accept: () => rejected("Full", "no beds") } }],
    ["a check throws", { Offer: { accept: fail(new Error("no")) } }, {}],
  ])("continues at all roles if %s", async (_, guest, host) => {
    expect((await play(guest, host)).result).toBe("cancelled");
  });

  it.each(["a", "c"])("still ends if %s cancels the caller", async (canceller) => {
    const trial = trialOf({
      scripts: trip.scripts,
      actions: { agent: { Room: { Ask } }, hotel: { Room: { Offer: tooLate } } },
      begin: () => ({ participants, cancels: ({ id }) => (id === canceller ? 2 : undefined) }),
    });
    const { world, roles } = await started(trial, ["a", "b", "c"]);
    const ends = await world.run(roles);
    expect(ends.map(({ error }) => error?.reason)).toEqual(["Cancelled", "Cancelled", "Cancelled"]);
    expect(eventsIn(world, "b").map(({ step }) => step)).not.toContain("Booked");
  });
});

describe("a call's inputs", () => {
  it("are the same after a restart between the commitment and the opening", async () => {
    let asked = 0;
    const limits: Record<string, () => number> = { x: () => 10 * (asked += 1), y: () => 3 };
    const trial = trialOf({
      scripts: sale.scripts,
      begin: () => ({ inputs: ({ id }) => ({ limit: limits[id] ?? Number }) }),
    });
    const { world, roles } = await started(trial, ["x", "y"]);
    world.crash("y");
    await world.advanceTime(2);
    expect(eventsIn(world, "x").map(({ step }) => step)).toContain("Commit");
    world.crash("x");
    await world.heal();
    const ends = await world.run(roles);
    expect(asked).toBe(2);
    expect(ends.map(({ result }) => result)).toEqual(
      ["x", "y"].map(() => ({ price: 10, isApproved: true })),
    );
  });

  it("are in their own role's bundle only", async () => {
    const bundleOf = async (role: string) => {
      const entry = `test/fixtures/protocols/workers/generated/estimate.${role}.protocol.ts`;
      const { outputFiles } = await build({
        entryPoints: [entry],
        bundle: true,
        write: false,
        treeShaking: false,
        packages: "external",
        platform: "node",
      });
      return outputFiles[0]?.text;
    };
    expect(await bundleOf("master")).toContain("Split[member]");
    expect(await bundleOf("worker")).not.toContain("Split[member]");
  });

  it("must be passed where the contract says so, and nowhere else", async () => {
    const worker = { Map: { Sum: () => 1 } };
    const play = (actions: object) =>
      fleet("m", "x").play(survey, {
        participants: { master: "m", worker: ["x"] },
        actions: actions as never,
      });
    const master = { Count: () => [], Map: { inputs: () => ({}) } };
    await expect(play({ worker, master: { Count: () => [] } })).rejects.toThrow(
      "master has no inputs at 'Map'. Pass a function as actions.master.Map.inputs",
    );
    await expect(
      play({ master, worker: { Map: { ...worker.Map, inputs: () => ({}) } } }),
    ).rejects.toThrow("worker has no use for inputs at 'Map'. Remove actions.worker.Map.inputs");
  });
});

it("commit and reveal blames nobody for a value that its schema changes", async () => {
  const values = {
    a: { item: " x ", extra: 1, tags: { long: 1n, b: 2n }, price: 1 },
    b: { price: 2, count: 3, item: "y", tags: {}, note: undefined },
  };
  const { result, blamed } = await fleet("a", "b").play(orders, {
    participants: { member: ["a", "b"] },
    inputs: (device) => ({ value: device === "a" ? values.a : values.b }),
  });
  expect(blamed).toEqual([]);
  expect(result.map(({ payload }) => payload.value)).toEqual([
    { price: 100, item: "x", count: 1, tags: { long: 1n, b: 2n } },
    { price: 200, item: "y", count: 3, tags: {} },
  ]);
});

describe("commit and reveal with a random default", () => {
  const value = { price: 1, seats: [{}, {}] };
  const playing = (given: object) =>
    started(
      trialOf({ scripts: tickets.scripts, begin: () => ({ inputs: () => ({ value: given }) }) }),
      ["x", "y"],
    );

  it("reveals the committed value, also after a restart", async () => {
    const { world, roles } = await playing({ ...value, fee: 2 });
    world.crash("y");
    await world.advanceTime(2);
    expect(eventsIn(world, "x").map(({ step }) => step)).toContain("Commit");
    world.crash("x");
    await world.heal();
    const [x, y] = await world.run(roles);
    const seat = { id: expect.any(String) };
    const revealed = { payload: { value: { price: 100, seats: [seat, seat], fee: 200 } } };
    expect([x?.error, y?.error]).toEqual([undefined, undefined]);
    expect(x?.result).toMatchObject([revealed, revealed]);
    expect(y?.result).toEqual(x?.result);
  });

  it("fails before the commitment if a transform hides the default", async () => {
    const { world, roles } = await playing(value);
    const [x] = await world.run(roles);
    expect(x?.error).toMatchObject({ where: { step: "Opening" }, blamed: [] });
    expect(String(x?.error?.cause)).toContain("give that field a value");
    expect(eventsIn(world, "x").map(({ step }) => step)).not.toContain("Commit");
  });
});

describe("a call with each", () => {
  const participants = { master: "m", worker: ["x", "y", "z"] };
  const devices = ["m", "x", "y", "z"];
  const chunks = { x: [918_273_645], y: [20, 30], z: [400] };
  type Sum = (context: {
    self: string;
    Chunk: readonly number[];
    signal: AbortSignal;
  }) => number | Promise<number>;
  const sum: Sum = ({ Chunk }) => Chunk.length;
  const except =
    (odd: Record<string, Sum>): Sum =>
    (context) =>
      (odd[context.self] ?? sum)(context);
  const trialWith = (Sum: Sum) =>
    trialOf({
      scripts: estimate.scripts,
      actions: { master: { Split: () => chunks }, worker: { Map: { Sum } } },
      begin: () => ({ participants }),
    });
  const total = { of: ["x", "y"], sum: 3 };

  it("does not wait for a slow worker, and ends its action", async () => {
    const signals: AbortSignal[] = [];
    const slow: Sum = (context) => (signals.push(context.signal), tooLate(context));
    const { world, roles } = await started(trialWith(except({ z: slow })), devices);
    const ends = await world.run(roles);
    expect(ends.map(({ result }) => result)).toEqual(devices.map(() => total));
    expect(signals.map(({ aborted }) => aborted)).toEqual([true]);
    expect(world.scheduler.epoch).toBeLessThan(10);
  });

  it("does not wait for a crashed worker, which learns the result when it is back", async () => {
    const { world, roles } = await started(trialWith(sum), devices);
    world.crash("z");
    await world.advanceTime(3);
    const completed = eventsIn(world, "m").filter(({ step }) => step === "completed.worker");
    expect(completed.map(({ author }) => author).toSorted()).toEqual(["x", "y"]);
    await world.heal();
    expect((await world.run(roles)).map(({ result }) => result)).toEqual(devices.map(() => total));
  });

  it("gives each member its own params, and keeps the inputs off the ledger", async () => {
    const indexes = new Map<string, unknown>();
    const note: Sum = (context) => (indexes.set(context.self, Reflect.get(context, "params")), 1);
    const { world, roles } = await started(trialWith(note), devices);
    await world.run(roles);
    expect(indexes.get("x")).toEqual({ index: 0 });
    expect(indexes.get("y")).toEqual({ index: 1 });
    const bytes = eventsIn(world, "m").map(({ payload }) => JSON.stringify(payload));
    expect(bytes.join()).not.toContain(String(chunks.x[0]));
  });

  describe("whose inputs hang for one member", () => {
    type Inputs = (context: { signal: AbortSignal }) => object | Promise<object>;
    async function hanging(at: "master" | "worker", slow: string, isHeld = false) {
      const signals: AbortSignal[] = [];
      const hang: Inputs = (context) => (signals.push(context.signal), tooLate(context));
      const inputsOf = (role: string, id: string): Inputs =>
        role === at && id === slow ? hang : () => ({});
      const counts: unknown[] = [];
      const trial = trialOf({
        scripts: poll.scripts,
        actions: {
          master: {
            Map: { inputs: (context) => inputsOf("master", context.member)(context) },
            Who: async (context) => {
              counts.push(context.Map.map(({ member }) => member));
              return isHeld && counts.length === 1
                ? tooLate(context)
                : context.Map.map(({ member }) => member);
            },
          },
          worker: {
            Map: { inputs: (context) => inputsOf("worker", context.self)(context), Sum: sum },
          },
        },
        begin: () => ({ participants }),
      });
      return { ...(await started(trial, devices)), signals, counts };
    }

    it.each([
      ["master", "x", ["y", "z"]],
      ["master", "z", ["x", "y"]],
      ["worker", "z", ["x", "y"]],
    ] as const)("at the %s, for %s, completes without it", async (at, slow, others) => {
      const { world, roles, signals } = await hanging(at, slow);
      const ends = await world.run(roles);
      expect(ends.map(({ result }) => result)).toEqual(devices.map(() => others));
      expect(signals.map(({ aborted }) => aborted)).toEqual([true]);
      expect(world.scheduler.epoch).toBeLessThan(10);
    });

    it("does not ask for them again after a restart", async () => {
      const { world, roles, signals, counts } = await hanging("master", "x", true);
      await world.advanceTime(3);
      world.crash("m");
      await world.heal();
      const ends = await world.run(roles);
      expect(ends.map(({ result }) => result)).toEqual(devices.map(() => ["y", "z"]));
      expect([signals.length, counts.length]).toEqual([1, 2]);
    });

    it("times out at the call's deadline if the quorum needs it", async () => {
      const { world, roles, signals } = await hanging("master", "x");
      world.crash("z");
      await world.advanceTime(12);
      expect(signals.map(({ aborted }) => aborted)).toEqual([true]);
      await world.heal();
      const master = (await world.run(roles)).find(({ role }) => role === "master");
      expect(master?.error).toMatchObject({ code: "Timeout", missing: ["x", "z"] });
    });
  });

  it("leaves out a worker whose action throws", async () => {
    const { world, roles } = await started(
      trialWith(except({ z: fail(new Error("no")) })),
      devices,
    );
    expect((await world.run(roles)).map(({ result }) => result)).toEqual(devices.map(() => total));
  });

  it("aborts at once when the quorum is out of reach", async () => {
    const broken = fail(new Error("no"));
    const Sum = except({ x: broken, y: broken, z: tooLate });
    const { world, roles } = await started(trialWith(Sum), devices);
    const master = (await world.run(roles)).find(({ role }) => role === "master");
    expect(master?.error?.what).toBe(
      "2 of the 3 sessions of sample must complete, and too many have failed",
    );
    expect(world.scheduler.epoch).toBeLessThan(10);
  });

  it("continues at the deadline with the sessions that completed, if it is optional", async () => {
    const { result, epochs } = await fleet(...devices).play(survey, {
      participants,
      actions: {
        master: {
          Map: { inputs: ({ member }) => ({ chunk: member === "x" ? [1] : [2, 3] }) },
          Count: ({ Map }) => Map.map(({ result: each }) => each),
        },
        worker: { Map: { Sum: except({ z: tooLate }) } },
      },
    });
    expect(result).toEqual([1, 2]);
    expect(epochs).toBeGreaterThanOrEqual(10);
    expect(epochs).toBeLessThan(20);
  });

  it("collects the same sessions after a restart, though more have completed since", async () => {
    const seen: unknown[] = [];
    const trial = trialOf({
      scripts: survey.scripts,
      actions: {
        master: {
          Map: { inputs: () => ({}) },
          Count: (context) => {
            seen.push(context.Map.map(({ member }) => member));
            return seen.length === 1 ? tooLate(context) : [];
          },
        },
        worker: { Map: { Sum: sum } },
      },
      begin: () => ({ participants }),
    });
    const { world, roles } = await started(trial, devices);
    world.crash("z");
    await world.advanceTime(12);
    world.crash("m");
    await world.heal();
    await world.run(roles);
    expect(seen).toEqual([
      ["x", "y"],
      ["x", "y"],
    ]);
  });
});

it.each(Object.entries({ workers, sealedBallot }))(
  "%s keeps its properties under random faults",
  { timeout: 1e8 },
  async (_, trial) => {
    const seed = seedOfRun();
    const scenarios = Array.from({ length: sized(8, 1000) }, (__, run) => swarm(seed + run));
    const { broken, ends } = await runSeries(trial, scenarios, (each) => runScenario(trial, each));
    expect(broken.map(({ what, first }) => `${what}: ${JSON.stringify(first.scenario)}`)).toEqual(
      [],
    );
    expect(ends.get("a result")).toBeGreaterThan(scenarios.length);
  },
);
