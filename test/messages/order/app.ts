/** A correct application of the contract, into which `../mistakes.ts` writes one mistake at a time. */
import type { Server } from "node:http";
import { accepted } from "../../../dsl/index.ts";
import type { RoleActions } from "../../../dsl/index.ts";
import { ask, connect } from "../../../hosts/client/index.ts";
import type { Home } from "../../../hosts/device/index.ts";
import { serve } from "../../../hosts/server/index.ts";
import { fleet } from "../../../runtime/simulator/testing.ts";
import { order } from "./generated/order.protocol.ts";

declare const [server, home]: [Server, Home];

const customer: RoleActions<typeof order, "customer"> = {
  Cart: () => ({ items: ["tea"] }),
  Quote: { accept: () => accepted },
  "Buy | Leave": ({ Quote }) => (Quote.cents < 500 ? "Buy" : "Leave"),
  Card: ask,
};

const shop: RoleActions<typeof order, "shop"> = {
  Quote: async ({ Cart }) => ({ cents: Cart.items.length }),
  Done: ({ Paid }) => ({ number: Paid.reference }),
};

const bank: RoleActions<typeof order, "bank"> = {
  Charge: { run: ({ Card }) => Card.slice(-4), undo: () => {} },
  Paid: ({ Charge }) => ({ reference: Charge }),
};

serve(order, {
  server,
  authenticate: () => true,
  role: ["shop", "bank"],
  actions: { shop, bank },
  store: "sessions",
});
connect(order, {
  url: "wss://shop.example",
  role: "customer",
  params: { currency: "EUR" },
  actions: { customer },
});

await fleet().play(order, {
  participants: { customer: "ann", shop: "ben", bank: "cy" },
  params: { currency: "USD" },
  actions: { customer, shop, bank },
});

home.start(order, {
  participants: { customer: "phone", shop: "till", bank: "vault" },
  params: { currency: "GBP" },
  actions: { customer },
});
