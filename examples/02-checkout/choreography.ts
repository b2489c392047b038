/** A checkout between a customer's browser and a shop's server. */
import { choreography, one, type } from "aura-choreography/dsl";
import * as z from "zod";

export const checkout = choreography("checkout", {
  roles: { customer: one, shop: one },
  session: "Quote . Order . Charge . Confirm",
  params: z.object({ item: z.enum(["tea", "coffee"]) }),
  within: "30s",
})
  .send("Quote", { by: "shop", to: "customer", schema: z.object({ cents: z.int() }) })
  .send("Order", {
    by: "customer",
    to: "shop",
    schema: z.object({ address: z.string().min(1) }),
    within: "10m",
  })
  // Only the shop learns this value. `once` marks a side effect.
  .local("Charge", { at: "shop", result: type<string>(), once: true })
  .send("Confirm", { by: "shop", to: "customer", schema: z.object({ order: z.string() }) })
  .returns("Confirm");
