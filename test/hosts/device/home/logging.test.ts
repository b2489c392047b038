/** What a device's log gets to read. */
import { inspect } from "node:util";
import { expect, it } from "vitest";
import { claim } from "../../../contracts/claim/generated/claim.protocol.ts";
import { World } from "../world/world.ts";

it("an invitation, its run and the call of an undo are safe to log, and can still be read", async () => {
  const world = new World();
  const laptop = await world.account(["laptop", "phone"]);
  const given: object[] = [];
  const note = (value: object): void => void given.push(value);
  const Paid = () => Promise.reject(new Error("declined"));
  const Hold = { run: () => "PRIVATE hold", undo: (_: string, call: object) => note(call) };
  world.home("phone").handle(claim, (invitation) => {
    note(invitation);
    return { actions: { shop: { Hold, Paid } }, onRun: note };
  });
  const params = { card: "PRIVATE card" };
  const run = laptop.start(claim, { params, participants: { customer: "laptop", shop: "phone" } });
  await world.pass(5);
  expect(given).toMatchObject(Array.from({ length: 3 }, () => ({ session: { params } })));
  expect(inspect([run, given], { depth: null })).not.toContain("PRIVATE");
});

it("a Home is safe to log, also with its getters and symbols", async () => {
  const laptop = await new World().account(["laptop"]);
  const logged = inspect(laptop, { depth: 2, showHidden: true, getters: true });
  expect(logged).toContain("laptop");
  expect(logged).not.toContain("OpenDevice");
});
