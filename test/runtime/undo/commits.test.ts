/** Which steps a commit point makes final, under both outcome rules. */
import { describe, expect, it, onTestFinished, vi } from "vitest";
import { ask, rejected } from "../../../index.ts";
import type { Prompt } from "../../../index.ts";
import { doubtOf } from "../../../runtime/index.ts";
import { Journal } from "../../../runtime/session/journal/journal.ts";
import { authenticatedStamps, stampOf } from "../../../runtime/session/undo/commit-clock.ts";
import { Thread } from "../../../runtime/session/undo/commit-thread.ts";
import { Commits } from "../../../runtime/session/undo/commits.ts";
import { Sites } from "../../../runtime/session/undo/undo-contexts.ts";
import { runScenario } from "../../../runtime/simulator/runs/run-scenario.ts";
import { fleet } from "../../../runtime/simulator/testing.ts";
import { trialOf } from "../../../runtime/simulator/trial.ts";
import { beside } from "../../fixtures/protocols/commits/generated/beside.protocol.ts";
import { nightly } from "../../fixtures/protocols/commits/generated/nightly.protocol.ts";
import { relayed } from "../../fixtures/protocols/commits/generated/relayed.protocol.ts";
import { tender } from "../../fixtures/protocols/commits/generated/tender.protocol.ts";
import { withSegmentsOf } from "../../fixtures/protocols/feed/short.ts";
import { World } from "../../hosts/device/world/world.ts";

const participants = { hotel: "hotel", agency: "agency", bank: "bank" } as const;

function fails(): never {
  throw new Error("out of order");
}

function setUp() {
  const undone: string[] = [];
  const undo = (_: number, { step }: { step: string }) => void undone.push(step);
  const effect = { run: () => 1, undo };
  const actions = {
    hotel: { Room: effect, Towels: effect },
    agency: { Bill: effect, Done: fails },
    bank: { Paid: effect },
  };
  onTestFinished(() => void vi.restoreAllMocks());
  return { world: fleet("hotel", "agency", "bank"), undone, undo, effect, actions };
}

async function promptOf<Asked extends Pick<Prompt, "step">>(run: {
  prompts(): AsyncIterable<Asked>;
}): Promise<Asked> {
  for await (const prompt of run.prompts()) return prompt;
  throw new Error("the run has ended without a prompt");
}

describe.each([{}, { server: "hotel" }, { server: "agency" }, { server: "bank" }])(
  "with %o",
  (rule) => {
    const setting = { participants, ...rule };

    it("keeps the steps that lead to it, although its receiver rejects it", async () => {
      const { world, undone, actions } = setUp();
      const agency = { ...actions.agency, Paid: { accept: () => rejected("Short", "too little") } };
      await expect(
        world.play(relayed, { ...setting, actions: { ...actions, agency } }),
      ).rejects.toMatchObject({ reason: "Rejected" });
      expect(undone).toEqual(["Towels"]);
    });

    it("keeps nothing if it is never sent", async () => {
      const { world, undone, actions } = setUp();
      await expect(
        world.play(relayed, { ...setting, actions: { ...actions, bank: { Paid: fails } } }),
      ).rejects.toMatchObject({ reason: "ActionFailed" });
      expect(undone.toSorted()).toEqual(["Bill", "Room", "Towels"]);
    });

    it("reaches out of a call, but not into a parallel block whose messages it has seen", async () => {
      const { world, undone, undo, effect, actions } = setUp();
      const bank = { Bill: effect, Pay: { Paid: { run: ask, undo } } };
      const { runs } = await world.start(beside, {
        ...setting,
        onFailure: "abort",
        actions: { hotel: actions.hotel, bank, agency: { Done: fails } },
      });
      await world.skip(5);
      await world.restart("hotel");
      await (await promptOf(runs.bank)).answer(1);
      await world.skip(60);
      expect(undone.toSorted()).toEqual(["Bill", "Towels"]);
    });

    it("is decided alike by all if it crosses a cancellation", async () => {
      const { world, undone, undo, actions } = setUp();
      const { runs } = await world.start(relayed, {
        ...setting,
        actions: { ...actions, bank: { Paid: { run: ask, undo } } },
      });
      const prompt = await promptOf(runs.bank);
      await world.offline("bank");
      await prompt.answer(1);
      runs.hotel.cancel();
      await world.skip(1);
      await world.online("bank");
      await world.skip(60);
      const counts = (rule.server ?? "bank") === "bank";
      expect(undone.toSorted()).toEqual(counts ? ["Towels"] : ["Bill", "Paid", "Room", "Towels"]);
    });

    it("undoes the iterations that ran ahead of it, across segments and restarts", async () => {
      const { world } = setUp();
      const open = new Set<number>();
      const Room = {
        run: ({ turn }: { turn: number }) => (open.add(turn), turn),
        undo: (turn: number) => open.delete(turn),
      };
      const { runs } = await world.start(withSegmentsOf(2, nightly), {
        ...setting,
        actions: { hotel: { Room }, bank: { Paid: ask } },
      });
      for (let night = 0; night < 9; night += 1) {
        await (await promptOf(runs.bank)).answer(night);
        await world.skip(1);
        if (night % 3 === 2) await world.restart(night === 5 ? "bank" : "hotel");
      }
      expect(open.size).toBeGreaterThan(9);
      runs.agency.cancel();
      await world.skip(60);
      expect([...open]).toEqual([0, 1, 2, 3, 4, 5, 6, 7, 8]);
    });
  },
);

it("keeps only the contributions that its sender counted", async () => {
  const { world } = setUp();
  const undone: number[] = [];
  const Room = { run: ask, undo: (room: number) => undone.push(room) };
  const { runs } = await world.start(tender, {
    participants: { hotel: ["hotel", "agency"], bank: "bank" },
    actions: { hotel: { Room }, bank: { Paid: () => 1, Done: fails } },
  });
  const late = await promptOf(runs.agency);
  await world.offline("agency");
  await late.answer(2);
  await (await promptOf(runs.hotel)).answer(1);
  await world.skip(1);
  await world.online("agency");
  await world.skip(60);
  expect(undone).toEqual([2]);
});

it("binds a sender that leaves its receiver's steps out of its record", async () => {
  const { world, undone, actions } = setUp();
  const sending = Reflect.get(Thread.prototype, "sending");
  vi.spyOn(Thread.prototype, "sending").mockImplementation(function (this: Thread, ...given) {
    return given[1] === "Paid" ? given[0].writer : sending.apply(this, given);
  });
  await expect(world.play(relayed, { participants, actions })).rejects.toMatchObject({
    reason: "ActionFailed",
  });
  expect(undone.toSorted()).toEqual(["Paid", "Room", "Towels"]);
});

it("ignores a stamp that a peer has raised", () => {
  const stamp = stampOf("secret", "main", 1);
  expect(authenticatedStamps("secret", { main: stamp })).toEqual({ main: stamp });
  expect(authenticatedStamps("secret", { main: `f${stamp.slice(1)}`, other: stamp })).toEqual({});
});

it("holds as many steps and journal entries after ten times the iterations", async () => {
  const { effect } = setUp();
  const [prune, recover] = [
    vi.spyOn(Sites.prototype, "prune"),
    vi.spyOn(Journal.prototype, "recover"),
  ];
  const sizesAfter = async (nights: number) => {
    const world = fleet("hotel", "agency", "bank");
    const Paid = ({ turn }: { turn: number }) => turn;
    const { runs } = await world.start(withSegmentsOf(2, nightly), {
      participants,
      parties: true,
      actions: { hotel: { Room: { ...effect, run: ask } }, bank: { Paid } },
    });
    for (let night = 0; night < nights; night += 1)
      await (await promptOf(runs.hotel)).answer(night);
    const steps = (prune.mock.contexts.at(-1) as Sites).sessions.length;
    await world.restart("hotel");
    return { steps, entries: (recover.mock.contexts.at(-1) as Journal).keys.length };
  };
  const [short, long] = [await sizesAfter(12), await sizesAfter(120)];
  expect(long.steps).toBeLessThanOrEqual(short.steps);
  expect(long.entries).toBeLessThan(3 * short.entries);
});

it("is a property of simulated runs", async () => {
  const trial = trialOf({ scripts: relayed.scripts, actions: setUp().actions });
  const scenario = {
    seed: 1,
    strategy: "random",
    devices: ["a", "b", "c"],
    threshold: 2,
    network: {},
    faults: [],
    healed: 0,
  } as const;
  const broken = async () =>
    (await runScenario(trial, scenario)).broken.flatMap(({ property, what }) =>
      property === "finality" ? what : [],
    );
  expect(await broken()).toEqual([]);
  vi.spyOn(Commits.prototype, "isFinal").mockReturnValue(false);
  expect(await broken()).toContain("hotel undid Room, which Paid had made final");
});

describe("a device that is restored to the middle of an action", () => {
  /** The bank's `Paid` decides how far the session gets before the restore. */
  async function restored(kind: string, Paid: () => Promise<number>) {
    const { undone, actions } = setUp();
    const world = new World();
    const names = { ...participants } as Record<keyof typeof participants, string>;
    if (kind === "account") await world.account(["hotel", "agency", "bank"]);
    else {
      await world.account(["hotel"]);
      for (const name of ["agency", "bank"] as const)
        names[name] = await (await world.account([name])).card();
    }
    const others = { agency: { ...actions.agency, Done: () => 1 }, bank: { Paid } };
    for (const name of ["agency", "bank"])
      world.home(name).handle(relayed, () => ({ actions: others }), { with: ["contact"] });
    let backup = world.backup("hotel");
    const run = () => ((backup = world.backup("hotel")), 1);
    const hotel = { ...actions.hotel, Room: { ...actions.hotel.Room, run } };
    world.home("hotel").start(relayed, { participants: names, actions: { hotel } });
    await world.pass(5);
    world.crash("bank");
    world.restore("hotel", backup);
    const orphans: string[] = [];
    const home = await world.open("hotel", { onOrphan: ({ step }) => void orphans.push(step) });
    home.handle(relayed, () => ({ actions: { hotel: actions.hotel } }));
    await world.pass(30);
    return { undone, orphans };
  }
  const never = () => new Promise<number>(() => undefined);

  it("keeps its effect if the session has completed since", async () => {
    const fates = await restored("account", async () => 1);
    expect(fates).toEqual({ undone: [], orphans: [] });
  });

  it.each(["account", "contacts"])(
    "reports its effect, which a commit point may have followed (%s)",
    async (kind) => {
      expect(await restored(kind, never)).toEqual({ undone: [], orphans: ["Room"] });
    },
  );
});

describe.each(["undo", "once"])("a step with %s, whose committer is gone,", (kind) => {
  it.each(["keep", "undo"] as const)(
    "is in doubt until the application chooses to %s",
    async (choice) => {
      const { undone, undo, actions } = setUp();
      const world = new World();
      await world.account(["hotel", "agency", "bank"]);
      world.home("agency").handle(relayed, () => ({ actions: { agency: actions.agency } }));
      world.home("bank").handle(relayed, () => ({
        actions: { bank: { Paid: () => new Promise<number>(() => undefined) } },
      }));
      const hotel = kind === "undo" ? actions.hotel : { Room: () => 1, Towels: () => 1 };
      const run = world.home("hotel").start(relayed, {
        participants,
        actions: { hotel },
        onOrphan: (orphan) => undo(1, orphan),
      });
      await world.pass(5);
      world.crash("bank");
      run.cancel();
      await world.pass(5);
      const doubt = doubtOf(world.devices.get("hotel")?.errors[0]);
      expect([undone, doubt?.missing]).toEqual([["Towels"], ["bank"]]);
      doubt?.settle(choice);
      await world.pass(5);
      expect(undone).toEqual(choice === "keep" ? ["Towels"] : ["Towels", "Room"]);
    },
  );
});
