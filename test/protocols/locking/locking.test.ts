/** The operation lock between honest devices: alone, among rivals, and when the winner is gone. */
import { describe, expect, it } from "vitest";
import { strategies } from "../../../runtime/simulator/world/strategies.ts";
import { Chance } from "../../../runtime/simulator/world/chance.ts";
import { found } from "../../runtime/stage.ts";
import { RivalDevices, endOf, lockOf, operation } from "../rivals.ts";

describe("the operation lock", () => {
  it.each([1, 2, 3, 4, 5, 6, 7])("is taken and given back among %i", async (size) => {
    const at = new RivalDevices(size, size, { tags: true });
    const roles = await at.take("alice");
    const ends = await at.world.run(roles);
    const lock = { token: 1, holder: "alice", until: 20 };
    expect(ends.map(({ result }) => result)).toEqual(roles.map(() => lock));
    for (const device of at.devices) {
      expect(at.state(device).lock(operation)).toMatchObject({ ...lock, isReleased: false });
    }
    await at.world.run(await at.give("alice", 1));
    await at.world.heal();
    for (const device of at.devices) {
      expect(at.state(device).lock(operation)).toMatchObject({ holder: "alice", isReleased: true });
    }
    const last = at.devices.at(-1) ?? "";
    const next = await at.take(last);
    await at.world.run(next);
    expect(lockOf(next)).toMatchObject({ token: 2, holder: last });
  });

  it("who is not granted it in all its tries gives up, and nobody is blamed", async () => {
    const at = new RivalDevices(1, 4);
    await at.world.run(await at.take("alice", { lease: 4000 }));
    const ends = await at.world.run(await at.take("bob", { tries: 2 }));
    expect(ends).toHaveLength(5);
    for (const { error } of ends) expect(error).toMatchObject({ code: "Aborted", blamed: [] });
    expect(ends[0]?.error?.message).toMatch(/the lock was not granted/);
  });

  it("is free again when its time is over, though nobody gives it back", async () => {
    // Of two or three devices all have to vote; of four, the others do without her.
    const at = new RivalDevices(1, 4);
    const first = await at.take("alice");
    await at.world.run(first);
    at.world.crash("alice");
    const second = await at.take("bob");
    await at.world.run(second.filter(({ place }) => place.device !== "alice"));
    expect(lockOf(second)).toMatchObject({ token: 2, holder: "bob" });
    expect((lockOf(second)?.until ?? 0) - 20).toBeGreaterThanOrEqual(lockOf(first)?.until ?? 0);
  });

  it("a winner that goes off before it is granted blocks the others no longer than its lock", async () => {
    const at = new RivalDevices(1, 4);
    const alice = await at.take("alice", { lease: 30 });
    await at.world.advanceTime(2);
    at.world.crash("alice");
    const bob = await at.take("bob", { lease: 30 });
    await at.world.run(
      bob.filter(({ place }) => place.device !== "alice"),
      200,
    );
    expect(endOf(alice)).toBeUndefined();
    expect(lockOf(bob)).toMatchObject({ holder: "bob" });
    expect(lockOf(bob)?.until).toBeLessThan(30 + 30 + 15);
  });

  it.each([1, 7, 9, 24])(
    "is one session's at a time, of two of one device: seed %i",
    async (seed) => {
      const chance = new Chance(seed, "twice");
      const network = { latency: [0, chance.below(4)] as const, loss: chance.below(3) / 20 };
      const strategy = strategies.random(seed);
      const at = new RivalDevices(seed, chance.between(2, 6), { strategy, network });
      const sessions = [await at.take("alice", { tries: 20 })];
      await at.world.advanceTime(chance.below(8));
      sessions.push(await at.take("alice", { tries: 20 }));
      await at.world.run(sessions.flat());
      const locks = sessions.map((roles) => found(lockOf(roles)));
      const [first, second] = locks.map(({ until }) => until).toSorted((a, b) => a - b);
      expect(found(second) - 20).toBeGreaterThanOrEqual(found(first));
      const blamed = sessions.flat().flatMap(({ end }) => end?.blamed ?? end?.error?.blamed ?? []);
      expect(blamed).toEqual([]);
    },
  );

  it("a late request waits its turn", async () => {
    const at = new RivalDevices(1, 5);
    const alice = await at.take("alice");
    await at.world.advanceTime(4);
    const carol = await at.take("carol");
    await at.world.run([...alice, ...carol]);
    expect([lockOf(alice)?.token, lockOf(carol)?.token]).toEqual([1, 2]);
    expect((lockOf(carol)?.until ?? 0) - 20).toBeGreaterThanOrEqual(lockOf(alice)?.until ?? 0);
  });

  it("is granted in neither half of an account without a quorum, and again when they meet", async () => {
    const at = new RivalDevices(1, 4);
    const halves = [
      ["alice", "bob"],
      ["carol", "dave"],
    ] as const;
    at.world.network.cut(...halves);
    at.world.network.cut(halves[1], halves[0]);
    const rivals = [await at.take("alice", { tries: 2 }), await at.take("carol", { tries: 2 })];
    await at.world.run(rivals.flat(), 150);
    expect(rivals.map(lockOf)).toEqual([undefined, undefined]);
    for (const device of at.devices) expect(at.state(device).lock(operation)).toBeUndefined();
    await at.world.heal();
    const again = await at.take("dave");
    await at.world.run(again);
    expect(lockOf(again)).toMatchObject({ holder: "dave" });
  });
});
