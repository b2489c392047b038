/** Contracts that sleep for days, with short deadlines after their timers. */
import { z } from "zod";
import { choreography, many, one } from "../../../dsl/index.ts";

export const lodging = choreography("lodging", {
  roles: { guest: one, platform: one },
  session: "Charge . Stay . Payout",
  within: "10s",
})
  .broadcast("Charge", { by: "platform", schema: z.int(), once: true })
  .wait("Stay", { at: "platform", epochs: "3d" })
  .broadcast("Payout", { by: "platform", schema: z.int(), once: true })
  .returns("Payout");

export const watching = choreography("watching", {
  roles: { app: one, provider: one },
  session: "rec Poll { first ( Event || Nap ) . Check . Poll }",
  within: "1h",
})
  .rec("Poll", { until: "cancelled" }, (loop) =>
    loop
      .parallel(
        "Event || Nap",
        {
          Event: (b) => b.send("Event", { by: "provider", to: "app", schema: z.string() }),
          Nap: (b) => b.wait("Nap", { at: "app", epochs: "10m" }),
        },
        { first: "app" },
      )
      .broadcast("Check", { by: "app", schema: z.string(), once: true, commits: true })
      .again("Poll"),
  )
  .returns("nothing");

export const closing = choreography("closing", {
  roles: { notary: one, buyer: one, seller: one },
  session: "Offer . Accept",
  sealed: false,
})
  .send("Offer", { by: "buyer", to: "notary", schema: z.int(), within: "10m" })
  .send("Accept", { by: "seller", to: "notary", schema: z.int(), within: "10m" })
  .returns("nothing");

export const reminded = choreography("reminded", {
  roles: { host: one, guest: one },
  session: "( Reply || Day . Remind )",
  within: "1h",
})
  .parallel("Reply || Day", {
    Reply: (b) => b.send("Reply", { by: "guest", to: "host", schema: z.int(), within: "3d" }),
    Day: (b) =>
      b.wait("Day", { at: "host", epochs: "1d" }).send("Remind", { by: "host", to: "guest" }),
  })
  .returns("nothing");

export const pondered = choreography("pondered", {
  roles: { judge: one, juror: many },
  session: "Think . Vote{p in juror}",
  within: "1h",
})
  .wait("Think", { at: "juror", epochs: "1d" })
  .collect("Vote", { by: "juror", schema: z.int(), atLeast: "all" })
  .returns("nothing");

export const quoted = choreography("quoted", {
  roles: { guest: one, platform: one },
  session: "Quote . Confirm",
  within: "20s",
})
  .send("Quote", { by: "platform", to: "guest", schema: z.int() })
  .send("Confirm", { by: "guest", to: "platform", schema: z.int() })
  .returns("Confirm");
