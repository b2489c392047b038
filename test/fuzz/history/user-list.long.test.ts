/**
 * In random contracts, no field of `list({ user })` names a step that the user's roles do not know.
 * `PROGRAMS=N` runs N contracts, from `SEED`.
 */
import { expect, it } from "vitest";
import { seedOfRun, sized } from "../../seed.ts";
import { programsFrom } from "./programs.ts";
import { FATES, play } from "./user-list.ts";
import type { Findings } from "./user-list.ts";

const count = Number(process.env["PROGRAMS"] ?? sized(4, 200));

it("a user's list has only what its roles know", { timeout: count * 40_000 }, async () => {
  const found: Findings = { faults: new Set(), unfiltered: new Set(), states: new Set() };
  for (const program of await programsFrom(seedOfRun(), count))
    for (const fate of FATES) await play(program, fate, found);
  expect([...found.faults]).toEqual([]);
  expect([...found.states]).toEqual(
    expect.arrayContaining([
      "open",
      "completed",
      "Cancelled",
      "Timeout",
      "ActionFailed",
      "stalled",
      "blocked",
    ]),
  );
  expect([...found.unfiltered], "without the filter").toEqual(
    expect.arrayContaining([
      "a step",
      "a step before it is told of the branch",
      "text of the application's error",
    ]),
  );
});
