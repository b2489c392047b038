/** A role that times out on the last message of a contract, whose author knows nothing of its `undo`. */
import { expect, it } from "vitest";
import { doubtOf } from "../../../runtime/index.ts";
import { stalled } from "../server/shop.ts";
import { bank, shop } from "../../contracts/shop/actions.ts";
import { payment } from "../../contracts/shop/generated/payment.protocol.ts";
import { World } from "../device/world/world.ts";

/** The phone's bill has an `undo`. The phone is offline when the receipt is due. */
async function timedOut() {
  const world = new World();
  await world.account(["laptop", "phone"]);
  const [undone, paid] = [Array<unknown>(), stalled()];
  world.home("laptop").handle(payment, () => ({
    actions: { bank: { ...bank.Pay, Paid: paid.run as never } },
    onRun: () => undefined,
  }));
  const Bill = { run: shop.Pay.Bill, undo: (bill: unknown) => undone.push(bill) };
  const run = world.home("phone").start(payment, {
    params: { cents: 5 },
    participants: { payee: "phone", bank: "laptop" },
    actions: { payee: { Bill } },
  });
  await world.until(() => paid.calls > 0);
  world.offline("phone");
  await expect(world.run(run.result)).rejects.toMatchObject({ code: "Timeout" });
  await world.pass(600);
  expect(undone).toEqual([]);
  expect(world.device("phone").errors.map(doubtOf)).toMatchObject([{ missing: ["laptop"] }]);
  return { world, undone, paid };
}

it("undoes nothing if the peer has completed", async () => {
  const { world, undone, paid } = await timedOut();
  paid.resolve({ receipt: "r" });
  await world.pass(5);
  world.online("phone");
  await world.pass(120);
  expect(undone).toEqual([]);
  expect(world.device("phone").errors.at(-1)).toMatchObject({ reason: "CompletedElsewhere" });
});

it("undoes its step once the peer has aborted", async () => {
  const { world, undone } = await timedOut();
  world.online("phone");
  await world.pass(120);
  expect(undone).toHaveLength(1);
});
