/**
 * A group-signed decision. A `"threshold"` event is signed with the account's `sig` key. A device helps only if its
 * `accept` check passes, so the treasurer alone cannot order another amount.
 */
import { accepted, choreography, event, many, one, rejected } from "aura-choreography/dsl";
import * as z from "zod";

export const Order = event("Order", z.object({ cents: z.int() }), "threshold");

export const payment = choreography("payment", {
  roles: { treasurer: one, member: many },
  session: "Order",
  params: z.object({ cents: z.int() }),
  within: "1m",
})
  .broadcast("Order", {
    by: "treasurer",
    event: Order,
    accept: ({ cents }, { params }) =>
      cents === params.cents ? accepted : rejected("OtherAmount", "not the agreed amount"),
  })
  .returns("Order");
