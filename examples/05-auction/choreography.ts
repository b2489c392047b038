/** An auction with open bids. `many` makes a role a family, and `*` marks a step of all its members. */
import { choreography, everyone, many, one } from "aura-choreography/dsl";
import * as z from "zod";

export const auction = choreography("auction", {
  roles: { seller: one, bidder: many },
  session: "Offer . Bid* . Best . Claim",
  within: "10m",
})
  .broadcast("Offer", { by: "seller", schema: z.object({ lot: z.string() }) })
  // With a number instead of "all", devices could see different bids, and `Best` would not compile.
  .collect("Bid", { by: "bidder", schema: z.object({ cents: z.int() }), atLeast: "all" })
  // Bids are sorted by author, so every device breaks a tie in the same way.
  .local("Best", {
    at: everyone,
    action: ({ Bid }) =>
      Bid.reduce((best, bid) => (bid.payload.cents > best.payload.cents ? bid : best)),
  })
  .broadcast("Claim", {
    by: "bidder",
    only: ({ Best }) => Best.author,
    schema: z.object({ address: z.string() }),
  })
  .returns("Claim");
