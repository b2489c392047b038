/** Contracts whose payment can come too late. Each session outlasts its payment. */
import { z } from "zod";
import { choreography, many, one, type } from "../../../dsl/index.ts";

export const checkout = choreography("checkout", {
  roles: { shop: one, provider: one },
  session: "first ( Paid || Due ) . Grace . Close",
  within: "40d",
})
  .parallel(
    "Paid || Due",
    {
      Paid: (b) => b.send("Paid", { by: "provider", to: "shop", schema: z.string() }),
      Due: (b) => b.wait("Due", { at: "shop", epochs: "1h" }),
    },
    { first: "shop" },
  )
  .wait("Grace", { at: "shop", epochs: "1d" })
  .broadcast("Close", { by: "shop" })
  .returns("nothing");

export const resale = choreography("resale", {
  roles: { shop: one, provider: one },
  session: "Sale",
  within: "40d",
})
  .call("Sale", {
    choreography: checkout,
    roles: { shop: "shop", provider: "provider" },
    params: () => ({}),
  })
  .returns("nothing");

export const waiver = choreography("waiver", {
  roles: { shop: one, provider: one, guest: one },
  session: "{ Bill . Paid | Gift . Grace . Waive }",
  within: "40d",
})
  .choice("Bill | Gift", {
    by: "shop",
    branches: {
      Bill: (b) =>
        b
          .broadcast("Bill", { by: "shop" })
          .send("Paid", { by: "provider", to: "shop", schema: z.string(), once: true }),
      Gift: (b) =>
        b
          .send("Gift", { by: "shop", to: "guest" })
          .wait("Grace", { at: "shop", epochs: "30d" })
          .send("Waive", { by: "shop", to: "provider" }),
    },
  })
  .returns("nothing");

export const rent = choreography("rent", {
  roles: { shop: one, provider: one },
  session: "rec Next { { Bill . Paid? . Rest . Next | Waive . Rest . Next } }",
  within: "40d",
})
  .rec("Next", /* @allow AURA1431 */ { until: "cancelled" }, (loop) =>
    loop.choice("Bill | Waive", {
      by: "shop",
      branches: {
        Bill: (b) =>
          b
            .broadcast("Bill", { by: "shop" })
            .send("Paid", {
              by: "provider",
              to: "shop",
              schema: z.string(),
              within: "1h",
              onTimeout: "absent",
            })
            .wait("Rest", { at: "shop", epochs: "1d" })
            .again("Next"),
        Waive: (b) =>
          b
            .broadcast("Waive", { by: "shop" })
            .wait("Rest", { at: "shop", epochs: "1d" })
            .again("Next"),
      },
    }),
  )
  .returns("nothing");

export const pool = choreography("pool", {
  roles: { shop: one, payer: many },
  session: "Rest . Open . Paid{any p ∈ payer} . Grace . Close",
  within: "40d",
})
  .wait("Rest", { at: "shop", epochs: "1h" })
  .broadcast("Open", { by: "shop" })
  .collect("Paid", { by: "payer", schema: z.string(), atLeast: 1 })
  .wait("Grace", { at: "shop", epochs: "30d" })
  .broadcast("Close", { by: "shop" })
  .returns("nothing");

export const deposit = choreography("deposit", {
  roles: { shop: one, provider: one },
  session: "Bill . Paid . Fee",
  device: type<{ refund: (payment: string) => void }>(),
  within: "40d",
})
  .broadcast("Bill", { by: "shop", schema: z.string() })
  .broadcast("Paid", {
    by: "provider",
    schema: z.string(),
    undo: ({ device, Paid }) => device.refund(Paid),
  })
  .broadcast("Fee", {
    by: "provider",
    schema: z.string(),
    undo: ({ device, Bill }) => device.refund(Bill),
  })
  .returns("nothing");
