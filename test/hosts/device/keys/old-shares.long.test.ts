/** Once a device has adopted a resharing, none of its files opens to its earlier share. */
import { expect, it } from "vitest";
import type { Home } from "../../../../hosts/device/index.ts";
import { HOUR, World } from "../world/world.ts";
import { storedOn } from "./stores.ts";
import { found } from "../../../runtime/stage.ts";

const HOLDERS = ["laptop", "phone", "tablet"];
const pace = 1000;
const message = new TextEncoder().encode("hello");

async function scene(keyset: string, guardians: readonly string[] = []) {
  const world = new World();
  const laptop = await world.account([...HOLDERS, "desk"], guardians);
  await world.run(laptop.makeKey(keyset, { members: HOLDERS, threshold: 2 }));
  await world.settle();
  const shares: Record<string, Uint8Array> = {};
  for (const name of HOLDERS)
    shares[name] = found(await world.home(name).account.key(keyset)).secret;
  const left = () => HOLDERS.flatMap((name) => storedOn(world.device(name), shares));
  expect(left()).toEqual(HOLDERS);
  return { world, laptop, left };
}

it.each<[string, string, (home: Home) => Promise<unknown>]>([
  ["signBytes", "vault", (home) => home.signBytes("vault", message, { pace })],
  ["sign", "sig", (home) => home.sign({ purpose: "login", message, until: "1d" }, { pace })],
  ["derive", "dkd", (home) => home.derive({ application: "mail", context: "ada" }, { pace })],
])("also while %s waits for the users", async (_, keyset, call) => {
  const { world, laptop, left } = await scene(keyset);
  const never = () => new Promise<never>(() => undefined);
  for (const name of HOLDERS)
    world.device(name).policy = { signBytes: never, sign: never, derive: never };
  call(laptop).catch(() => undefined);
  await world.settle();
  expect(laptop.account.agent.playing).toHaveLength(1);
  await world.run(laptop.reshare(keyset));
  await world.settle();
  expect(left()).toEqual([]);
});

it.each([
  ["at once", HOLDERS, []],
  ["at its end, if its caller is no longer a holder", ["phone", "tablet", "desk"], HOLDERS],
])("also with an entrust that waits for a guardian: %s", async (_, members, meanwhile) => {
  const { world, laptop, left } = await scene("vault", ["bea", "cyd"]);
  await world.close("cyd");
  const guardians = { members: ["bea", "cyd"], threshold: 2 };
  const entrusting = laptop.entrust(["vault"], { ...guardians, pace });
  await world.pass(600);
  await world.run(world.home("phone").reshare("vault", { members }));
  await world.settle();
  expect(left()).toEqual(meanwhile);

  await world.open("cyd");
  await world.run(entrusting, HOUR);
  await world.settle();
  expect((await laptop.status()).keys).toMatchObject([{ guardians, recoverable: true }]);
  expect([left(), world.errors]).toEqual([[], []]);
});

it("also on the device that is removed", async () => {
  const { world, laptop, left } = await scene("vault");
  await world.run(laptop.removeDevice("tablet"));
  await world.settle();
  expect(left()).toEqual([]);
});
