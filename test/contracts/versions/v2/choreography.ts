/** The second version adds defaulted params, a step and an input, drops `Coupon`, and passes `Stock`. */
import { z } from "zod";
import { choreography, one, type } from "../../../../dsl/index.ts";

export const order = choreography("order", {
  roles: { customer: one, shop: one },
  session: "Quote . Address . Wrap . Stock . Ship",
  params: z.object({
    item: z.string().max(8),
    copies: z.int().default(1),
    note: z.string().optional(),
  }),
  within: "10s",
})
  .send("Quote", { by: "shop", to: "customer", schema: z.int() })
  .send("Address", { by: "customer", to: "shop", schema: z.string() })
  .local("Wrap", { at: "shop", result: type<string>() })
  .local("Stock", { at: "shop", result: type<string>() })
  .send("Ship", { by: "shop", to: "customer", schema: z.string() })
  .returns("Ship");

export const greet = choreography("greet", {
  roles: { host: one, guest: one },
  session: "Log . Hello",
  params: z.object({ name: z.string(), mark: z.string().default("!") }),
  device: type<{ readonly greeting: string; readonly log: (name: string) => boolean }>(),
  rerun: true,
  within: "10s",
})
  .local("Log", { at: "host", action: ({ device, params }) => device.log(params.name) })
  .broadcast("Hello", {
    by: "host",
    schema: z.string(),
    payload: ({ device, params }) => `${device.greeting}, ${params.name}${params.mark}`,
  })
  .returns("Hello");
