/** When the voters wait for rivals. */
import { expect, it } from "vitest";
import { found } from "../../runtime/stage.ts";
import { RivalDevices, lockOf } from "../rivals.ts";

/** For each try of the last session, the epochs from the request to the first vote. */
function waitsIn({ world }: RivalDevices, holder: string): readonly number[] {
  const { ledger } = world.device(holder);
  return ledger.sessions().flatMap((session) =>
    ledger.events({ session, step: "Request", authors: [holder] }).map(({ iteration, epoch }) => {
      const votes = ledger.events({ session, step: "Grant", iteration });
      return Math.min(...votes.map((vote) => vote.epoch)) - epoch;
    }),
  );
}

const options = { tags: true, network: { latency: [0, 0] } } as const;

it("without the parameter, voters wait three epochs", async () => {
  const at = new RivalDevices(1, 3, options);
  const roles = await at.take("alice", {});
  const ends = await at.world.run(roles);
  expect(ends.map(({ result }) => result)).toEqual(roles.map(() => found(lockOf(roles))));
  expect(ends.flatMap(({ blamed }) => blamed ?? [])).toEqual([]);
  expect(waitsIn(at, "alice")).toEqual([3]);
});

it("with it, they answer the first try at once, and refuse a lock that is held", async () => {
  const at = new RivalDevices(1, 3, options);
  const first = await at.take("alice", { uncontended: true, lease: 4000 });
  await at.world.run(first);
  expect(lockOf(first)).toMatchObject({ token: 1, holder: "alice" });
  expect(waitsIn(at, "alice")).toEqual([0]);
  const second = await at.take("bob", { uncontended: true, tries: 2 });
  await at.world.run(second);
  expect(lockOf(second)).toBeUndefined();
  expect(waitsIn(at, "bob")).toEqual([0, 3]);
});
