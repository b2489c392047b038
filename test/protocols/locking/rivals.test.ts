/** Rivals for one lock, in worlds that go wrong: never two have it at once, and each gets it in the end. */
import { expect, it } from "vitest";
import type { HeldLock, LockParams } from "../../../protocols/index.ts";
import { tieBreakHash } from "../../../protocols/ballot/rivals.ts";
import { strategies } from "../../../runtime/simulator/world/strategies.ts";
import { Chance } from "../../../runtime/simulator/world/chance.ts";
import { seedOfRun, sized } from "../../seed.ts";
import { RivalDevices, lockOf, operation } from "../rivals.ts";

const lease = 12;

/** Three or fewer want the lock within some epochs, and one of four or more is off for a while. */
async function compete(seed: number, terms: Partial<LockParams>) {
  const chance = new Chance(seed, "rivals");
  const network = { latency: [0, chance.below(4)] as const, loss: chance.below(3) / 20 };
  const strategy = strategies.random(seed);
  const at = new RivalDevices(seed, chance.between(2, 6), { strategy, network, tags: true });
  const { devices, world } = at;
  const sessions = [];
  for (const holder of devices.slice(0, 3)) {
    sessions.push(await at.take(holder, { lease, tries: 20, ...terms }));
    await world.advanceTime(chance.below(5));
  }
  const off = devices[3];
  if (off !== undefined) {
    world.crash(off);
    await world.advanceTime(chance.below(20));
    world.restart(off);
  }
  await world.run(sessions.flat());
  await world.heal();
  return { at, sessions };
}

it.each([{}, { uncontended: true }])(
  "never two have the lock at once, and all get it: %j",
  async (terms) => {
    const first = seedOfRun();
    for (let seed = first; seed < first + sized(2, 100); seed += 1) {
      const { at, sessions } = await compete(seed, terms);
      const about = `seed ${seed}`;
      const locks = sessions.map(lockOf).filter((lock): lock is HeldLock => lock !== undefined);
      expect(locks, about).toHaveLength(sessions.length);
      const inOrder = locks.toSorted((a, b) => a.token - b.token);
      for (const [index, lock] of inOrder.entries()) {
        const before = inOrder[index - 1]?.until ?? 0;
        expect(lock.until - lease, about).toBeGreaterThanOrEqual(before);
      }
      const blamed = sessions.flat().flatMap(({ end }) => end?.blamed ?? end?.error?.blamed ?? []);
      expect(blamed, about).toEqual([]);
      const [latest, ...others] = at.devices.map((device) => at.state(device).lock(operation));
      expect(latest, about).toMatchObject({ token: inOrder.at(-1)?.token, isReleased: false });
      expect(others, about).toEqual(others.map(() => latest));
    }
  },
);

it("favours nobody: over 1,000 locks, five rivals win as often as chance has it", () => {
  const names = ["alice", "bob", "carol", "dave", "erin"];
  const wins = new Map(names.map((name) => [name, 0]));
  for (let decided = 0; decided < 1000; decided += 1) {
    const row = { step: `GrantOperationLock.${operation}`, decided };
    const [winner = ""] = names.toSorted((a, b) =>
      tieBreakHash("ab", row, a) < tieBreakHash("ab", row, b) ? -1 : 1,
    );
    wins.set(winner, (wins.get(winner) ?? 0) + 1);
  }
  const chiSquare = [...wins.values()].reduce((sum, n) => sum + (n - 200) ** 2 / 200, 0);
  // Of 1,000 such accounts, one is above this with 4 degrees of freedom.
  expect(chiSquare).toBeLessThan(18.47);
});
