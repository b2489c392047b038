/** Programs that have found a disagreement. */
import { expect, it } from "vitest";
import { plainChoreography } from "../choreography.ts";
import { choreographyOf, isAccepted } from "./programs.ts";
import { runProgram } from "./run.ts";

it.each([
  [6631, "a restart replays a loop that everyone decides to leave"],
  [10475, "a device whose shared computation differs selects itself to write"],
  [11056, "a restart replays a choice by everyone whose branches share a step"],
  [77, "a restart between a commitment and its event computes another payload"],
  [12636, "a loop repeated in two branches stops at its bound"],
])("seed %i: %s", async (seed) => {
  const global = choreographyOf(seed, plainChoreography);
  expect(isAccepted(global)).toBe(true);
  expect((await runProgram(global, seed)).fault).toBeUndefined();
});
