/** Runs of random protocols in which a peer's abort ends a role outside a wait. */
import { expect, it } from "vitest";
import { checkModel, simulate } from "./differ.ts";
import { randomProtocol } from "./random.ts";

it.each([
  {
    when: "before its first action",
    protocol: 1072575502,
    run: 20,
    modelled: [
      "f gave up, f gave up, p gave up, q gave up; 0 results",
      "f gave up, f gave up, p returned, q gave up; 0 results",
    ],
  },
  {
    when: "after its last step",
    protocol: 1008457616,
    run: 27,
    modelled: [
      "f gave up, f returned, p gave up, q gave up; 1 results",
      "f returned, f returned, p gave up, q gave up; 1 results",
      "f returned, f returned, p gave up, q gave up; 2 results",
      "f gave up, f returned, p returned, q gave up; 1 results",
      "f gave up, f returned, p returned, q gave up; 2 results",
      "f returned, f returned, p returned, q gave up; 1 results",
      "f returned, f returned, p returned, q gave up; 2 results",
      "f returned, f returned, p returned, q gave up; 3 results",
    ],
  },
  {
    when: "although it has no steps",
    protocol: 2059567670,
    run: 19,
    modelled: [
      "f gave up, f gave up, p gave up, q gave up; 0 results",
      "f gave up, f gave up, p returned, q gave up; 0 results",
    ],
  },
])("a role that is aborted $when returns in the model", async ({ protocol, run, modelled }) => {
  const { scripts } = randomProtocol(protocol, 2);
  const { outcomes } = checkModel(scripts, true);
  const simulated = await simulate(scripts, protocol * 100 + run);
  // The whole list is pinned, because each further entry would excuse a model that misses the run.
  expect(simulated.modelled).toEqual(modelled);
  expect(outcomes).not.toContain(simulated.outcome);
  expect(outcomes.filter((each) => simulated.modelled.includes(each))).not.toEqual([]);
});
