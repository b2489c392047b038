/** Seeds with which the random choreographies have found a fault in the model checker. */
import { expect, it } from "vitest";
import { verify } from "../../runtime/verify/verify.ts";
import { randomChoreography } from "./choreography.ts";
import { meaningOf } from "./meaning.ts";
import { scriptsOf } from "./play.ts";

it("has all roles select the same member after a loop that one of them has no part in", () => {
  const global = randomChoreography(1_198_879_454);
  expect(global.session).toBe("A1 . rec Loop2 { { P3 . Loop2 | A4 . P5 } }");
  const world = { devices: { f: 3 }, faults: 0, timeouts: "none" } as const;
  const found = verify(scriptsOf(global), { ...world, meaning: meaningOf(global) });
  expect(found).toMatchObject({ counterexamples: [], isExhaustive: true });
});
