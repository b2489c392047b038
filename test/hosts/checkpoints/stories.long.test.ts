/** Some of the random stories that have a loop, with a checkpoint after every iteration. */
import { expect, it } from "vitest";
import { compile } from "../../fuzz/hosts/compile.ts";
import { sourceOf } from "../../fuzz/hosts/payments/contract.ts";
import { verdicts } from "../../fuzz/hosts/payments/play.ts";
import { storyOf } from "../../fuzz/hosts/payments/story.ts";
import { seedsFrom } from "../../fuzz/hosts/run.ts";
import { FORMS, playAll } from "../../fuzz/sleep/run.ts";
import { randomStory, withDefaults, withDeputies } from "../../fuzz/sleep/story.ts";
import { seedOfRun, sized } from "../../seed.ts";

const seeds = seedsFrom(seedOfRun(), sized(150, 5000));
const STORIES_PER_CONTRACT = 4;

/** Returns the stories whose contract gets checkpoints, among the first `count` that have a loop. */
async function withCheckpoints<Story>(
  stories: readonly Story[],
  source: (story: Story) => string,
  count: number,
): Promise<readonly Story[]> {
  const looping = stories.filter((story) => source(story).includes("atMost")).slice(0, count);
  const protocols = await compile(looping.map(source), true);
  const found = looping.filter((story) =>
    Object.values(protocols.get(source(story))?.scripts ?? {}).some(({ streams }) => streams),
  );
  expect(found).not.toEqual([]);
  return found;
}

it("a workflow goes as it does in memory without checkpoints", { timeout: 1e9 }, async () => {
  // A contract that rebuilds state on `device` cannot have checkpoints.
  const all = seeds
    .map((seed) => randomStory(STORIES_PER_CONTRACT * seed))
    .map(withDeputies)
    .filter(({ contract }) => !contract.reruns)
    .map(withDefaults);
  const stories = await withCheckpoints(all, ({ contract }) => contract.source, sized(3, 200));
  expect((await playAll(stories, FORMS, true)).failed).toEqual([]);
});

it("each payment is kept, refunded or reported exactly once", { timeout: 1e9 }, async () => {
  const all = seeds
    .map(storyOf)

    .filter(({ booking }) => booking.reruns !== true);
  for await (const { failure } of verdicts(
    await withCheckpoints(all, ({ booking }) => sourceOf(booking), sized(6, 300)),
    true,
  ))
    expect(failure).toBeUndefined();
});
