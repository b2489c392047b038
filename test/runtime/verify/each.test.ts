/** A call with `each` in the model checker. */
import { expect, it } from "vitest";
import { verify } from "../../../runtime/verify/verify.ts";
import type { VerifyOptions } from "../../../runtime/verify/verify.ts";
import { estimate } from "../../fixtures/protocols/workers/generated/estimate.protocol.ts";
import { survey } from "../../fixtures/protocols/workers/generated/survey.protocol.ts";

const world: VerifyOptions = { devices: { worker: 3 }, faults: 1, timeouts: "none" };

it("completes without a timeout although a worker crashes, unless it waits for all", () => {
  const isHeldUp = (outcome: string) => outcome.startsWith("master stuck");
  const { outcomes } = verify(estimate.scripts, world);
  expect(outcomes).toContain(
    "master returned, worker crashed, worker returned, worker returned; 1 results",
  );
  expect(outcomes.some(isHeldUp)).toBe(false);
  expect(verify(survey.scripts, world).outcomes.some(isHeldUp)).toBe(true);
});

it.each([estimate, survey])("$name has the same outcomes without reductions", ({ scripts }) => {
  for (const timeouts of ["none", "late", "any"] as const) {
    const options = { ...world, timeouts, devices: { worker: timeouts === "any" ? 2 : 3 } };
    const reduced = verify(scripts, options);
    const whole = verify(scripts, {
      ...options,
      reductions: { order: false, symmetry: false, dead: false },
    });
    expect([whole.isExhaustive, whole.outcomes]).toEqual([true, reduced.outcomes]);
    expect(reduced.states).toBeLessThan(whole.states);
  }
});
