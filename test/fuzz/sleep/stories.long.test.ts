/**
 * A session that sleeps continues as a resident one does. `STORIES=N` plays the stories from `SEED` to `SEED + N - 1`, and
 * `FORMS=late,killed` only those forms.
 */
import { expect, it } from "vitest";
import { seedOfRun, sized } from "../../seed.ts";
import { seedsFrom } from "../hosts/run.ts";
import { COVERAGE } from "./coverage.ts";
import { FORMS, playAll } from "./run.ts";
import { randomStory } from "./story.ts";

/** A test holds on to its servers until it ends. */
const PER_TEST = 100;
const SAMPLE = 60;
const first = seedOfRun();
const total = Number(process.env["STORIES"] ?? sized(SAMPLE, 2000));
const forms = process.env["FORMS"]?.split(",") ?? ["fleet killed"];
const offsets = Array.from({ length: Math.ceil(total / PER_TEST) }, (_, at) => at * PER_TEST);

it.for(offsets)(
  "each story from offset %i goes as it does in memory",
  { timeout: 1e9 },
  async (offset) => {
    expect(FORMS).toEqual(expect.arrayContaining([...forms]));
    const seeds = seedsFrom(first + offset, Math.min(PER_TEST, total - offset));
    const { failed, covered } = await playAll(seeds.map(randomStory), forms);
    expect.soft(failed).toEqual([]);
    // Another range of seeds may lack a rare situation.
    if (seeds[0] === 1 && seeds.length >= SAMPLE && forms === FORMS)
      expect(COVERAGE.filter((each) => !covered.has(each))).toEqual([]);
  },
);
