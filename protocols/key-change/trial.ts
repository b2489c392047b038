/** Simulation fixture: a plan that changes nothing, and so needs no consent. */
import { trialOf } from "../../runtime/simulator/trial.ts";
import { proposer } from "./generated/key-change.proposer.ts";

export const trial = trialOf({
  scripts: { proposer },
  begin: () => ({
    params: {
      operation: "reshare" as const,
      keys: [],
      remove: [],
      asked: [],
      height: 0,
      deadline: 100,
      pace: 1,
      automatic: false,
    },
    inputs: () => ({ awaitConsent: () => Promise.resolve(), apply: () => Promise.resolve() }),
  }),
});
