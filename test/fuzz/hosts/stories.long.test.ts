/**
 * A contract and its actions mean the same on every host. `STORIES=N` plays the stories from `SEED` to `SEED + N - 1`.
 * Each depends only on its own seed, so several processes can share a range.
 */
import { expect, it } from "vitest";
import { seedOfRun, sized } from "../../seed.ts";
import { UPSETS, playAll, seedsFrom } from "./run.ts";

/** A test holds on to its servers until it ends. */
const PER_TEST = 100;
const first = seedOfRun();
const total = Number(process.env["STORIES"] ?? sized(80, 2000));
const offsets = Array.from({ length: Math.ceil(total / PER_TEST) }, (_, at) => at * PER_TEST);

it.for(offsets)(
  "each story from offset %i ends as the model allows, and alike under one outcome rule",
  { timeout: 1e9 },
  async (offset) => {
    const count = Math.min(PER_TEST, total - offset);
    const { failed, states } = await playAll(seedsFrom(first + offset, count));
    console.info(`${count} stories; their effects on all hosts: ${JSON.stringify(states)}`);
    expect(failed).toEqual([]);
    for (const state of ["kept", "undone", "orphaned"])
      expect(states[state] ?? 0, state).toBeGreaterThanOrEqual(count - 20);
    // Few contracts have a race with a long main block, so another range may lack some of these.
    if (first + offset === 1 && count >= 80)
      expect(Object.keys(states)).toEqual(expect.arrayContaining(UPSETS));
  },
);
