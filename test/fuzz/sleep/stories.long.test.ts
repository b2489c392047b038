/**
 * A session that sleeps continues as a resident one does. `STORIES=N` plays the stories from `SEED` to `SEED + N - 1`, and
 * `FORMS=late,killed` only those forms. `DATES=1` plays only the stories with dates and interrupts, and `DATES=0` the others.
 */
import { describe, expect, it } from "vitest";
import { seedOfRun, sized } from "../../seed.ts";
import { seedsFrom } from "../hosts/run.ts";
import { COVERAGE, DATED_COVERAGE } from "./coverage.ts";
import { FORMS, playAll } from "./run.ts";
import { datedStory, randomStory, withDefaults, withDeputies } from "./story.ts";

/** A test holds on to its servers until it ends. */
const PER_TEST = 100;
/** CI plays the samples. Their last seeds reach the rare situations in `coverage.ts`. */
const KINDS = [
  {
    name: "without dates",
    storyOf: randomStory,
    sample: [...seedsFrom(1, 20), 23, 28, 31, 35, 46, 69, 182, 219, 267],
    coverage: COVERAGE,
  },
  {
    name: "with dates and interrupts",
    storyOf: datedStory,
    sample: [26, 30, 32, 35, 89, 117, 128, 416],
    coverage: DATED_COVERAGE,
  },
].filter((_, index) => [undefined, String(index)].includes(process.env["DATES"]));
const first = seedOfRun();
const count = process.env["STORIES"];
const isSample = first === 1 && count === undefined;
const forms = process.env["FORMS"]?.split(",") ?? FORMS;

describe.each(KINDS)("$name", ({ storyOf, sample, coverage }) => {
  const seeds = isSample ? sample : seedsFrom(first, Number(count ?? sized(sample.length, 2000)));
  const offsets = [...seeds.keys()].filter((index) => index % PER_TEST === 0);

  it.for(offsets)(
    "each story from offset %i goes as it does in memory",
    { timeout: 1e9 },
    async (offset) => {
      expect(FORMS).toEqual(expect.arrayContaining([...forms]));
      const stories = seeds
        .slice(offset, offset + PER_TEST)
        .map(storyOf)
        .map(withDeputies)
        .map(withDefaults);
      const { failed, covered } = await playAll(stories, forms);
      expect(failed).toEqual([]);
      if (isSample && forms === FORMS)
        expect(coverage.filter((each) => !covered.has(each))).toEqual([]);
    },
  );
});
