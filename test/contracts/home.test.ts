/** A contract on whole Homes: handlers, restarts and roles that a device has no actions for. */
import { expect, it } from "vitest";
import { World } from "../hosts/device/world/world.ts";
import { chair, member } from "./council/actions.ts";
import { council } from "./council/generated/council.protocol.ts";
import { bank, shop } from "./shop/actions.ts";
import { payment } from "./shop/generated/payment.protocol.ts";

const never = () => new Promise<never>(() => undefined);
const paying = {
  params: { cents: 5 },
  participants: { payee: "phone", bank: "laptop" },
  actions: { payee: shop.Pay },
};

/** The laptop charges, and loses power before it sends the receipt. */
async function crashAfterCharge() {
  const world = new World();
  await world.account(["laptop", "phone"]);
  const log: unknown[] = [];
  const Charge = {
    run: () => (log.push("charge"), { id: 7 }),
    undo: (charge: unknown) => log.push(["refund", charge]),
  };
  const Paid = () => (log.push("receipt"), never());
  world.home("laptop").handle(payment, () => ({ actions: { bank: { Charge, Paid } } }));
  const run = world.home("phone").start(payment, paying);
  await world.until(() => log.includes("receipt"));
  world.crash("laptop");
  await world.open("laptop");
  return { world, log, Charge, run };
}

it("resumes with new closures and the journalled answer", async () => {
  const { world, log, Charge, run } = await crashAfterCharge();
  world.home("laptop").handle(payment, () => ({ actions: { bank: { ...bank.Pay, Charge } } }));
  expect(await world.run(run.result)).toEqual({ receipt: "shop 5 #7" });
  expect(log).toEqual(["charge", "receipt"]);
});

it("undoes an action from before a restart when the resumed session fails", async () => {
  const { world, log, Charge, run } = await crashAfterCharge();
  const Paid = () => (log.push("again"), never());
  world
    .home("laptop")
    .handle(payment, () => ({ actions: { bank: { Charge, Paid } }, onRun: () => undefined }));
  await world.until(() => log.includes("again"));
  run.cancel();
  await world.until(() => log.length > 3);
  expect(log).toEqual(["charge", "receipt", "again", ["refund", { id: 7 }]]);
});

it("declines a role that the handler has no actions for, even one that needs none", async () => {
  const world = new World();
  await world.account(["laptop", "phone", "tablet"]);
  world.home("laptop").handle(council, () => ({ actions: { member } }));
  world
    .home("tablet")
    .handle(council, () => ({ actions: { member, clerk: {} }, onRun: () => undefined }));
  const meet = (clerk: string) =>
    world.home("phone").start(council, {
      participants: { chair: "phone", member: ["tablet"], clerk },
      actions: { chair },
    }).result;
  expect(await world.run(meet("tablet"))).toBe("tablet saw 1 votes: 1");
  await expect(world.run(meet("laptop"))).rejects.toMatchObject({
    reason: "Declined",
    detail: "it has no actions for the role clerk",
  });
});

it("aborts and undoes once there is space, when a joined role fails on a full disk", async () => {
  const world = new World();
  await world.account(["laptop", "phone"]);
  const refunds: unknown[] = [];
  const Charge = { run: () => ({ id: 7 }), undo: (charge: unknown) => refunds.push(charge) };
  const Paid = () => {
    world.device("laptop").failsWrite = () => true;
    throw new Error("no paper");
  };
  world
    .home("laptop")
    .handle(payment, () => ({ actions: { bank: { Charge, Paid } }, onRun: () => undefined }));
  const run = world.home("phone").start(payment, paying);
  await world.pass(2);
  world.device("laptop").failsWrite = () => false;
  await expect(world.run(run.result)).rejects.toMatchObject({ reason: "ActionFailed" });
  await world.pass(60);
  expect(refunds).toEqual([{ id: 7 }]);
});
