/** A checkout between a customer's browser and a shop's server, with deadlines in time units. */
import { choreography, one, type } from "aura-choreography/dsl";
import { AbortCheckout, Basket, Confirm, Order, Quote } from "./events.ts";

export interface Terms {
  readonly cents?: number;
  readonly address?: string;
}

export const checkout = choreography("checkout", {
  roles: { customer: one, shop: one },
  session: "Quote{shop} . Order{customer} . Confirm{shop}",
  params: Basket,
  device: type<Terms>(),
  abort: AbortCheckout,
})
  .send("Quote", {
    by: "shop",
    to: "customer",
    event: Quote,
    payload: ({ device }) => ({ cents: device.cents ?? 0 }),
    within: "30s",
  })
  .send("Order", {
    by: "customer",
    to: "shop",
    event: Order,
    payload: ({ device }) => ({ address: device.address ?? "the counter" }),
    within: "10m",
  })
  .send("Confirm", {
    by: "shop",
    to: "customer",
    event: Confirm,
    payload: ({ params, Order: { address } }) => ({ order: `${params.item} to ${address}` }),
    within: "30s",
  })
  .returns("Confirm");
