/** Each role's actions for the sale. */
import type { RoleActions } from "../../../dsl/index.ts";
import type { sale } from "./generated/sale.protocol.ts";

export const shop: RoleActions<typeof sale, "shop"> = {
  Quote: ({ turn, last }) => ({ cents: turn === 0 ? 500 : (last.Counter?.cents ?? 0) + 10 }),
  Pay: { Bill: ({ params }) => ({ account: `shop ${params.cents}` }) },
  Pack: ({ Order, Pay }) => `${Order.address}/${Order.floor} ${Pay.receipt}`,
  Shipped: ({ Pack }) => ({ parcel: Pack }),
};

export const customer: RoleActions<typeof sale, "customer"> = {
  "Counter | Leave | Order": ({ Quote }) => (Quote.cents < 450 ? "Order" : "Counter"),
  Counter: ({ Quote }) => ({ cents: Quote.cents - 100 }),
  Order: async () => ({ address: "Elm Street" }),
};

export const bank: RoleActions<typeof sale, "bank"> = {
  Pay: {
    Charge: ({ params }) => ({ id: params.cents }),
    Paid: ({ Charge, Bill }) => ({ receipt: `${Bill.account} #${Charge.id}` }),
  },
};
