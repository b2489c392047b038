import { expect, it, vi } from "vitest";
import { connect } from "../../../hosts/client/index.ts";
import { relayed } from "../../fixtures/protocols/commits/generated/relayed.protocol.ts";
import { temporaryFolder } from "../relay/harness.ts";
import { Cluster } from "../server/cluster.ts";

/** A client that has sent Room, and whose action of Towels runs until `answer`. */
async function duringTowels({ hasUndo = true, hasFolder = false }) {
  const Bill = ({ signal }: { signal: AbortSignal }) =>
    new Promise((_, reject) => signal.addEventListener("abort", reject));
  const options = {
    role: ["agency", "bank"],
    actions: { agency: { Bill, Done: () => 1 }, bank: { Paid: () => 1 } },
  };
  const cluster = await Cluster.of("memory", relayed, options);
  const told: string[] = [];
  const answers: ((value: number) => void)[] = [];
  const towels = () => new Promise<number>((resolve) => void answers.push(resolve));
  const run = connect(relayed, {
    url: cluster.network.url,
    role: "hotel",
    time: cluster.time,
    folder: hasFolder && temporaryFolder(),
    actions: {
      hotel: {
        Room: { run: () => 1, undo: () => told.push("Room undone") },
        Towels: hasUndo ? { run: towels, undo: () => told.push("Towels undone") } : towels,
      },
    },
    onOrphan: ({ step, status, resumes }) =>
      void told.push(`${step} ${resumes ? "resumes" : status}`),
  });
  const answer = await vi.waitUntil(() => answers[0], 20_000);
  await cluster.pass();
  return { cluster, run, told, answer };
}

it.each([
  [true, "Towels undone"],
  [false, "Towels answered"],
])("close reports an action that does not answer, once (undo: %s)", async (hasUndo, late) => {
  const { cluster, run, told, answer } = await duringTowels({ hasUndo });
  await Promise.all([run.close(), run.close()]);
  await cluster.pass(35);
  expect(told.toSorted()).toEqual(["Room undone", "Towels unknown"]);
  answer(1);
  await cluster.pass(1);
  expect(told.slice(2)).toEqual([late]);
});

it("an action that answers soon after close is only undone", async () => {
  const { cluster, run, told, answer } = await duringTowels({});
  await run.close();
  await cluster.pass(20);
  answer(1);
  await cluster.pass(60);
  expect(told).toEqual(["Towels undone", "Room undone"]);
});

it("close reports nothing of a session that stays in its folder", async () => {
  const { cluster, run, told } = await duringTowels({ hasFolder: true });
  await run.close();
  await cluster.pass(60);
  expect(told).toEqual([]);
});

it("close reports the running action of a session that has left its folder", async () => {
  const { cluster, run, told } = await duringTowels({ hasUndo: false, hasFolder: true });
  run.cancel();
  await run.close();
  await cluster.pass(35);
  expect(told).toContain("Towels unknown");
});
