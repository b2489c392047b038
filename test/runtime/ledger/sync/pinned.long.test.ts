/** Runs of replicas that have found a fault. */
import { expect, test } from "vitest";
import { SyncWorld } from "./world.ts";

/** A session was closed without an event that a removal names, or that came before one. */
test.each([1901711484, 1262, 900374, 192324905])(
  "what a removed device wrote counts everywhere or nowhere (seed %i)",
  (number) => {
    const said = new SyncWorld(number).run(120);
    expect([...said.states]).toEqual([said.expected]);
  },
);

test.each([4, 1901711484])(
  "every replica reports the fork when a quorum votes twice (seed %i)",
  (number) => {
    expect(new SyncWorld(number, { votesTwice: true }).run(120).isForkReported).toBe(true);
  },
);
