/** The first version of a contract and of an inline choreography. */
import { z } from "zod";
import { choreography, one, type } from "../../../../dsl/index.ts";

export const order = choreography("order", {
  roles: { customer: one, shop: one },
  session: "Quote . Coupon . Address . Stock . Ship",
  params: z.object({ item: z.string() }),
  within: "10s",
})
  .send("Quote", { by: "shop", to: "customer", schema: z.int() })
  .send("Coupon", { by: "customer", to: "shop", schema: z.string() })
  .send("Address", { by: "customer", to: "shop", schema: z.string() })
  .local("Stock", { at: "shop", action: () => "main store" })
  .send("Ship", { by: "shop", to: "customer", schema: z.string() })
  .returns("Ship");

export const greet = choreography("greet", {
  roles: { host: one, guest: one },
  session: "Hello",
  params: z.object({ name: z.string() }),
  device: type<{ readonly greeting: string }>(),
  rerun: true,
  within: "10s",
})
  .broadcast("Hello", {
    by: "host",
    schema: z.string(),
    payload: ({ device, params }) => `${device.greeting}, ${params.name}`,
  })
  .returns("Hello");
