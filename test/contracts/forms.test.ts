/** Actions for empty messages, side effects without a value, and an abort in a parallel block. */
import { once } from "node:events";
import { describe, expect, it } from "vitest";
import { ask } from "../../index.ts";
import { ignoringFailures, mapPayloads } from "../../runtime/simulator/edit.ts";
import { runScenario, swarm, trialOf } from "../../runtime/simulator/index.ts";
import { fleet } from "../../runtime/simulator/testing.ts";
import { verify } from "../../runtime/verify/verify.ts";
import { World } from "../hosts/device/world/world.ts";
import { officeOf, refused } from "../hosts/server/workflows/office.ts";
import { sized } from "../seed.ts";
import { pickup } from "./forms/generated/pickup.protocol.ts";
import { reminder } from "./forms/generated/reminder.protocol.ts";
import { trip } from "./forms/generated/trip.protocol.ts";

const tooLate = ({ signal }: { signal: AbortSignal }) => once(signal, "abort");
const RULES = [{}, { parties: true }, { server: "app" }];

describe("an empty message", () => {
  const participants = { rider: "ann", dispatch: "app" } as const;
  const closing = (seen: unknown[]) => ({
    Close: ({ Cancel }: { Cancel?: unknown }) => seen.push(Cancel),
  });

  it.each([
    ["at once without an action", {}, {}],
    ["without its action's answer", { Cancel: async () => ({ why: "private" }) }, {}],
    ["only if its action returns in time", { Cancel: tooLate }, undefined],
  ])("is sent %s", async (_, rider, received) => {
    const seen: unknown[] = [];
    const actions = { rider, dispatch: closing(seen) };
    await fleet("ann", "app").play(pickup, { participants, actions, actionTimeout: 1 });
    expect(seen).toEqual([received]);
  });

  it.each(RULES)("gives its action's answer to undo after a restart, with %j", async (rule) => {
    const log: unknown[] = [];
    const Reserve = {
      run: () => (log.push("reserve"), "car 7"),
      undo: (car: unknown) => log.push(car),
    };
    const devices = fleet("ann", "app");
    const actions = { rider: { Cancel: ask }, dispatch: { Reserve } };
    const { runs } = await devices.start(pickup, { ...rule, participants, actions });
    await devices.skip("5s");
    await devices.restart("app");
    runs.app.cancel();
    await devices.skip("5s");
    expect(log).toEqual(["reserve", "car 7"]);
  });

  it.each(["an object", "a function"])("is a stored prompt, with actions from %s", async (form) => {
    const seen: unknown[] = [];
    const actions = { rider: { Cancel: ask }, dispatch: closing(seen) };
    const office = await officeOf("SQLite", pickup, {
      actions: form === "an object" ? actions : () => actions,
    });
    await office.service.start({ id: "ride" });
    expect(await office.steps()).toEqual(["Cancel"]);
    await office.restart();
    await refused(office.service.answer("ride", "Cancel", false), "InvalidInput");
    await office.service.answer("ride", "Cancel", undefined);
    await office.service.result("ride");
    expect(seen).toEqual([{}]);
  });

  it("stays empty in the script of a Byzantine device", async () => {
    const seen: unknown[] = [];
    const actions = { rider: { Cancel: () => "private" }, dispatch: closing(seen) };
    const { rider = expect.unreachable(), dispatch = expect.unreachable() } = trialOf({
      scripts: pickup.scripts,
      actions,
    }).scripts;
    const scripts = {
      rider: mapPayloads(rider, (_, honest) => honest),
      dispatch: ignoringFailures(dispatch, new Map()),
    };
    await fleet("ann", "app").play({ ...pickup, scripts }, { participants });
    expect(seen).toEqual([{}]);
  });

  it("takes no early answer if it is not left to ask", async () => {
    const { service } = await officeOf("memory", pickup, { actions: { rider: { Cancel: ask } } });
    await service.start({ id: "ride" });
    await refused(service.answer("ride", "Close", undefined, { key: "k" }), "InvalidState");
  });

  it("is a client's prompt", async () => {
    const seen: unknown[] = [];
    const { cluster } = await officeOf("memory", pickup, {
      role: "dispatch",
      actions: { dispatch: closing(seen) },
    });
    const rider = { role: "rider", actions: { rider: { Cancel: ask } } };
    const { run } = cluster.connect(rider);
    await cluster.pass(5);
    expect(seen).toEqual([]);
    for await (const prompt of run.prompts()) await prompt.answer(undefined);
    expect(seen).toEqual([{}]);
  });
});

describe.each(RULES)("a side effect without a value, with %j,", (rule) => {
  it.each(["undone", "reported", "asked"])(
    "runs once across a restart, and is %s",
    async (kind) => {
      const log: unknown[] = [];
      const note = (line: string): void => void log.push(line);
      const run = kind === "asked" ? ask : async () => note("mail");
      const Mail = kind === "reported" ? { run } : { run, undo: () => note("undo mail") };
      const devices = fleet("mia", "app");
      const { runs } = await devices.start(reminder, {
        ...rule,
        participants: { system: "app", manager: "mia" },
        inputs: () => ({ note }),
        actions: { system: { Mail }, manager: { Seen: ask } },
      });
      for await (const prompt of kind === "asked" ? runs.app.prompts() : []) {
        await prompt.answer(undefined);
        note(prompt.step.toLowerCase());
        break;
      }
      await devices.skip("5s");
      await devices.restart("app");
      await devices.skip("5m");
      expect(log).toEqual([
        "log",
        "mail",
        ...(kind === "reported" ? [] : ["undo mail"]),
        "undo log",
      ]);
      const orphan = { step: "Mail", status: "answered", answer: undefined };
      expect(runs.app.orphans).toMatchObject(kind === "reported" ? [orphan] : []);
    },
  );
});

describe("a branch that aborts in a parallel block", () => {
  const participants = { traveller: "ann", agency: "app", airline: "air", hotel: "inn" };
  const noRoom = { code: "Aborted", detail: "no room" };
  const booking = (
    log: string[],
    decide: (context: unknown) => "Room" | "Full" | Promise<"Full">,
  ) => ({
    agency: { Done: () => "booked" },
    airline: { Seat: { run: () => (log.push("book"), "12A"), undo: () => log.push("free") } },
    hotel: { "Room | Full": decide },
  });

  it.each(
    RULES.flatMap((rule) => (["Room", "Full"] as const).map((branch) => [branch, rule] as const)),
  )("gives every role the outcome of %s, with %j", async (branch, rule) => {
    const log: string[] = [];
    const devices = fleet(...Object.values(participants));
    const { runs } = await devices.start(trip, {
      ...rule,
      participants,
      actions: booking(log, ask),
    });
    await devices.skip("25s");
    for await (const prompt of runs["inn"]?.prompts() ?? []) await prompt.answer(branch);
    const ends = await Promise.all(
      Object.values(runs).map(({ result }) => result.catch((error: unknown) => error)),
    );
    await devices.skip("5s");
    expect(ends).toMatchObject(
      Array(4).fill(branch === "Room" ? "booked" : { ...noRoom, blamed: [] }),
    );
    expect(log).toEqual(branch === "Room" ? ["book"] : ["book", "free"]);
  });

  it("undoes a client's step in the other block", async () => {
    const log: string[] = [];
    const { airline, ...actions } = booking(log, ask);
    const { cluster, service, steps } = await officeOf("SQLite", trip, {
      role: ["traveller", "agency", "hotel"],
      actions,
    });
    const options = { role: "airline", actions: { airline } };
    const client = cluster.connect(options);
    await expect.poll(async () => [await steps(), log]).toEqual([["Room | Full"], ["book"]]);
    for (const { id, step } of await service.prompts()) await service.answer(id, step, "Full");
    await cluster.pass(5);
    expect([client.error, log]).toMatchObject([noRoom, ["book", "free"]]);
  });

  it("undoes a device's step, once its prompt for an empty message is answered", async () => {
    const world = new World();
    await world.account(["laptop", "phone"]);
    const log: string[] = [];
    const { airline, agency, hotel } = booking(log, () => "Full");
    world.home("laptop").handle(trip, () => ({ actions: { airline }, onRun: () => undefined }));
    const run = world.home("phone").start(trip, {
      participants: { traveller: "phone", agency: "phone", hotel: "phone", airline: "laptop" },
      actions: { agency: { ...agency, Stay: ask }, hotel },
    });
    await world.until(() => log.length > 0);
    const answering = async () => {
      for await (const prompt of run.prompts())
        if (prompt.step === "Stay") await prompt.answer(undefined);
      return run.result;
    };
    await expect(world.run(answering())).rejects.toMatchObject(noRoom);
    await world.until(() => log.length > 1);
    expect(log).toEqual(["book", "free"]);
  });

  it("holds in the model and in simulated runs", async () => {
    expect(
      verify(trip.scripts, { devices: {}, timeouts: "any", faults: sized(0, 1) }),
    ).toMatchObject({ holds: true, isExhaustive: true });
    for (let seed = 0; seed < sized(10, 1000); seed++) {
      const actions = booking([], () => (seed % 3 === 0 ? "Room" : "Full"));
      const { broken } = await runScenario(
        trialOf({ scripts: trip.scripts, actions }),
        swarm(seed),
      );
      expect(broken, `seed ${seed}`).toEqual([]);
    }
  });
});
