/** Effects whose settlement meets another failure. */
import { expect, it } from "vitest";
import { fleet } from "../../../runtime/simulator/testing.ts";
import { stay } from "../../contracts/stay/generated/stay.protocol.ts";
import { trailing } from "../../contracts/stay/generated/trailing.protocol.ts";
import { officeOf } from "../../hosts/server/workflows/office.ts";
import { relayed } from "../../fixtures/protocols/commits/generated/relayed.protocol.ts";

const never = () => new Promise<never>(() => undefined);
function fail(): never {
  throw new Error("down");
}

it.each(["overdue", "invalid"])(
  "undoes a stalled action's %s answer, also after a restart, and an invalid one after a failed retry",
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
    // A retry would continue with an overdue answer.
    const retried = fault === "overdue" || (await runs.app.retry());
    expect(retried).toBe(true);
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

it("stalls at a once answer that is not plain data, and undoes it at a cancellation", async () => {
  const transfer = new URL("https://bank.example/1");
  const undone: unknown[] = [];
  const devices = fleet("app");
  const { runs } = await devices.start(trailing, {
    participants: { guest: "app", platform: "app" },
    server: "app",
    onFailure: "stall",
    actions: {
      platform: {
        Charge: () => 1,
        Payout: { run: () => transfer as never, undo: (paid) => void undone.push(paid) },
      },
    },
  });
  expect(runs.app.stalled?.cause).toContain("plain data");
  runs.app.cancel();
  await devices.skip("1m");
  expect(undone).toEqual([transfer]);
});

it.each(["before", "after"])(
  "a store undoes an overdue payout that answers hours later, %s the cancellation",
  async (when) => {
    let answer: (paid: number) => void = () => undefined;
    const undone: number[] = [];
    const undo = (paid: number) => void undone.push(paid);
    const Payout = { run: () => new Promise<number>((resolve) => (answer = resolve)), undo };
    const actions = { platform: { Charge: { run: () => 1, undo }, Payout } };
    const { cluster, service } = await officeOf("SQLite", stay, {
      onFailure: "stall",
      lease: "1d",
      actions,
    });
    await service.start({ id: "b" });
    await cluster.pass(3 * 3600);
    if (when === "before") answer(7);
    await cluster.pass(600);
    await service.cancel("b");
    await cluster.pass(600);
    answer(7);
    await cluster.pass(1);
    expect([undone, cluster.orphans]).toMatchObject(
      when === "before" ? [[7, 1], []] : [[1, 7], [{ status: "unknown", resumes: true }]],
    );
  },
);
