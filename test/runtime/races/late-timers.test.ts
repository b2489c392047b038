/** Timers fire in the order of their times, however late their host runs. */
import { describe, expect, it, onTestFinished, vi } from "vitest";
import { ask } from "../../../index.ts";
import * as rules from "../../../runtime/session/journal/resume-rules.ts";
import { deposit } from "../../contracts/races/generated/deposit.protocol.ts";
import { invoice } from "../../contracts/races/generated/invoice.protocol.ts";
import { dunning } from "../../contracts/timers/generated/dunning.protocol.ts";
import { nested } from "../../contracts/timers/generated/nested.protocol.ts";
import { officeOf } from "../../hosts/server/workflows/office.ts";
import { open } from "./world.ts";

const HOUR = 3600;
const hang = ({ signal }: { signal: AbortSignal }) => new Promise<string>(() => signal);

/** The first charge fails, and the next is due after `delay`. */
function billing(delay: string) {
  const charge = vi
    .fn<typeof hang>()
    .mockRejectedValueOnce(new Error("busy"))
    .mockResolvedValue("paid");
  const waive = vi.fn<typeof hang>().mockResolvedValue("waived");
  const Done = ({ Charge, Waive }: Record<string, string>) => Charge ?? Waive ?? "late";
  const bank = { Charge: { run: charge, retry: { attempts: 2, delay } }, Waive: waive };
  return { charge, waive, actions: { shop: { Done }, bank } };
}

describe.each([
  ["dunning", dunning],
  ["nested", nested],
] as const)("in %s", (_, protocol) => {
  /** One device plays both roles, and is down for five hours. */
  async function lateDevice(rule: "peers" | "server", actions: Record<string, object>) {
    const world = await open(rule, protocol, actions, { bank: "shop" });
    await world.devices.stop("shop");
    await world.devices.skip("5h");
    await world.devices.restart("shop");
    await world.devices.skip(5);
    return world;
  }

  describe.each([
    ["30m", "paid", 2],
    ["90m", "waived", 1],
    ["9h", "waived", 1],
  ])("a retry after %s ends as %s", (delay, result, attempts) => {
    it.each(["peers", "server"] as const)("under the rule of the %s", async (rule) => {
      const { charge, actions } = billing(delay);
      expect((await lateDevice(rule, actions)).ends).toEqual({ shop: result });
      expect(charge).toHaveBeenCalledTimes(attempts);
    });

    it("on a server with a store", async () => {
      const { charge, actions } = billing(delay);
      const office = await officeOf("SQLite", protocol, { actions, onOrphan: () => undefined });
      await office.service.start({ id: "bill" });
      await office.cluster.pass(2);
      await office.restart({}, protocol, 5 * HOUR);
      await office.cluster.pass(5);
      expect(await office.service.result("bill")).toBe(result);
      expect(charge).toHaveBeenCalledTimes(attempts);
    });
  });

  it("an action that starts late gets the time that it would have had", async () => {
    const { waive, actions } = billing("9h");
    waive.mockImplementation(hang);
    const { devices, ends } = await lateDevice("server", actions);
    await devices.skip("59m");
    expect(ends).toEqual({});
    await devices.skip("1m");
    expect(ends).toEqual({ shop: "late" });
  });

  it("another restart neither repeats that action nor renews its time", async () => {
    const { waive, actions } = billing("9h");
    waive.mockImplementation(hang);
    const { devices, ends } = await lateDevice("server", actions);
    await devices.restart("shop");
    await devices.skip(5);
    expect([ends, waive.mock.calls.length]).toEqual([{ shop: "late" }, 1]);
  });
});

describe.each(["peers", "server"] as const)("under the rule of the %s", (rule) => {
  async function paidLate(protocol: unknown, shop: object) {
    const world = await open(rule, protocol, { shop, buyer: { Pay: ask } });
    await world.devices.stop("shop");
    await world.devices.skip(24 * HOUR + 10);
    await world.answer("Pay", 5);
    await world.devices.restart("shop");
    await world.devices.skip(5);
    return world.ends["shop"];
  }

  it("a message after the timer starts no action", async () => {
    const Book = vi.fn<() => string>();
    expect(await paidLate(deposit, { Book, Status: () => "over" })).toBe("over");
    expect(Book).not.toHaveBeenCalled();
  });

  it("a message after the timer does not prevent its abort", async () => {
    expect(await paidLate(invoice, {})).toBe("AbortStep");
  });

  it("that message wins with the rule switched off", async () => {
    const spy = vi.spyOn(rules, "waitsForEarlier").mockReturnValue(false);
    onTestFinished(() => spy.mockRestore());
    expect(await paidLate(invoice, {})).toBe(5);
  });
});
