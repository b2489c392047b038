/** Waits and messages that end at a date, on simulated devices. Their clock starts at `new Date(0)`. */
import { describe, expect, it, vi } from "vitest";
import { ask } from "../../../index.ts";
import { arrival } from "../../contracts/dates/generated/arrival.protocol.ts";
import { deposit } from "../../contracts/dates/generated/deposit.protocol.ts";
import { instalments } from "../../contracts/dates/generated/instalments.protocol.ts";
import { lodging } from "../../contracts/dates/generated/lodging.protocol.ts";
import { quotation } from "../../contracts/dates/generated/quotation.protocol.ts";
import { rent } from "../../contracts/dates/generated/rent.protocol.ts";
import { returns } from "../../contracts/dates/generated/returns.protocol.ts";
import { tender } from "../../contracts/dates/generated/tender.protocol.ts";
import { renewal } from "../../contracts/rental/generated/renewal.protocol.ts";
import { open } from "../races/world.ts";

const [HOUR, DAY] = [3600, 86_400];
const day = (count: number): Date => new Date(count * DAY * 1000);
const stay = { checkIn: day(30), checkOut: day(33) };

type World = Awaited<ReturnType<typeof open>>;

const deadlines = (world: World) =>
  Object.fromEntries(world.prompts().map(({ step, deadline }) => [step, deadline]));

describe.each(["peers", "server"] as const)("under the rule of the %s", (rule) => {
  const book = (params = stay, Cancel: unknown = ask) =>
    open(
      rule,
      lodging,
      { platform: { Done: ask }, guest: { Cancel }, host: { Accept: ask } },
      {},
      params,
    );

  it.each([0, 6])("the dates stay after %i days of haggling", async (days) => {
    const world = await book();
    await world.devices.skip(days * DAY);
    await world.answer("Accept", true);
    expect(deadlines(world)).toEqual({ Cancel: stay.checkIn.getTime() });
    await world.skipTo(30 * DAY - 1);
    expect(world.asked()).toEqual(["Cancel"]);
    await world.skipTo(33 * DAY - 1);
    expect(world.asked()).toEqual([]);
    await world.skipTo(33 * DAY);
    expect(deadlines(world)).toEqual({ Done: day(40).getTime() });
    await world.answer("Done", "paid");
    expect(world.ends).toEqual({ guest: "paid", host: "paid", platform: "paid" });
  });

  it("a role that does not see the dates waits for the header's within after them, and no longer", async () => {
    const world = await book();
    await world.answer("Accept", true);
    await world.answer("Cancel", "ill");
    await world.skipTo(40 * DAY - 1);
    expect(world.ends).toEqual({});
    await world.skipTo(40 * DAY + 100);
    expect(world.ends).toEqual({ guest: "Timeout", host: "Timeout", platform: "Timeout" });
  });

  it("dates in the past end their steps at once, and start no action", async () => {
    const Cancel = vi.fn<() => string>(() => "ill");
    const world = await book({ checkIn: day(1), checkOut: day(2) }, Cancel);
    await world.skipTo(3 * DAY);
    await world.answer("Accept", true);
    expect([world.asked(), Cancel.mock.calls]).toEqual([["Done"], []]);
  });

  it("a restart moves no date", async () => {
    const world = await book();
    await world.answer("Accept", true);
    for (const device of ["guest", "platform"]) await world.devices.stop(device);
    await world.skipTo(20 * DAY);
    for (const device of ["guest", "platform"]) await world.devices.restart(device);
    expect(deadlines(world)).toEqual({ Cancel: stay.checkIn.getTime() });
    await world.devices.stop("guest");
    await world.skipTo(31 * DAY);
    await world.devices.restart("guest");
    expect(world.asked()).toEqual([]);
    await world.skipTo(33 * DAY);
    expect(world.asked()).toEqual(["Done"]);
  });

  describe("a required message with a date from an earlier one", () => {
    const owe = (terms: object, Pay: unknown = ask) =>
      open(rule, deposit, { platform: {}, host: { Terms: () => terms }, guest: { Pay } });
    const terms = { notice: day(10), due: day(20) };

    it("counts until that date", async () => {
      const world = await owe(terms);
      await world.skipTo(20 * DAY - 2);
      expect(deadlines(world)).toEqual({ Pay: terms.due.getTime() });
      await world.answer("Pay", 90);
      expect(world.ends).toEqual({ guest: 90, host: 90, platform: 90 });
    });

    it("closes at that date, although its receiver is away", async () => {
      const world = await owe(terms);
      await world.devices.stop("platform");
      await world.skipTo(20 * DAY + 5);
      expect(world.asked()).toEqual([]);
    });

    it("is not paid by a program that comes to it later", async () => {
      const Pay = vi.fn<() => number>(() => 90);
      const world = await owe({ notice: day(20), due: day(10) }, Pay);
      await world.devices.stop("platform");
      await world.skipTo(20 * DAY + 5);
      await world.devices.restart("platform");
      await world.devices.skip(HOUR);
      expect([world.ends["platform"], Pay.mock.calls]).toEqual(["Timeout", []]);
    });
  });

  it("a role waits for the date of the previous iteration, also in a stream's next segment", async () => {
    const Invoice = vi.fn<(context: { turn: number }) => object>(({ turn }) => ({
      next: day(turn + 1),
    }));
    const world = await open(rule, rent, { landlord: { Invoice }, tenant: {} });
    await world.skipTo(63 * DAY + HOUR);
    await world.devices.stop("tenant");
    await world.devices.restart("tenant");
    await world.skipTo(66 * DAY + HOUR);
    expect([world.ends, Invoice.mock.lastCall?.[0].turn]).toEqual([{}, 66]);
    Invoice.mockImplementation(() => new Promise(() => undefined));
    await world.skipTo(67 * DAY + HOUR + 100);
    expect(world.ends["tenant"]).toBe("Timeout");
  });

  it("a role outside a loop waits for the latest date of any iteration", async () => {
    const actions = { lender: { Report: () => "repaid" }, borrower: {}, auditor: {} };
    const world = await open(rule, instalments, actions, {}, { days: [10, 40, 70].map(day) });
    await world.skipTo(70 * DAY - 1);
    expect(world.ends).toEqual({});
    await world.skipTo(70 * DAY + HOUR);
    expect(world.ends).toEqual({ lender: "repaid", borrower: "repaid", auditor: "repaid" });
  });

  it("a wait inside a call allows for the caller's date, and for the callee's own", async () => {
    const actions = { host: { Handover: { Keys: ask } }, guest: { Handover: { Back: ask } } };
    const world = await open(rule, arrival, actions, {}, stay);
    await world.skipTo(30 * DAY);
    expect(deadlines(world)).toEqual({ "Handover.Keys": stay.checkIn.getTime() + HOUR * 1000 });
    await world.answer("Handover.Keys", "here");
    await world.skipTo(33 * DAY + HOUR - 2);
    await world.answer("Handover.Back", "thanks");
    expect(world.ends).toEqual({ guest: "thanks", host: "thanks" });
  });

  it("a choice stops offering a branch at its date", async () => {
    const actions = { shop: {}, buyer: { "Return | Keep": ask, Return: ask } };
    const world = await open(rule, returns, actions, {}, { last: day(14) });
    const [prompt] = world.prompts();
    expect(prompt).toMatchObject({ branches: ["Return", "Keep"], deadline: day(30).getTime() });
    await world.skipTo(14 * DAY);
    expect(prompt?.branches).toEqual(["Keep"]);
    await expect(prompt?.answer("Return")).rejects.toMatchObject({ code: "InvalidInput" });
    await world.answer("Return | Keep", "Keep");
    expect(world.ends).toEqual({ buyer: "kept", shop: "kept" });
  });

  it("a choice between a dated message and an abort ends at that date", async () => {
    const actions = { tenant: { "Renew | abort": ask }, landlord: { Notice: ask } };
    const world = await open(rule, renewal, actions, {}, { last: day(14) });
    await world.skipTo(14 * DAY - 1);
    expect(deadlines(world)).toMatchObject({ "Renew | abort": day(14).getTime() });
    await world.skipTo(14 * DAY + 100);
    expect(world.ends).toEqual({ tenant: "Timeout", landlord: "Timeout" });
  });

  it("a prompt after an omitted broadcast has its time from that message's date", async () => {
    const actions = { shop: { Order: ask }, buyer: { Quote: ask }, bank: {} };
    const world = await open(rule, quotation, actions, {}, { closes: day(5) });
    await world.skipTo(5 * DAY);
    expect(deadlines(world)).toEqual({ Order: (5 * DAY + HOUR) * 1000 });
  });

  it("a collect continues at its date with the contributions so far", async () => {
    const bidder = ["x", "y", "z"];
    const world = await open(
      rule,
      tender,
      { buyer: {}, bidder: { Bid: ask } },
      { bidder },
      { closes: day(5) },
    );
    await world.answer("Bid", 10);
    await world.skipTo(5 * DAY - 2);
    await world.answer("Bid", 12);
    await world.skipTo(5 * DAY + 2 * HOUR);
    expect(world.ends).toEqual({ buyer: 2, x: 2, y: 2, z: 2 });
  });
});

it.each([
  ["did not return a valid Date", () => new Date(Number.NaN)],
  ["did not return a valid Date", () => "2027-03-01"],
  ["threw an error", () => decodeURI("%")],
])("a session fails at its step if until %s", async (what, until) => {
  const { platform } = lodging.scripts;
  const dates = { ...platform.dates, Stay: { until, agreed: [] } };
  const broken = { ...lodging, scripts: { ...lodging.scripts, platform: { ...platform, dates } } };
  const actions = {
    platform: { Done: ask },
    guest: { Cancel: () => "ill" },
    host: { Accept: () => true },
  };
  const world = await open("peers", broken, actions, {}, stay);
  await expect(world.runs["platform"]?.result).rejects.toMatchObject({
    code: "Infeasible",
    what: `until ${what}`,
    where: { step: "Stay" },
  });
});
