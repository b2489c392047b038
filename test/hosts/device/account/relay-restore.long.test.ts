/** An account's own channels, when its relay's database goes back to an older copy. */
import { expect, it } from "vitest";
import { checkout } from "../../../fixtures/protocols/checkout/generated/checkout.protocol.ts";
import { DAY } from "../world/world.ts";
import { Scene } from "./scene.ts";

/** Seconds. Reconnecting takes up to four more. */
const LIMIT = 5;

function invitePhone(w: Scene): void {
  const participants = { customer: "laptop", shop: "phone" };
  w.home("laptop").start(checkout, {
    participants,
    params: { item: "tea" },
    inputs: {},
    pace: DAY,
  });
}

async function expectInvitationOnPhone(w: Scene): Promise<void> {
  let isInvited = false;
  (await w.open("phone")).handle(checkout, () => ((isInvited = true), { inputs: {} }));
  expect(await w.within(() => isInvited, LIMIT)).toBe(true);
}

async function restoreUnder(w: Scene, state: string, restore: () => void): Promise<void> {
  if (state === "restarted") await w.close("laptop");
  restore();
  w.relay.stalled.clear();
  if (state === "restarted") await w.open("laptop");
  await w.pass(LIMIT);
  await w.close("laptop");
}

it.each(["running", "restarted"])(
  "a device that is %s announces a new channel key again, if the copy has only the removal",
  async (state) => {
    const w = await Scene.create(["laptop", "phone", "old"]);
    await w.run(w.home("laptop").removeDevice("old"));
    await w.pass(3);
    await w.close("phone", "old");
    const restore = w.relay.backup();
    await w.pass(60);
    invitePhone(w);
    await w.pass(60);
    await restoreUnder(w, state, restore);
    await expectInvitationOnPhone(w);
  },
);

it.each(["running", "restarted"])(
  "a device that is %s posts events again that it had not read back",
  async (state) => {
    const w = await Scene.create(["laptop", "phone"]);
    await w.close("phone");
    await w.pass(60);
    const restore = w.relay.backup();
    w.relay.stalled.add("relay.invalid");
    invitePhone(w);
    await w.pass(60);
    await restoreUnder(w, state, restore);
    await expectInvitationOnPhone(w);
  },
);

it("a device refills the mailbox and the recovery set with the events of those that are offline", async () => {
  const w = await Scene.create(["laptop", "phone"]);
  const restore = w.relay.backup();
  await w.add("laptop", "tablet");
  await w.pass(60);
  await w.close("laptop", "tablet");
  const lost = (restore(), w.relay.storedBytes());
  await w.pass(LIMIT);
  const refilled = w.relay.storedBytes();
  await w.pass(60);
  expect(refilled).toBeGreaterThan(lost);
  expect(w.relay.storedBytes()).toBe(refilled);
});
