/** Contracts whose histories have calls, secrets, refusals, races and streams. */
import * as z from "zod";
import { choreography, many, one } from "../../../dsl/index.ts";
import { secret } from "../../../runtime/schema.ts";
import { dateText } from "./schemas.ts";

export const claim = choreography("claim", {
  roles: { claimant: one, judge: one },
  session: "Dispute . Ruling",
  within: "1d",
})
  .broadcast("Dispute", { by: "claimant", schema: z.string() })
  .broadcast("Ruling", { by: "judge", schema: z.number() })
  .returns("nothing");

export const rental = choreography("rental", {
  roles: { guest: one, host: one, desk: one },
  session: "Ask . Note . Code . Pay . Stay",
  within: "7d",
  sealed: false,
})
  .broadcast("Ask", /* @allow AURA1810 */ { by: "guest", schema: dateText })
  .send("Note", { by: "host", to: "desk", schema: z.string() })
  .send("Code", { by: "host", to: "guest", schema: secret(z.string()), sealed: true })
  .broadcast("Pay", { by: "guest", schema: z.number() })
  .call("Stay", {
    choreography: claim,
    roles: { claimant: "guest", judge: "desk" },
    params: () => ({}),
  })
  .returns("nothing");

export const tender = choreography("tender", {
  roles: { bidder: many, buyer: one },
  session: "Bid* . Tip? . Close",
  within: "1d",
})
  .collect("Bid", { by: "bidder", atLeast: 2, schema: z.number() })
  .broadcast("Tip", { by: "buyer", schema: z.number(), within: "1h", onTimeout: "absent" })
  .broadcast("Close", { by: "buyer", schema: z.string() })
  .returns("nothing");

export const retrial = choreography("retrial", {
  roles: { guest: one, desk: one },
  session: "Stay? . Close",
  within: "7d",
})
  .call("Stay", {
    choreography: claim,
    roles: { claimant: "guest", judge: "desk" },
    params: () => ({}),
    onAbort: "absent",
  })
  .broadcast("Close", { by: "desk", schema: z.string() })
  .returns("nothing");

export const chat = choreography("chat", {
  roles: { user: one, model: one },
  session:
    "rec Chat { Prompt . first ( Stop || rec Answer { { Token . Answer | Done } } ) . Chat }",
  within: "1h",
})
  .rec("Chat", { until: "cancelled" }, (turn) =>
    turn
      .broadcast("Prompt", { by: "user", schema: z.string() })
      .parallel(
        "Stop || Token",
        {
          Stop: (block) =>
            block.broadcast("Stop", { by: "user", schema: z.null(), interrupts: true }),
          Token: (block) =>
            block.rec("Answer", { atMost: 10_000 }, (answer) =>
              answer.choice("Token | Done", {
                by: "model",
                branches: {
                  Token: (b) =>
                    b.broadcast("Token", { by: "model", schema: z.string() }).again("Answer"),
                  Done: (b) => b.broadcast("Done", { by: "model" }),
                },
              }),
            ),
        },
        { first: "model" },
      )
      .again("Chat"),
  )
  .returns("nothing");

/** The arbiter decides a choice whose only message has a date. */
export const renewal = choreography("renewal", {
  roles: { tenant: one, landlord: one },
  session: "first ( { Renew | abort } || Notice )",
  params: z.object({ last: z.date() }),
  within: "30d",
})
  .parallel(
    "Renew || Notice",
    {
      Renew: (block) =>
        block.choice("Renew | abort", {
          by: "tenant",
          branches: {
            Renew: (b) =>
              b.broadcast("Renew", { by: "tenant", until: ({ params }) => params.last }),
            abort: (b) => b.abort("abort", { by: "tenant", reason: "moving out" }),
          },
        }),
      Notice: (b) =>
        b.broadcast("Notice", { by: "landlord", schema: z.string(), interrupts: true }),
    },
    { first: "tenant" },
  )
  .returns("nothing");
