/** Contracts that sleep for days, with short deadlines after their timers. */
import { z } from "zod";
import { choreography, one } from "../../../dsl/index.ts";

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
