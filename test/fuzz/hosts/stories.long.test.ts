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

it.each([
  [187, "an answer that a full quorum leaves over is reported, in a contract with a race"],
  [244, "a local prompt before an optional message closes with that message, on every host"],
  [305, "an action that was reported is not called again when its stored session wakes"],
  [
    582,
    "a simulated device, like a Home, does not resume a session that was aborted in its absence",
  ],
  [944, "an early charge is reported if only a dispensable role aborts, and a sender returns late"],
  [
    982,
    "a simulated server, like a real one, fails if its only client leaves before its last step",
  ],
  [1353, "a device does not save while its partly optional role can still be undone"],
  [820_015, "a family's first member is the server's own party, if that has no single role"],
  [2672, "a client's message in a race shows the server that its earlier local step is done"],
  [
    60006,
    "a device that is joined again for one role's undo does not replay its other, erased role",
  ],
  [60067, "a commit point counts if its record and the abort arrive in one batch"],
])("story %i: %s", async (seed) => {
  expect((await playAll([seed])).failed).toEqual([]);
});
