/** One order. */
import { trialOf } from "aura-choreography/simulator";
import { checkout } from "./generated/checkout.protocol.ts";

export const trial = trialOf({
  scripts: checkout.scripts,
  parties: true,
  begin: () => ({
    params: { item: "tea" },
    inputs: () => ({ cents: 450, address: "12 Elm Street" }),
  }),
});
