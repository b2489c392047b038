/** A relay that the account has left still has an old copy of it, which a kit must not take for the current one. */
import { expect, it } from "vitest";
import { found } from "../../../runtime/stage.ts";
import { HOUR } from "../world/world.ts";
import type { World } from "../world/world.ts";
import { enter, fill, lose, recoverWith, withKit } from "./scene.ts";
import { deviceOf } from "../parts.ts";

const [FIRST, SECOND] = ["ws://relay.invalid", "ws://second.invalid"];

/** Moves back until the relays have stored that many messages, and then crashes. Returns false if it ended earlier. */
async function crashOnReturn(world: World, name: string, appends: number): Promise<boolean> {
  let left = appends;
  world.relay.onAppend = () => void ((left -= 1) === 0 && world.crash(name));
  void Promise.allSettled([world.home(name).moveRelay(FIRST)]);
  await world.pass(30);
  world.relay.onAppend = () => undefined;
  return left <= 0;
}

it.each([FIRST, SECOND])(
  "recovers from %s, whenever the only device is lost as it moves back",
  async (relay) => {
    for (let appends = 1, hasCrashed = true; hasCrashed; appends += 1) {
      const { world, home, words } = await withKit(["phone"], { threshold: 1 });
      await world.run(home.moveRelay(SECOND));
      await world.run(home.replaceKey("dkd"));
      const check = await fill(world, "phone");
      hasCrashed = await crashOnReturn(world, "phone", appends);
      world.crash("phone");
      await recoverWith(world, "new", words, { relay });
      await check("new");
    }
  },
  240_000,
);

it("keeps the other devices and the kit together, whenever a device crashes as it moves back", async () => {
  for (let appends = 1, hasCrashed = true; hasCrashed; appends += 1) {
    const { world, home, words } = await withKit(["phone", "laptop", "tablet"]);
    await world.close("tablet");
    await world.run(home.moveRelay(SECOND));
    await world.settle();
    hasCrashed = await crashOnReturn(world, "phone", appends);
    await world.open("tablet");
    await world.pass(30);
    const [one, other] = ["laptop", "tablet"].map(
      (name) => deviceOf(world.home(name)).relay?.place().url,
    );
    expect(other).toBe(one);
    const check = await fill(world, "laptop");
    await lose(world, "laptop", "tablet", "phone");
    await recoverWith(world, "new", words);
    await check("new");
  }
}, 240_000);

it("leads a guardian and the words after a move whose only author is lost before it has followed", async () => {
  const { world, home, words } = await withKit(["phone"], { cooldown: "1h", guardians: ["bob"] });
  await world.close("bob");
  const { moves } = found(deviceOf(home).relay).accountChannel;
  void Promise.allSettled([home.moveRelay(SECOND)]);
  await world.until(() => moves.destination(FIRST) === SECOND, 30);
  world.crash("phone");
  const recover = async (name: string): Promise<void> => {
    await enter(world, name, words);
    await world.open(name);
    await world.pass(2 * HOUR);
  };
  await recover("new");
  const bob = await world.open("bob");
  await world.pass(60);
  expect(deviceOf(bob).relay?.place().url).toBe(SECOND);
  const check = await fill(world, "new");
  await lose(world, "new");
  await recover("next");
  await check("next");
});
