/** The state that `useRun` shows. */
import { expect, it } from "vitest";
import { storeOf } from "../../../hosts/react/run-store.ts";
import { DeviceAgent } from "../../../runtime/index.ts";
import { settle } from "../../runtime/endings/shop.ts";
import { fork, gather, hear, protocolOf, say, scriptOf } from "../../runtime/scripts.ts";
import { stageOf } from "../../runtime/stage.ts";
import { stalled } from "../server/shop.ts";

function alice(): DeviceAgent {
  const { device, ledger, clock: time } = stageOf(2);
  return new DeviceAgent({ device: device("alice"), ledger: ledger("alice"), time });
}

it("has no value for a collect that holds only this side's contribution", async () => {
  const voter = scriptOf("voter", say("Vote", "yes"), gather("Vote", "voter", "all"));
  const protocol = { ...protocolOf({ voter }), roles: { voter: "many" } } as const;
  const run = alice().start(protocol, { participants: { voter: ["alice", "bob"] } });
  await settle();
  const { status, values } = storeOf(run).snapshot();
  expect([status, values]).toEqual(["waiting", {}]);
});

it("is waiting in one parallel block after another has ended", async () => {
  const meal = stalled();
  const protocol = protocolOf({
    guest: scriptOf("guest", fork({ Paid: [hear("Paid", "desk")], Meal: [say("Meal", meal.run)] })),
    desk: scriptOf("desk", fork({ Paid: [say("Paid", "yes")], Meal: [hear("Meal", "guest")] })),
  });
  const run = alice().start(protocol, { participants: { guest: "alice", desk: "bob" } });
  const { snapshot } = storeOf(run);
  await settle();
  meal.resolve({ text: "fish" });
  await settle();
  expect(snapshot()).toMatchObject({ status: "waiting", waitingFor: ["desk"] });
});
