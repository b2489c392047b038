/** Uses transforms, defaults, side effects and a computed result, through the generator. */
import { choreography, everyone, one, type } from "../../../../dsl/index.ts";
import { AbortOrder, Payment, Quote, orderParams } from "./events.ts";

export const order = choreography("order", {
  roles: { buyer: one, bank: one },
  session: "Plan . Ask . Approve . Pay . Order . Total",
  params: orderParams,
  device: type<{ readonly call: (service: string, key: string) => number }>(),
  rerun: true,
  abort: AbortOrder,
})
  .local("Plan", {
    at: "buyer",
    action: ({ device, idempotencyKey }) => ({
      price: `${device.call("plan", idempotencyKey)}.5`,
      due: new Date(7),
    }),
  })
  .broadcast("Ask", { by: "buyer", event: Quote, payload: ({ Plan }) => Plan, within: "patience" })
  .broadcast("Approve", {
    by: "bank",
    event: Payment,
    payload: () => ({ id: 0n }),
    within: "patience",
  })
  .broadcast("Pay", {
    by: "buyer",
    event: Payment,
    payload: ({ device, idempotencyKey }) => ({ id: BigInt(device.call("pay", idempotencyKey)) }),
    once: true,
    within: "patience",
  })
  .broadcast("Order", {
    by: "buyer",
    event: Quote,
    payload: ({ Plan }) => Plan,
    within: "patience",
  })
  .local("Total", {
    at: everyone,
    action: ({ Ask, Order, params }) => ({
      extra: Order.price - Ask.price + params.fee,
      due: Order.due,
    }),
  })
  .returns("Total");
