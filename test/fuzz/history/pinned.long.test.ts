/** Seeds with which the random contracts have found a fault in `history`. */
import { expect, it } from "vitest";
import { findingsOnRuns } from "./findings.ts";
import { programsFrom } from "./programs.ts";

it("discards the message of a call that opens after its block has lost a repeated race", async () => {
  const { faults, inCalls } = await findingsOnRuns(await programsFrom(31_734_134, 1));
  expect(faults).toEqual([]);
  expect(inCalls).toBeGreaterThan(0);
});
