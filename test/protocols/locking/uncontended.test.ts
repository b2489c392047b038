/** When the voters wait for rivals, and that devices of version 0.2 still take part. */
import { expect, it } from "vitest";
import { allNodes } from "../../../dsl/projection/script.ts";
import type { Script } from "../../../dsl/projection/script.ts";
import { takeLockScripts } from "../../../protocols/index.ts";
import { replaceNode } from "../../../runtime/simulator/edit.ts";
import { found } from "../../runtime/stage.ts";
import { RivalDevices, lockOf } from "../rivals.ts";

/** The voter's script of version 0.2, which has the same digest. */
function releasedVoter(): Script {
  const voter: Script = takeLockScripts.voter;
  const meet = found(allNodes(voter.steps).find((node) => node.instruction === "WaitEpochs"));
  return replaceNode(voter, meet, [{ instruction: "WaitEpochs", label: "Meet", epochs: 3 }]);
}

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

it.each([
  ["this version", takeLockScripts],
  ["version 0.2", { ...takeLockScripts, voter: releasedVoter() }],
])("without the parameter, voters of %s wait three epochs", async (_, scripts) => {
  const at = new RivalDevices(1, 3, options);
  const roles = await at.take("alice", {}, scripts);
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
