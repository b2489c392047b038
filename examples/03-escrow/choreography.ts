/** A sale between strangers. If the buyer complains, an arbiter decides who gets the deposit. */
import { choreography, everyone, one } from "aura-choreography/dsl";
import * as z from "zod";

export const escrow = choreography("escrow", {
  roles: { buyer: one, seller: one, arbiter: one },
  session: "Deposit . Ship . { Accept | Dispute . Decide } . Payee",
  params: z.object({ item: z.string() }),
  within: "3d",
})
  .broadcast("Deposit", { by: "buyer", schema: z.object({ cents: z.int().positive() }) })
  .broadcast("Ship", { by: "seller", schema: z.object({ parcel: z.string() }) })
  .choice("Accept | Dispute", {
    by: "buyer",
    branches: {
      // Sent to the seller alone, this would not compile: the arbiter could not tell the branches apart.
      Accept: (b) => b.broadcast("Accept", { by: "buyer" }),
      Dispute: (b) =>
        b
          .broadcast("Dispute", { by: "buyer", schema: z.object({ complaint: z.string() }) })
          .broadcast("Decide", {
            by: "arbiter",
            schema: z.object({ payee: z.enum(["buyer", "seller"]) }),
          }),
    },
  })
  // All three must compute the same value, so this action stays in the contract.
  .local("Payee", { at: everyone, action: ({ Decide }) => Decide?.payee ?? "seller" })
  .returns("Payee");
