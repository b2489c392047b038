/** An approved payment: `aura simulate examples/12-payout`. */
import { trialOf } from "aura-choreography/testing";
import { payout } from "./generated/payout.protocol.ts";

export const trial = trialOf({
  scripts: payout.scripts,
  begin: () => ({
    params: { invoice: "roof" },
    inputs: () => ({
      quote: async () => ({ to: "roofer", cents: 9000 }),
      ask: async () => true,
      pay: async () => "payment 1",
    }),
  }),
});
