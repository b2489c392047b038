/** The words are judged rightly although the account changes while the relay is read, log by log. */
import { expect, it } from "vitest";
import { sampled } from "../../../seed.ts";
import type { World } from "../world/world.ts";
import { enter, fill, withKit } from "./scene.ts";

/** Long enough for a new channel key, and short of the kit's timeout. */
const HOLD = 25;
/** The card, the succession, the announcements, the votes, the records, and the moves. */
const READS = [1, 2, 3, 4, 5, 6];

const CHANGES: Readonly<Record<string, (world: World) => Promise<unknown>>> = {
  "a removal": (world) => world.home("laptop").removeDevice("tablet"),
  "a removal by another device": (world) => world.home("phone").removeDevice("tablet"),
  "a resharing": (world) => world.home("laptop").reshare("dkd"),
  "a replaced key": (world) => world.home("phone").replaceKey("dkd"),
  "a move": (world) => world.home("laptop").moveRelay("ws://second.invalid"),
};

async function scene() {
  const { world, home, words } = await withKit(["laptop", "phone", "tablet"], { threshold: 2 });
  await fill(world, "laptop");
  return { world, home, words };
}

/** Starts the change at the relay's next read of this number, and holds that read back. */
function changeAtRead(world: World, number: number, change: string): Promise<unknown> {
  let reads = 0;
  return new Promise((resolve) => {
    world.relay.onRead = () => {
      if ((reads += 1) !== number) return 0;
      world.clock.markBusy(HOLD);
      resolve(CHANGES[change]?.(world));
      return HOLD;
    };
  });
}

const others = Object.keys(CHANGES).flatMap((change) => READS.map((read) => ({ change, read })));

it.each([{ change: "a removal", read: 5 }, { change: "a move", read: 6 }, ...sampled(3, others)])(
  "checkKit accepts the words despite $change at read $read",
  async ({ change, read }) => {
    const { world, home, words } = await scene();
    const changed = changeAtRead(world, read, change);
    expect(await world.run(home.checkKit(words))).toBe(true);
    await world.run(changed);
  },
  240_000,
);

it.each([{ change: "a removal", read: 5 }, ...sampled(2, others)])(
  "recoverAccount finds the account despite $change at read $read",
  async ({ change, read }) => {
    const { world, words } = await scene();
    const changed = changeAtRead(world, read, change);
    await expect(enter(world, "new", words, { lost: [] })).resolves.toBeUndefined();
    await world.run(changed);
  },
  240_000,
);
