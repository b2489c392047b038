import { expect, it } from "vitest";
import { DAY, World } from "./world.ts";

const members = ["laptop", "phone"];

async function life(seed: number): Promise<string> {
  const world = new World(seed);
  const laptop = await world.account(members);
  await world.run(laptop.account.makeKey("dkd", { members, threshold: 2 }));
  world.crash("phone");
  await world.pass(7 * DAY);
  const phone = await world.open("phone");
  await world.run(phone.account.reshare("dkd", {}));
  expect(world.errors).toEqual([]);
  expect(phone.constitution.hash).toBe(laptop.constitution.hash);
  return phone.constitution.hash;
}

it("replays a life from its seed", async () => {
  expect(await life(1)).toBe(await life(1));
});
