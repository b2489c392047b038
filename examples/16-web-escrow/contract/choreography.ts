/** A sale between two people. The agent holds the buyer's money until the parcel is accepted or returned. */
import { choreography, one } from "aura-choreography/dsl";
import * as z from "zod";

export const escrow = choreography("escrow", {
  roles: { buyer: one, seller: one, agent: one },
  session:
    "Offer . { Buy . Address . Held . Shipped . { Accept | Return } . Paid | Decline . abort }",
  within: "3d",
})
  .broadcast("Offer", {
    by: "seller",
    schema: z.object({
      item: z.string().trim().min(1, "Say what you sell").max(80),
      euros: z.int("Give a whole number").min(1, "Ask for at least 1").max(10_000),
    }),
  })
  .choice("Buy | Decline", {
    by: "buyer",
    branches: {
      Buy: (b) =>
        b
          .broadcast("Buy", { by: "buyer" })
          // The server forwards this message, and cannot read it.
          .send("Address", {
            by: "buyer",
            to: "seller",
            sealed: true,
            schema: z.object({ address: z.string().trim().min(8, "Give a full address").max(200) }),
          })
          .broadcast("Held", { by: "agent", schema: z.object({ hold: z.string() }), once: true })
          .broadcast("Shipped", {
            by: "seller",
            schema: z.object({
              tracking: z.string().regex(/^\w{6,20}$/, "Use 6 to 20 letters or digits"),
            }),
          })
          .choice("Accept | Return", {
            by: "buyer",
            branches: {
              Accept: (c) => c.broadcast("Accept", { by: "buyer" }),
              Return: (c) => c.broadcast("Return", { by: "buyer" }),
            },
          })
          .broadcast("Paid", {
            by: "agent",
            schema: z.object({ to: z.enum(["buyer", "seller"]) }),
            once: true,
          }),
      Decline: (b) =>
        b
          .broadcast("Decline", { by: "buyer" })
          .abort("abort", { by: "buyer", reason: "the buyer declined the offer" }),
    },
  })
  .returns("Paid");
