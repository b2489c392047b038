/** Contracts with flaky actions, and with steps that a client does not receive. */
import { choreography, many, one, type } from "../../../dsl/index.ts";
import { record, text } from "../../../runtime/schema.ts";

export const claim = choreography("claim", {
  roles: { customer: one, shop: one },
  session: "Claim . Hold . Paid",
  params: record({ card: text() }),
  within: "1d",
})
  .send("Claim", { by: "customer", to: "shop" })
  .local("Hold", { at: "shop", result: type<string>() })
  .broadcast("Paid", { by: "shop", schema: text() })
  .returns("Paid");

export const tip = choreography("tip", {
  roles: { customer: one, shop: one },
  session: "Tip? . Bye",
  within: "10s",
})
  .send("Tip", {
    by: "shop",
    to: "customer",
    schema: text(),
    once: true,
    onTimeout: "absent",
    retry: { attempts: 9, delay: "4s" },
  })
  .broadcast("Bye", { by: "customer" })
  .returns("nothing");
