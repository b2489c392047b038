/** What the model shows of a vote. Its rounds are tested in `test/runtime/session/votes.test.ts`. */
import { expect, it } from "vitest";
import { verify } from "../../../runtime/verify/verify.ts";
import type { VerifyOptions } from "../../../runtime/verify/verify.ts";
import { abort, decide, give, lead, script } from "./scripts.ts";

const vote = [lead("Lead"), give("Lead")];
const outcomes = (options: Omit<VerifyOptions, "devices">, steps = vote) =>
  verify({ node: script("vote", "node", steps) }, { devices: { node: 3 }, ...options }).outcomes;

it("decides beside a crashed minority, the leader included", () => {
  expect(outcomes({ faults: 1, timeouts: "late" })).toEqual([
    "node crashed, node returned, node returned; 1 results",
    "node returned, node returned, node returned; 1 results",
  ]);
});

it("cannot finish without a majority, and only a timeout ends it then", () => {
  expect(outcomes({ faults: 2, timeouts: "late" })).toContain(
    "node crashed, node crashed, node gave up; 0 results",
  );
  expect(outcomes({ faults: 2, timeouts: "none" })).toContain(
    "node crashed, node crashed, node stuck; 0 results",
  );
});

it("can time out for any members while the others learn one outcome", () => {
  expect(outcomes({ faults: 0, timeouts: "any" })).toEqual([
    "node gave up, node gave up, node gave up; 0 results",
    "node gave up, node gave up, node returned; 1 results",
    "node gave up, node returned, node returned; 1 results",
    "node returned, node returned, node returned; 1 results",
  ]);
});

it("aborts without a timeout once a majority has left", () => {
  const mayLeave = decide("Stay | Leave", { Stay: [], Leave: [abort("it leaves")] });
  expect(outcomes({ faults: 0, timeouts: "none" }, [mayLeave, ...vote])).toEqual([
    "node gave up, node gave up, node gave up; 0 results",
    "node gave up, node returned, node returned; 1 results",
    "node returned, node returned, node returned; 1 results",
  ]);
});
