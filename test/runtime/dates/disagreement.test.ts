/** Devices whose `until` gives different instants, as in different time zones. Their clock starts at `new Date(0)`. */
import { afterEach, beforeEach, describe, expect, it, vi } from "vitest";
import type { ProtocolError } from "../../../dsl/errors/errors.ts";
import type { Script } from "../../../dsl/projection/script.ts";
import { ask } from "../../../index.ts";
import * as stages from "../../../runtime/session/run/stages.ts";
import * as records from "../../../runtime/session/send/date-record.ts";
import * as tally from "../../../runtime/session/send/tally.ts";
import { arrival } from "../../contracts/dates/generated/arrival.protocol.ts";
import { countdown } from "../../contracts/dates/generated/countdown.protocol.ts";
import { daily } from "../../contracts/dates/generated/daily.protocol.ts";
import { deposit } from "../../contracts/dates/generated/deposit.protocol.ts";
import { handover } from "../../contracts/dates/generated/handover.protocol.ts";
import { instalments } from "../../contracts/dates/generated/instalments.protocol.ts";
import { invoice } from "../../contracts/dates/generated/invoice.protocol.ts";
import { lodging } from "../../contracts/dates/generated/lodging.protocol.ts";
import { prepayment } from "../../contracts/dates/generated/prepayment.protocol.ts";
import { open } from "../races/world.ts";

const DAY = 86_400;
const day = (count: number): Date => new Date(count * DAY * 1000);
const stay = { checkIn: day(30), checkOut: day(33) };

/** By device: the days that it adds to every date, and whether it is of a release that commits to none. */
const shifts = new Map<string, number>();
const released = new Set<string>();

const { openStages } = stages;
const { commitToDates } = records;

beforeEach(() => {
  // A device's time zone also affects the peers' scripts, which its monitor runs.
  vi.spyOn(stages, "openStages").mockImplementation((options, ...rest) => {
    const shift = (shifts.get(options.device.id) ?? 0) * 86_400_000;
    const shifted = (script: Script): Script => {
      const dates = Object.entries(script.dates ?? {}).map(([name, date]) => [
        name,
        { ...date, until: (context: never) => new Date(Number(date.until(context)) + shift) },
      ]);
      return dates.length === 0 ? script : { ...script, dates: Object.fromEntries(dates) };
    };
    const all = Object.entries(options.scripts ?? {}).map(([role, each]) => [role, shifted(each)]);
    const own = { script: shifted(options.script), scripts: Object.fromEntries(all) };
    return openStages({ ...options, ...own }, ...rest);
  });
  vi.spyOn(records, "commitToDates").mockImplementation((role, step) =>
    released.has(role.env.device.id) ? undefined : commitToDates(role, step),
  );
});

afterEach(() => {
  shifts.clear();
  released.clear();
  vi.restoreAllMocks();
});

type World = Awaited<ReturnType<typeof open>>;

/** Lets the session end, and expects that these devices name the date, and that none blames another. */
async function expectDisagreement(world: World, date: string, devices: readonly string[]) {
  await world.skipTo(200 * DAY);
  for (const [device, run] of Object.entries(world.runs)) {
    const error = await run.result.then(
      () => undefined,
      (thrown: ProtocolError) => thrown,
    );
    expect(error?.blamed ?? []).toEqual([]);
    if (!devices.includes(device)) continue;
    expect(error?.message).toMatch(
      new RegExp(`disagree about the date of '(${date})': make its until give one instant`),
    );
    expect(error?.reason).toBe("Disagreement");
  }
}

describe.each(["peers", "server"] as const)("under the rule of the %s", (rule) => {
  const book = () =>
    open(
      rule,
      lodging,
      { platform: { Done: () => "paid" }, guest: { Cancel: ask }, host: { Accept: () => true } },
      {},
      stay,
    );
  const handOver = () =>
    open(
      rule,
      handover,
      { taker: { Back: () => "b" }, giver: { Keys: () => "k" } },
      {},
      { end: day(30) },
    );

  it.each([
    ["later", 1],
    ["earlier", -1],
  ])("a role that computes a peer's wait to end %s blames nobody", async (_, days) => {
    shifts.set("giver", days);
    await expectDisagreement(await handOver(), "Night", ["giver"]);
  });

  it("nor does it blame a peer whose release commits to no date", async () => {
    shifts.set("giver", 1);
    released.add("taker");
    await expectDisagreement(await handOver(), "Night", ["giver"]);
  });

  it.each(["giver", "taker"])("such a %s completes with a peer in its time zone", async (role) => {
    released.add(role);
    const world = await handOver();
    await world.skipTo(31 * DAY);
    expect(world.ends).toEqual({ giver: "b", taker: "b" });
  });

  it("a device that restarts in another time zone is not held to its first date", async () => {
    const world = await book();
    await world.devices.stop("platform");
    shifts.set("platform", -1);
    await world.devices.restart("platform");
    await expectDisagreement(world, "Stay", ["guest"]);
  });

  it.each([10, -10])("a guest whose dates differ by %i days blames nobody", async (days) => {
    shifts.set("guest", days);
    await expectDisagreement(await book(), "Cancel|Stay", ["guest"]);
  });

  it.each([1, -1])(
    "all learn why a required message missed a date that is %i days off",
    async (days) => {
      shifts.set("buyer", days);
      const actions = { shop: {}, buyer: { Pay: ask }, bank: { Book: () => 1 } };
      const world = await open(rule, invoice, actions, {}, { closes: day(40) });
      await expectDisagreement(world, "Pay", ["shop", "buyer", "bank"]);
    },
  );

  it.each([1, -1])("so they do if an earlier message holds the date: %i", async (days) => {
    shifts.set("guest", days);
    const Terms = () => ({ notice: day(0), due: day(10) });
    const world = await open(rule, deposit, { platform: {}, guest: { Pay: ask }, host: { Terms } });
    await expectDisagreement(world, "Pay", ["platform", "guest"]);
  });

  it.each([1, -1])("the arbiter of a race is not blamed: %i", async (days) => {
    shifts.set("guest", days);
    const actions = { platform: {}, guest: { Pay: () => 1, Cancel: ask }, host: {} };
    await expectDisagreement(await open(rule, prepayment, actions, {}, stay), "Pay|CheckIn", [
      "guest",
    ]);
  });

  it.each([1, -1])("nor is a role in a loop: %i", async (days) => {
    shifts.set("borrower", days);
    const actions = { lender: { Report: () => "r" }, borrower: {}, auditor: {} };
    const world = await open(rule, instalments, actions, {}, { days: [10, 20, 30].map(day) });
    await expectDisagreement(world, "Due", ["borrower"]);
  });

  it.each([1, -1])("nor one in a call: %i", async (days) => {
    shifts.set("host", days);
    const actions = {
      guest: { Handover: { Back: () => "b" } },
      host: { Handover: { Keys: () => "k" } },
    };
    await expectDisagreement(await open(rule, arrival, actions, {}, stay), "Away|Night", ["host"]);
  });

  it("a timeout before either instant is not put down to the date", async () => {
    shifts.set("buyer", 1);
    const actions = { shop: {}, buyer: { Pay: ask }, bank: { Book: ask } };
    const world = await open(rule, invoice, actions, {}, { closes: day(40) });
    await world.skipTo(31 * DAY);
    expect(world.ends).toEqual({ shop: "Timeout", buyer: "Timeout", bank: "Timeout" });
  });
});

it("a session in which the difference decides nothing completes, with a warning", async () => {
  const warn = vi.spyOn(process, "emitWarning").mockImplementation(() => undefined);
  shifts.set("buyer", 1);
  const actions = { shop: {}, buyer: { Pay: () => 5 }, bank: { Book: () => 1 } };
  const world = await open("server", invoice, actions, {}, { closes: day(40) });
  await world.skipTo(DAY);
  expect(world.ends).toEqual({ shop: 5, buyer: 5, bank: 5 });
  expect(warn).toHaveBeenCalledWith(
    expect.stringContaining("invoice: the roles disagree about the date of 'Pay'"),
  );
});

describe("the records of dates", () => {
  async function recordsOf(protocol: unknown, borrower: object, params?: object) {
    const written = vi.spyOn(tally, "writeEntries").mockClear();
    const world = await open("server", protocol, { lender: {}, borrower }, {}, params);
    await world.skipTo(20 * DAY);
    expect(world.ends).toEqual({ lender: "done", borrower: "done" });
    return written.mock.calls.filter(([, step]) => step.startsWith("computed.until.")).length;
  }

  it("do not grow with a loop", async () => {
    expect(await recordsOf(daily, {}, { days: 15 })).toBe(3);
  });

  it("do not show how often a secret has repeated a loop", async () => {
    const none = await recordsOf(countdown, { Count: () => 0 });
    expect(await recordsOf(countdown, { Count: () => 7 })).toBe(none);
  });
});
