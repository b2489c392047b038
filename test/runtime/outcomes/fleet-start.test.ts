/** A test's control over time and devices. */
import { setTimeout as delay } from "node:timers/promises";
import { expect, it } from "vitest";
import { ask } from "../../../runtime/index.ts";
import { fleet } from "../../../runtime/simulator/testing.ts";
import { order } from "./generated/order.protocol.ts";
import { bankAccount, endOf, promptOf } from "./helpers.ts";

const participants = { customer: "ann", bank: "app", shop: "app" } as const;
const shop = { Ship: () => "parcel" };

async function paying(more: object = { server: "app" }, devices = fleet("ann", "app")) {
  const { log, charge } = bankAccount();
  const actions = { customer: { Pay: ask }, bank: { Paid: charge }, shop };
  return { devices, log, ...(await devices.start(order, { participants, actions, ...more })) };
}

/** Waits for as long as another fleet takes to reach the deadline twice. `skip(0)` would itself hold the time still. */
async function allowTimeToMove(): Promise<void> {
  for (const _ of [1, 2]) {
    const { devices, runs } = await paying();
    await devices.offline("ann");
    await (await promptOf(runs.ann)).answer("4242");
    expect(await endOf(runs.app)).toBe("Timeout");
  }
}

it("keeps time still while a prompt is open, although the test waits for a result", async () => {
  const { devices, runs } = await paying();
  const end = endOf(runs.app);
  await allowTimeToMove();
  await devices.stop("ann");
  await allowTimeToMove();
  await devices.restart("ann");
  await (await promptOf(runs.ann)).answer("4242");
  expect(await end).toBe("done");
});

it("otherwise moves time only while the test waits for a run", async () => {
  const { devices, runs } = await paying();
  await devices.offline("ann");
  await (await promptOf(runs.ann)).answer("4242");
  await allowTimeToMove();
  expect(runs.app.latest()?.kind).toBe("waiting");
  expect(await endOf(runs.app)).toBe("Timeout");
});

it.each([
  [{ server: "app" }, "aborted"],
  [{}, "waiting"],
])("treats a deadline at a restart as its host does: %j", async (more, kind) => {
  const { devices, runs } = await paying(more);
  await devices.skip("20h");
  await devices.restart("app");
  await devices.skip("5h");
  expect(runs.app.latest()?.kind).toBe(kind);
});

it("closes a prompt with its device, and asks again", async () => {
  const { devices, runs } = await paying();
  const first = await promptOf(runs.ann);
  await devices.restart("ann");
  await expect(first.answer("1")).rejects.toMatchObject({ code: "InvalidState" });
  await (await promptOf(runs.ann)).answer("4242");
  expect(await endOf(runs.ann)).toBe("done");
});

it.each(["ann", "app"])("delivers an answer once %s is online again", async (id) => {
  const { devices, runs, log } = await paying();
  await devices.offline(id);
  await (await promptOf(runs.ann)).answer("4242");
  await devices.skip("1h");
  expect(log).toEqual([]);
  await devices.online(id);
  expect([await endOf(runs.ann), log]).toEqual(["done", ["charge"]]);
});

it.each([{ server: "app" }, {}])("runs several sessions on the same devices: %j", async (more) => {
  const first = await paying(more);
  const second = await paying(more, first.devices);
  first.runs.ann.cancel();
  await first.devices.restart("app");
  await (await promptOf(second.runs.ann)).answer("4242");
  expect([await endOf(first.runs.app), await endOf(second.runs.app)]).toEqual([
    "Cancelled",
    "done",
  ]);
});

it.each([
  [30, "done"],
  [600_000, "Timeout"],
])(
  "gives an action that passes its signal on real time, up to actionTimeout: %i ms",
  async (ms, end) => {
    const Pay = ({ signal }: { signal: AbortSignal }) => delay(ms, "4242", { signal });
    const options = {
      participants,
      actionTimeout: 1,
      actions: { customer: { Pay }, bank: { Paid: () => "ch_1" }, shop },
    };
    const { runs } = await fleet("ann", "app").start(order, options);
    const result = fleet("ann", "app")
      .play(order, options)
      .then(() => undefined);
    expect(await Promise.all([endOf(runs.app), endOf({ result })])).toEqual([end, end]);
  },
);

it("refuses invalid arguments, and goes on", async () => {
  const { devices, runs } = await paying();
  const calls = [
    () => devices.restart("eve"),
    () => devices.offline("eve"),
    () => devices.skip(-1),
    () => devices.skip("soon" as never),
    () => paying({ server: "eve" }, devices),
    () => paying({ actions: {} }, devices),
    () => paying({ confirmWithin: "soon" }, devices),
  ];
  for (const call of calls) await expect(call()).rejects.toMatchObject({ code: "InvalidInput" });
  await (await promptOf(runs.ann)).answer("4242");
  expect(await endOf(runs.ann)).toBe("done");
});
