/** Three months, under injected faults: `npx aura simulate examples/19-subscription`. */
import { trialOf } from "aura-choreography/testing";
import { subscription } from "./generated/subscription.protocol.ts";

export const trial = trialOf({
  scripts: subscription.scripts,
  parties: true,
  streamIterations: 3,
  actions: {
    customer: { Subscribe: () => ({ seats: 1 }) },
    shop: {
      Charge: { run: ({ turn }) => `month ${turn + 1}`, undo: () => undefined },
      Invoice: ({ Charge }) => `Paid: ${Charge}`,
    },
  },
});
