/** A bill that may be paid: `aura simulate examples/38-payment`. */
import { trialOf } from "../../runtime/simulator/index.ts";
import { payment } from "./generated/payment.protocol.ts";

export const trial = trialOf({
  scripts: payment.scripts,
  begin: () => ({
    params: { bill: "the roof", amount: 90 },
    inputs: () => ({ limit: 100 }),
  }),
});
