/** A role that fails with more effects than the stack has frames. */
import { expect, it, onTestFinished, vi } from "vitest";
import { localAgents } from "../../../runtime/index.ts";
import { Conditions } from "../../../runtime/session/undo/conditions.ts";
import { EffectReview } from "../../../runtime/session/undo/review.ts";
import { fleet } from "../../../runtime/simulator/testing.ts";
import { again, compute, hear, loop, protocolOf, say, scriptOf } from "../scripts.ts";

const COUNT = 4000;
const all = Array.from({ length: COUNT }, (_, at) => at);

function book({ turn }: { turn: number }) {
  if (turn === COUNT) throw new Error("sold out");
  return turn;
}

async function fail(options: object, onOrphan: (orphan: object) => unknown) {
  const step = { ...compute("Book", book), once: true as const, ...options };
  const protocol = protocolOf({
    desk: scriptOf("desk", loop("Next", 2 * COUNT, step, again("Next"))),
  });
  const [ann] = localAgents("ann");
  const run = ann.start(protocol, {
    participants: { desk: "ann" },
    onOrphan: (orphan) => void onOrphan(orphan),
  });
  await expect(run.result).rejects.toMatchObject({ reason: "ActionFailed" });
}

it("reports every once action", async () => {
  const answers: unknown[] = [];
  await fail({}, (orphan) => answers.push(Reflect.get(orphan, "answer")));
  expect(answers).toEqual(all);
});

it("undoes every step, the latest first", async () => {
  const [undone, orphans] = [Array<number>(), Array<object>()];
  const undo = ({ Book }: { Book: number }) => undone.push(Book);
  await fail({ undo }, (orphan) => orphans.push(orphan));
  await expect.poll(() => undone.length, { timeout: 60_000 }).toBe(COUNT);
  expect([undone, orphans]).toEqual([all.toReversed(), []]);
});

it("examines each step a constant number of times, while it runs and while it undoes", async () => {
  const [count, undone] = [300, Array<number>()];
  const spies = [
    vi.spyOn(Conditions.prototype, "isUnsettled"),
    vi.spyOn(EffectReview.prototype, "fateOf"),
  ];
  onTestFinished(() => void vi.restoreAllMocks());
  const action = async ({ turn }: { turn: number }) => book({ turn: turn < count ? turn : COUNT });
  await fail({ action, undo: ({ Book }: { Book: number }) => undone.push(Book) }, () => undefined);
  await expect.poll(() => undone.length, { timeout: 60_000 }).toBe(count);
  for (const { mock } of spies) {
    expect(mock.calls.length).toBeGreaterThanOrEqual(count);
    expect(mock.calls.length).toBeLessThan(10 * count);
  }
});

it("examines each optional message a constant number of times in a replay", async () => {
  const count = 60;
  const vote = { ...say("Vote", "yes"), once: true as const };
  const wait = { ...hear("Vote", "voter"), onTimeout: "continue" as const };
  const rest = compute(
    "Rest",
    ({ turn }: { turn: number }) => turn < count || new Promise(() => undefined),
  );
  const protocol = protocolOf({
    voter: scriptOf(
      "voter",
      loop("Next", 2 * count, vote, hear("Seen", "chair"), rest, again("Next")),
    ),
    chair: scriptOf("chair", loop("Next", 2 * count, wait, say("Seen", "ok"), again("Next"))),
  });
  const devices = fleet("ann", "bob");
  await devices.start(protocol, { participants: { voter: "ann", chair: "bob" }, actionTimeout: 0 });
  const { mock } = vi.spyOn(EffectReview.prototype, "fateOf");
  onTestFinished(() => void vi.restoreAllMocks());
  await devices.restart("ann");
  expect(mock.calls.length).toBeGreaterThanOrEqual(count);
  expect(mock.calls.length).toBeLessThan(5 * count);
});
