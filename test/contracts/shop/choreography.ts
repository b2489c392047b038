/** Contracts with a choice, a loop, parallel blocks and a call. One step has its action inline. */
import { z } from "zod";
import { accepted, choreography, everyone, one, rejected, type } from "../../../dsl/index.ts";

export const payment = choreography("payment", {
  roles: { payee: one, bank: one },
  session: "Bill . Charge . Paid",
  params: z.object({ cents: z.int() }),
  within: "30s",
})
  .send("Bill", { by: "payee", to: "bank", schema: z.object({ account: z.string() }) })
  .local("Charge", { at: "bank", result: z.object({ id: z.int() }) })
  .send("Paid", { by: "bank", to: "payee", schema: z.object({ receipt: z.string() }) })
  .returns("Paid");

export const sale = choreography("sale", {
  roles: { customer: one, shop: one, bank: one },
  session:
    "rec Haggle { Quote . { Counter . Haggle | Leave . abort | Order } } . Pay . ( Pack . Shipped || Thanks ) . Total",
  params: z.object({ item: z.string(), copies: z.int().default(1) }),
  within: "30s",
  sealed: false,
})
  .rec("Haggle", { atMost: 3, last: type<{ Counter: { cents: number } }>() }, (loop) =>
    loop
      .broadcast("Quote", {
        by: "shop",
        schema: z.object({ cents: z.int() }),
        accept: ({ cents }) => (cents > 0 ? accepted : rejected("Free", "nothing is free")),
      })
      .choice("Counter | Leave | Order", {
        by: "customer",
        branches: {
          Counter: (b) =>
            b
              .broadcast("Counter", { by: "customer", schema: z.object({ cents: z.int() }) })
              .again("Haggle"),
          Leave: (b) =>
            b
              .broadcast("Leave", { by: "customer" })
              .abort("abort", { by: "customer", reason: "too expensive" }),
          Order: (b) =>
            b.broadcast("Order", {
              by: "customer",
              schema: z.object({ address: z.string().min(1), floor: z.int().default(0) }),
            }),
        },
      }),
  )
  .call("Pay", {
    choreography: payment,
    roles: { payee: "shop", bank: "bank" },
    params: ({ Quote }) => ({ cents: Quote.cents }),
  })
  .parallel("Pack || Thanks", {
    Pack: (b) =>
      b
        .local("Pack", { at: "shop", result: type<string>(), once: true })
        .send("Shipped", { by: "shop", to: "customer", schema: z.object({ parcel: z.string() }) }),
    Thanks: (b) =>
      b.send("Thanks", {
        by: "shop",
        to: "bank",
        schema: z.string(),
        payload: ({ Pay }) => `thanks for ${Pay.receipt}`,
      }),
  })
  .local("Total", { at: everyone, action: ({ params, Quote }) => params.copies * Quote.cents })
  .returns("Total");
