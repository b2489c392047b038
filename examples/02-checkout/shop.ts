/** The shop's actions. Only the server imports this file, so no browser gets the prices or the till. */
import type { RoleActions } from "aura-choreography/dsl";
import type { checkout } from "./generated/checkout.protocol.ts";

/** Your database or payment provider. */
export interface Till {
  /** Returns an invoice number. A repeated key must charge nothing. */
  readonly charge: (user: string, cents: number, key: string) => Promise<string>;
}

const prices = { tea: 450, coffee: 900 };

export const shop = (till: Till, user: string): RoleActions<typeof checkout, "shop"> => ({
  Quote: ({ params }) => ({ cents: prices[params.item] }),
  Charge: ({ Quote, idempotencyKey }) => till.charge(user, Quote.cents, idempotencyKey),
  Confirm: ({ params, Order, Charge }) => ({
    order: `${params.item} to ${Order.address}, invoice ${Charge}`,
  }),
});
