/**
 * A session that sleeps continues as a resident one does. `STORIES=N` plays the stories from `SEED` to `SEED + N - 1`, and
 * `FORMS=late,killed` only those forms.
 */
import { expect, it } from "vitest";
import { seedOfRun, sized } from "../../seed.ts";
import { seedsFrom } from "../hosts/run.ts";
import { COVERAGE } from "./coverage.ts";
import { FORMS, playAll } from "./run.ts";
import { randomStory, withDeputies } from "./story.ts";

/** A test holds on to its servers until it ends. */
const PER_TEST = 100;
/** CI plays these. The last ones reach the rare situations in `coverage.ts`. */
const SAMPLE = [...seedsFrom(1, 20), 23, 28, 31, 35, 46, 69, 182, 219, 267];
const first = seedOfRun();
const count = process.env["STORIES"];
const isSample = first === 1 && count === undefined;
const seeds = isSample ? SAMPLE : seedsFrom(first, Number(count ?? sized(SAMPLE.length, 2000)));
const forms = process.env["FORMS"]?.split(",") ?? FORMS;
const offsets = [...seeds.keys()].filter((index) => index % PER_TEST === 0);

it.for(offsets)(
  "each story from offset %i goes as it does in memory",
  { timeout: 1e9 },
  async (offset) => {
    expect(FORMS).toEqual(expect.arrayContaining([...forms]));
    const stories = seeds
      .slice(offset, offset + PER_TEST)
      .map(randomStory)
      .map(withDeputies);
    const { failed, covered } = await playAll(stories, forms);
    expect(failed).toEqual([]);
    if (isSample && forms === FORMS)
      expect(COVERAGE.filter((each) => !covered.has(each))).toEqual([]);
  },
);
