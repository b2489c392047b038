/** The work of waking a stored loop, which checkpoints keep independent of its length. */
import { expect, it } from "vitest";
import { ask } from "../../../hosts/server/index.ts";
import { survey } from "../../bench/workflow/generated/survey.protocol.ts";
import { withRerun } from "../../runtime/scripts.ts";
import { Cluster } from "../server/cluster.ts";
import { withoutCheckpoints } from "./tab.ts";

/** Returns the actions that one answer calls again under `rerun`, and the events that it reads, if `filled` iterations precede it. */
async function workOfAnswer(protocol: typeof survey, filled: number) {
  let calls = 0;
  const decide = ({ turn }: { turn: number }) => (turn < filled ? "Fill" : "Ask");
  const cluster = await Cluster.of("SQLite", withRerun(protocol, true), {
    role: ["clerk", "person"],
    actions: {
      clerk: { "Fill | Ask | End": decide },
      person: { Got: () => (calls += 1), Say: ask },
    },
    limits: { cachedSessions: 0 },
  });
  const { service, machine } = cluster.first;
  await service.start({ id: "s", params: { filled } });
  await cluster.pass(600, () => calls >= filled);
  await cluster.pass(5);
  const [prompt] = await service.prompts({ id: "s" });
  const { entries = [] } = (await machine.tables?.read(machine.writes[0]?.id ?? "", 0)) ?? {};
  await cluster.first.close();
  calls = 0;
  await (await cluster.start()).service.answer("s", "Say", 1, { promptId: prompt?.promptId });
  await cluster.pass(5);
  await cluster.close();
  return {
    replayed: calls,
    events: entries.reduce((sum, { events }) => sum + (events?.length ?? 0), 0),
  };
}

it("replays only the current segment, at iteration 10 as at 300", { timeout: 60_000 }, async () => {
  const [early, late] = [await workOfAnswer(survey, 10), await workOfAnswer(survey, 300)];
  // The segments begin at iterations 8 and 296.
  expect([early.replayed, late.replayed]).toEqual([2, 4]);
  expect(early.events).toBeGreaterThan(0);
  expect(late.events).toBeLessThan(4 * early.events);
  expect((await workOfAnswer(withoutCheckpoints(survey), 10)).replayed).toBe(10);
});
