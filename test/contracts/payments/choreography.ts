/** Contracts whose payment can come too late. Each session outlasts its payment. */
import { z } from "zod";
import { choreography, everyone, many, one, type } from "../../../dsl/index.ts";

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
  sealed: false,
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
              once: true,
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
  rerun: true,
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

export const stages = choreography("stages", {
  roles: { shop: one, provider: one },
  session: "Deposit . Balance? . Grace . Close",
  within: "40d",
})
  .send("Deposit", { by: "provider", to: "shop", schema: z.string() })
  .send("Balance", {
    by: "provider",
    to: "shop",
    schema: z.string(),
    within: "1h",
    onTimeout: "absent",
  })
  .wait("Grace", { at: "shop", epochs: "1d" })
  .broadcast("Close", { by: "shop" })
  .returns("nothing");

export const offer = choreography("offer", {
  roles: { shop: one, provider: one },
  session: "{ Paid | Decline } . Grace . Close",
  params: z.object({ due: z.date() }),
  within: "40d",
})
  .choice("Paid | Decline", {
    by: "provider",
    branches: {
      Paid: (b) =>
        b.broadcast("Paid", {
          by: "provider",
          schema: z.string(),
          until: ({ params }) => params.due,
        }),
      Decline: (b) => b.broadcast("Decline", { by: "provider" }),
    },
  })
  .wait("Grace", { at: "shop", epochs: "1d" })
  .broadcast("Close", { by: "shop" })
  .returns("nothing");

/** Its commit point makes `Paid` and `Seat` final, but not `Book`. */
export const term = choreography("term", {
  roles: { shop: one, payer: one },
  session: "Paid . Seat . Start . Book . Attend . { Stay . Refund | abort }",
  within: "1d",
})
  .broadcast("Paid", { by: "payer", schema: z.string() })
  .local("Seat", { at: "shop", result: z.string(), once: true })
  .broadcast("Start", { by: "shop", commits: true })
  .local("Book", { at: "shop", result: type<string>(), once: true })
  .broadcast("Attend", /* @allow AURA1432 */ { by: "payer", schema: z.boolean() })
  .choice("Stay | abort", {
    by: "shop",
    branches: {
      Stay: (b) =>
        b
          .broadcast("Stay", { by: "shop" })
          .broadcast("Refund", { by: "shop", schema: z.string(), once: true }),
      abort: (b) => b.abort("abort", { by: "shop", reason: "the payer has left" }),
    },
  })
  .returns("nothing");

export const year = choreography("year", {
  roles: { shop: one, payer: one },
  session: "Autumn . Spring",
  within: "1d",
})
  .call("Autumn", {
    choreography: term,
    roles: { shop: "shop", payer: "payer" },
    params: () => ({}),
  })
  .call(
    "Spring",
    /* @allow AURA1432 */ {
      choreography: term,
      roles: { shop: "shop", payer: "payer" },
      params: () => ({}),
    },
  )
  .returns("nothing");

export const monthly = choreography("monthly", {
  roles: { shop: one, provider: one },
  session: "rec Next { Paid . Receipt . Next }",
  within: "40d",
})
  .rec("Next", { until: "cancelled" }, (loop) =>
    loop
      .send("Paid", { by: "provider", to: "shop", schema: z.string(), once: true })
      .broadcast("Receipt", { by: "shop", commits: true })
      .again("Next"),
  )
  .returns("nothing");

export const lessons = choreography("lessons", {
  roles: { shop: one, provider: one },
  session: "rec Next { Paid . Receipt . Rest . Payout . Next }",
  within: "40d",
})
  .rec("Next", { until: "cancelled" }, (loop) =>
    loop
      .send(
        "Paid",
        /* @allow AURA1432 */ { by: "provider", to: "shop", schema: z.string(), once: true },
      )
      .broadcast("Receipt", { by: "shop", commits: true })
      .wait("Rest", { at: "shop", epochs: "1h" })
      .broadcast("Payout", { by: "shop", schema: z.int(), once: true, commits: true })
      .again("Next"),
  )
  .returns("nothing");

export const forfeit = choreography("forfeit", {
  roles: { shop: one, provider: one },
  session: "Deposit . Rest . Paid? . Close",
  params: z.object({ due: z.date() }),
  within: "40d",
})
  .send("Deposit", { by: "provider", to: "shop", schema: z.string(), once: true })
  .wait("Rest", { at: everyone, epochs: "1h" })
  .send("Paid", {
    by: "provider",
    to: "shop",
    schema: z.string(),
    once: true,
    until: ({ params }) => params.due,
    onTimeout: "absent",
  })
  .broadcast("Close", { by: "shop" })
  .returns("nothing");

export const fraudCheck = choreography("fraudCheck", {
  roles: { shop: one, risk: one },
  session: "Review",
  within: "1d",
})
  .broadcast("Review", { by: "risk", schema: z.string() })
  .returns("nothing");

/** The buyer has no part in `Check`, whose step has the label of its own. */
export const audited = choreography("audited", {
  roles: { shop: one, risk: one, buyer: one },
  session: "Check . Ready . Review",
  within: "1d",
  sealed: false,
})
  .call("Check", {
    choreography: fraudCheck,
    roles: { shop: "shop", risk: "risk" },
    params: () => ({}),
  })
  .broadcast("Ready", { by: "shop" })
  .broadcast("Review", { by: "buyer", schema: z.string() })
  .returns("nothing");
