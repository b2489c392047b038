/** One order, under injected faults: `npx aura simulate examples/02-checkout`. */
import { trialOf } from "aura-choreography/testing";
import { checkout } from "./generated/checkout.protocol.ts";
import { shop } from "./shop.ts";

export const trial = trialOf({
  scripts: checkout.scripts,
  parties: true,
  begin: () => ({ params: { item: "tea" } }),
  actions: {
    shop: shop({ charge: async () => "A-1" }, "Ann"),
    customer: { Order: () => ({ address: "12 Elm Street" }) },
  },
});
