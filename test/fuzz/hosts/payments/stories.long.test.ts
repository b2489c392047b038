/** Webhooks and failures on `serve`. `STORIES=N` plays the stories from `SEED` to `SEED + N - 1`. */
import { expect, it } from "vitest";
import { seedOfRun, sized } from "../../../seed.ts";
import { verdicts } from "./play.ts";
import { storyOf } from "./story.ts";

const PER_TEST = 100;
const first = seedOfRun();
const total = Number(process.env["STORIES"] ?? sized(30, 2000));
const offsets = Array.from({ length: Math.ceil(total / PER_TEST) }, (_, at) => at * PER_TEST);

it.for(offsets)(
  "each payment in the stories from offset %i is kept, refunded or reported exactly once",
  { timeout: 1e9 },
  async (offset) => {
    const length = Math.min(PER_TEST, total - offset);
    const failed: number[] = [];
    const counts: Record<string, number> = {};
    for await (const { seed, failure, states } of verdicts(
      Array.from({ length }, (_, at) => storyOf(first + offset + at)),
    )) {
      for (const state of states) counts[state] = (counts[state] ?? 0) + 1;
      if (failure === undefined) continue;
      console.error(failure);
      failed.push(seed);
    }
    console.info(`${length} stories, of which so many have: ${JSON.stringify(counts)}`);
    expect(failed).toEqual([]);
    const expected = [
      "taken",
      "early",
      "repeated",
      "late",
      "further",
      "late after the end",
      "crash in action",
      "close in action",
    ];
    const rarer = ["expired branch", "KeyReused", "Outage", "AfterCommit"];
    if (length >= 30) expect(Object.keys(counts)).toEqual(expect.arrayContaining(expected));
    if (length >= PER_TEST) expect(Object.keys(counts)).toEqual(expect.arrayContaining(rarer));
  },
);
