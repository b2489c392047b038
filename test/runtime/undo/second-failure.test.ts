/** Effects whose settlement meets another failure. */
import { expect, it } from "vitest";
import { fleet } from "../../../runtime/simulator/testing.ts";
import { stay } from "../../contracts/stay/generated/stay.protocol.ts";
import { relayed } from "../../fixtures/protocols/commits/generated/relayed.protocol.ts";

const never = () => new Promise<never>(() => undefined);
function fail(): never {
  throw new Error("down");
}

it.each(["overdue", "invalid"])(
  "undoes a stalled action's %s answer, also after a restart and a failed retry",
  async (fault) => {
    let answer: (paid: number) => void = () => undefined;
    const calls = [
      () => (fault === "invalid" ? 0.5 : new Promise<number>((resolve) => (answer = resolve))),
    ];
    const undone: number[] = [];
    const Payout = {
      run: () => (calls.shift() ?? fail)(),
      undo: (paid: number) => void undone.push(paid),
    };
    const devices = fleet("app");
    const { runs } = await devices.start(stay, {
      participants: { guest: "app", platform: "app" },
      server: "app",
      onFailure: "stall",
      actionTimeout: 0,
      actions: { platform: { Charge: { run: () => 1, undo: Payout.undo }, Payout } },
    });
    await devices.skip("2h");
    answer(7);
    await devices.skip("1m");
    await devices.restart("app");
    expect(await runs.app.retry()).toBe(true);
    runs.app.cancel();
    await devices.skip("1m");
    expect([undone, runs.app.orphans]).toEqual([[fault === "invalid" ? 0.5 : 7, 1], []]);
  },
);

it("tells of a doubt about one step while the undo of another keeps failing", async () => {
  const devices = fleet("hotel", "agency", "bank");
  const { runs } = await devices.start(relayed, {
    participants: { hotel: "hotel", agency: "agency", bank: "bank" },
    actionTimeout: 0,
    actions: {
      agency: { Bill: () => 1, Done: () => 1 },
      bank: { Paid: never },
      hotel: { Room: () => 1, Towels: { run: () => 1, undo: fail } },
    },
  });
  await devices.stop("bank");
  runs.hotel.cancel();
  await devices.skip("2m");
  expect(new Set(runs.hotel.errors.map(({ reason }) => reason))).toEqual(
    new Set(["Orphaned", "InDoubt"]),
  );
});
