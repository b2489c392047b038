/** The contracts of the workflow benchmarks. */
import * as z from "zod";
import { choreography, many, one } from "../../../dsl/index.ts";

/** An expense claim: a manager approves it, finance pays, and the payment provider confirms. */
export const claim = choreography("claim", {
  roles: { manager: one, finance: one, provider: one },
  session: "Approve . Payout . Settled . Done",
  params: z.object({ cents: z.int() }),
  within: "7d",
  sealed: false,
})
  .send("Approve", { by: "manager", to: "finance", schema: z.object({ note: z.string().min(1) }) })
  .send("Payout", { by: "finance", to: "provider", schema: z.int(), once: true })
  .send("Settled", { by: "provider", to: "finance", schema: z.string() })
  .broadcast("Done", { by: "finance", schema: z.string() })
  .returns("Done");

/** A function answers the first `filled` iterations, and a person the others. */
export const interview = choreography("interview", {
  roles: { clerk: one, person: one },
  session: "rec Next { { Fill . Got . Next | Ask . Say . Next | End } }",
  params: z.object({ filled: z.int() }),
  within: "7d",
})
  .rec("Next", /* @allow AURA1433 */ { atMost: 2000 }, (loop) =>
    loop.choice("Fill | Ask | End", {
      by: "clerk",
      branches: {
        Fill: (b) =>
          b
            .send("Fill", { by: "clerk", to: "person" })
            .send("Got", { by: "person", to: "clerk", schema: z.int() })
            .again("Next"),
        Ask: (b) =>
          b
            .send("Ask", { by: "clerk", to: "person" })
            .send("Say", { by: "person", to: "clerk", schema: z.int() })
            .again("Next"),
        End: (b) => b.send("End", { by: "clerk", to: "person" }),
      },
    }),
  )
  .returns("nothing");

/** The same with checkpoints. */
export const survey = choreography("survey", {
  roles: { clerk: one, person: one },
  session: "rec Next { { Fill . Got . Next | Ask . Say . Next | End } }",
  params: z.object({ filled: z.int() }),
  within: "7d",
})
  .rec("Next", { atMost: 2000, checkpointEvery: 8 }, (loop) =>
    loop.choice("Fill | Ask | End", {
      by: "clerk",
      branches: {
        Fill: (b) =>
          b
            .send("Fill", { by: "clerk", to: "person" })
            .send("Got", { by: "person", to: "clerk", schema: z.int() })
            .again("Next"),
        Ask: (b) =>
          b
            .send("Ask", { by: "clerk", to: "person" })
            .send("Say", { by: "person", to: "clerk", schema: z.int() })
            .again("Next"),
        End: (b) => b.send("End", { by: "clerk", to: "person" }),
      },
    }),
  )
  .returns("nothing");

/** The same as a stream. */
export const diary = choreography("diary", {
  roles: { clerk: one, person: one },
  session: "rec Next { { Fill . Got . Next | Ask . Say . Next | End } }",
  params: z.object({ filled: z.int() }),
  within: "7d",
})
  .rec("Next", { until: "cancelled" }, (loop) =>
    loop.choice("Fill | Ask | End", {
      by: "clerk",
      branches: {
        Fill: (b) =>
          b
            .send("Fill", { by: "clerk", to: "person" })
            .send("Got", { by: "person", to: "clerk", schema: z.int() })
            .again("Next"),
        Ask: (b) =>
          b
            .send("Ask", { by: "clerk", to: "person" })
            .send("Say", { by: "person", to: "clerk", schema: z.int() })
            .again("Next"),
        End: (b) => b.send("End", { by: "clerk", to: "person" }),
      },
    }),
  )
  .returns("nothing");

export const vote = choreography("vote", {
  roles: { chair: one, member: many },
  session: "Say* . Count",
  within: "7d",
})
  .collect("Say", { by: "member", schema: z.int(), atLeast: "all" })
  .broadcast("Count", { by: "chair", schema: z.int() })
  .returns("Count");
