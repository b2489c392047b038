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

export const score = choreography("score", {
  roles: { asker: one, rater: one },
  session: "Score",
  within: "1m",
})
  .broadcast("Score", { by: "rater", schema: text() })
  .returns("Score");

export const vetted = choreography("vetted", {
  roles: { customer: one, shop: one, bank: one, juror: many },
  session: "Order . Ping . Risk . Limit . Rate . Brief . Vote* . Done",
  within: "1m",
  sealed: false,
})
  .broadcast("Order", { by: "customer" })
  .send("Ping", { by: "shop", to: "bank" })
  .send("Risk", { by: "bank", to: "shop", schema: text() })
  .send("Limit", { by: "bank", to: "shop", schema: text(), sealed: true })
  .call("Rate", {
    choreography: score,
    roles: { asker: "shop", rater: "bank" },
    params: () => ({}),
  })
  .send("Brief", { by: "shop", to: "juror", schema: text() })
  .collect("Vote", { by: "juror", schema: text(), atLeast: "all" })
  .broadcast("Done", { by: "shop" })
  .returns("nothing");
