/** Races whose timers, retry pauses and deadlines can all be overdue at once. */
import { z } from "zod";
import { choreography, one } from "../../../dsl/index.ts";

/** The retries and the first timer belong to another role than the arbiter. */
export const dunning = choreography("dunning", {
  roles: { shop: one, bank: one },
  session: "first ( Late || Charge || Nap . Waive ) . Done",
  within: "7d",
})
  .parallel(
    "Late || Charge || Nap",
    {
      Late: (b) => b.wait("Late", { at: "shop", epochs: "2h" }),
      Charge: (b) => b.send("Charge", { by: "bank", to: "shop", schema: z.string(), once: true }),
      Nap: (b) =>
        b
          .wait("Nap", { at: "bank", epochs: "1h" })
          .send("Waive", { by: "bank", to: "shop", schema: z.string() }),
    },
    { first: "shop" },
  )
  .broadcast("Done", { by: "shop", schema: z.string() })
  .returns("Done");

/** The inner timer ends first, and its block then needs an action. */
export const nested = choreography("nested", {
  roles: { shop: one, bank: one },
  session: "first ( Late || Open . first ( Charge || Nap ) . Waive ) . Done",
  within: "7d",
})
  .parallel(
    "Late || Open",
    {
      Late: (b) => b.wait("Late", { at: "shop", epochs: "2h" }),
      Open: (b) =>
        b
          .send("Open", { by: "shop", to: "bank" })
          .parallel(
            "Charge || Nap",
            {
              Charge: (c) =>
                c.send("Charge", { by: "bank", to: "shop", schema: z.string(), once: true }),
              Nap: (c) => c.wait("Nap", { at: "bank", epochs: "1h" }),
            },
            { first: "bank" },
          )
          .send("Waive", { by: "bank", to: "shop", schema: z.string() }),
    },
    { first: "shop" },
  )
  .broadcast("Done", { by: "shop", schema: z.string() })
  .returns("Done");
