/** Bounded loops with checkpoints. */
import * as z from "zod";
import { choreography, many, one, type } from "../../../dsl/index.ts";

/** A guest orders until the bar closes, and then tips. Each order is charged, and added to the sum. */
export const tab = choreography("tab", {
  roles: { bar: one, guest: one },
  session: "Open . rec Round { { Ask . Order . Charge . Sum . Round | Close } } . Tip",
  params: z.object({ limit: z.int() }),
  within: "1h",
})
  .send("Open", { by: "bar", to: "guest", schema: z.int() })
  .rec("Round", { atMost: "limit", checkpointEvery: 4, last: type<{ Sum: number }>() }, (loop) =>
    loop.choice("Ask | Close", {
      by: "bar",
      branches: {
        Ask: (b) =>
          b
            .send("Ask", { by: "bar", to: "guest" })
            .send("Order", { by: "guest", to: "bar", schema: z.int() })
            .local("Charge", { at: "bar", result: type<number>(), once: true })
            .send("Sum", {
              by: "bar",
              to: "guest",
              schema: z.int(),
              payload: ({ last, Open, Order }) => (last.Sum ?? Open) + Order,
            })
            .again("Round"),
        Close: (b) =>
          b.send("Close", {
            by: "bar",
            to: "guest",
            schema: z.int(),
            payload: ({ last, Open }) => last.Sum ?? Open,
          }),
      },
    }),
  )
  .send("Tip", { by: "guest", to: "bar", schema: z.int() })
  .returns("Close");

/** Each charge is final once it is invoiced. */
export const rent = choreography("rent", {
  roles: { owner: one, tenant: one },
  session: "rec Month { Charge . Invoice . Rest . { More . Month | End } }",
  within: "1h",
})
  .rec("Month", { atMost: 200, checkpointEvery: 4 }, (loop) =>
    loop
      .local("Charge", { at: "owner", result: type<number>() })
      .send("Invoice", { by: "owner", to: "tenant", schema: z.int(), commits: true })
      .wait("Rest", { at: "owner", epochs: "1m" })
      .choice("More | End", {
        by: "owner",
        branches: {
          More: (b) => b.send("More", { by: "owner", to: "tenant" }).again("Month"),
          End: (b) => b.send("End", { by: "owner", to: "tenant" }),
        },
      }),
  )
  .returns("nothing");

/** It continues while two members answer. */
export const poll = choreography("poll", {
  roles: { chair: one, member: many },
  session: "rec Next { { Ask . Vote* . Next | End } }",
  within: "1h",
})
  .rec("Next", { atMost: 50, checkpointEvery: 1 }, (loop) =>
    loop.choice("Ask | End", {
      by: "chair",
      branches: {
        Ask: (b) =>
          b
            .broadcast("Ask", { by: "chair" })
            .collect("Vote", { by: "member", atLeast: 2, schema: z.int() })
            .again("Next"),
        End: (b) =>
          b.broadcast("End", { by: "chair", schema: z.int(), payload: ({ turn }) => turn }),
      },
    }),
  )
  .returns("End");

/** A stream with short segments. */
export const ticker = choreography("ticker", {
  roles: { clock: one, listener: one },
  session: "rec Next { Tick . Next }",
  within: "1h",
})
  .rec("Next", { until: "cancelled", checkpointEvery: 3 }, (loop) =>
    loop.send("Tick", { by: "clock", to: "listener", schema: z.int() }).again("Next"),
  )
  .returns("nothing");
