/** Contracts in which some role ends before the session does. */
import { choreography, everyone, many, one, type } from "../../../dsl/index.ts";
import { text } from "../../../runtime/schema.ts";

export const order = choreography("order", {
  roles: { customer: one, bank: one, shop: one },
  session: "Pay . Paid . Ship",
  within: "1d",
  sealed: false,
})
  .send("Pay", { by: "customer", to: "bank", schema: text(), sealed: true })
  .send("Paid", { by: "bank", to: "shop", schema: text(), once: true })
  .send("Ship", { by: "shop", to: "customer", schema: text() })
  .returns("nothing");

export const claim = choreography("claim", {
  roles: { clerk: one, boss: one, bank: one },
  session: "Claim . Hold . { Query . Proof | Approve } . Done . Total",
  within: "3d",
  sealed: false,
})
  .broadcast("Claim", { by: "clerk", schema: text() })
  .broadcast("Hold", { by: "bank", schema: text(), once: true })
  .choice("Query | Approve", {
    by: "boss",
    branches: {
      Query: (b) =>
        b
          .broadcast("Query", { by: "boss" })
          .send("Proof", { by: "clerk", to: "boss", schema: text() }),
      Approve: (b) => b.broadcast("Approve", { by: "boss" }),
    },
  })
  .broadcast("Done", { by: "bank", schema: text() })
  .local("Total", { at: everyone, action: ({ Claim, Done }) => `${Claim} ${Done}` })
  .returns("Total");

export const market = choreography("market", {
  roles: { host: one, buyer: one, seller: one },
  session: "Open . Pay . Ship",
  within: "1d",
  sealed: false,
})
  .broadcast("Open", { by: "host" })
  .send("Pay", { by: "buyer", to: "seller", schema: text(), once: true })
  .send("Ship", { by: "seller", to: "buyer", schema: text() })
  .returns("nothing");

export const fair = choreography("fair", {
  roles: { host: one, buyer: one, seller: one },
  session: "Trade",
  within: "1d",
})
  .call("Trade", {
    choreography: market,
    roles: { host: "host", buyer: "buyer", seller: "seller" },
    params: () => ({}),
  })
  .returns("nothing");

export const tender = choreography("tender", {
  roles: { host: one, buyer: one, seller: many },
  session: "Open . Pay . Ship{any s ∈ seller}",
  within: "1d",
  sealed: false,
})
  .broadcast("Open", { by: "host" })
  .broadcast("Pay", { by: "buyer", schema: text(), once: true })
  // @allow AURA1435
  .distribute("Ship", { by: "seller", to: "buyer", schema: text(), atLeast: 1 })
  .returns("nothing");

export const ticket = choreography("ticket", {
  roles: { customer: one, bank: one, shop: one },
  session: "Paid . Ship . Print",
  within: "1d",
  sealed: false,
})
  .send("Paid", { by: "bank", to: "shop", schema: text(), once: true })
  .send("Ship", { by: "shop", to: "customer", schema: text() })
  .local("Print", { at: "customer", result: type<string>() })
  .returns("nothing");

export const swap = choreography("swap", {
  roles: { host: one, buyer: one, seller: one },
  session: "Open . Pay . Pack . Ship",
  within: "1m",
  sealed: false,
})
  .broadcast("Open", { by: "host" })
  .send("Pay", { by: "buyer", to: "seller", schema: text() })
  .wait("Pack", { at: "seller", epochs: "10m" })
  .send("Ship", { by: "seller", to: "buyer", schema: text() })
  .returns("nothing");

export const quote = choreography("quote", {
  roles: { customer: one, shop: one },
  session: "Order . Paid",
  within: "1m",
})
  .send("Order", { by: "customer", to: "shop", schema: text(), within: "1d" })
  .send("Paid", { by: "shop", to: "customer", schema: text(), once: true })
  .returns("Paid");

export const review = choreography("review", {
  roles: { customer: one, shop: one },
  session: "Order . { Paid | Refused }",
  within: "1m",
})
  .send("Order", { by: "customer", to: "shop", schema: text(), within: "1d" })
  .choice("Paid | Refused", {
    by: "shop",
    branches: {
      Paid: (b) => b.broadcast("Paid", { by: "shop", schema: text(), once: true }),
      Refused: (b) => b.broadcast("Refused", { by: "shop" }),
    },
  })
  .returns("nothing");
