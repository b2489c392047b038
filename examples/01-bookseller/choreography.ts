/** A contract: who sends what, in which order. It holds no role's code, so both sides can import it. */
import { choreography, one } from "aura-choreography/dsl";
import * as z from "zod";

export const bookseller = choreography("bookseller", {
  roles: { buyer: one, seller: one },
  session: "Quote . { Buy . Deliver | Leave . abort }",
  params: z.object({ title: z.string() }),
  within: "1m",
})
  .send("Quote", { by: "seller", to: "buyer", schema: z.object({ cents: z.int().positive() }) })
  // The seller learns the buyer's decision from the first message of the branch.
  .choice("Buy | Leave", {
    by: "buyer",
    branches: {
      Buy: (b) =>
        b
          .send("Buy", { by: "buyer", to: "seller", schema: z.object({ address: z.string() }) })
          .send("Deliver", { by: "seller", to: "buyer", schema: z.object({ days: z.int() }) }),
      // A message without a schema is empty, and needs no action.
      Leave: (b) =>
        b
          .send("Leave", { by: "buyer", to: "seller" })
          .abort("abort", { by: "buyer", reason: "too expensive" }),
    },
  })
  .returns("Deliver");
