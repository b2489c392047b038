/** Contracts whose choices a person makes. */
import { z } from "zod";
import { choreography, one } from "../../../dsl/index.ts";

export const haggle = choreography("haggle", {
  roles: { host: one, desk: one },
  session: "rec Round { Offer . { Accept | Counter . Round } } . Done",
  params: z.object({ rounds: z.int().default(2) }),
  within: "1d",
})
  .rec("Round", { atMost: "rounds" }, (round) =>
    round.broadcast("Offer", { by: "desk", schema: z.int() }).choice("Accept | Counter", {
      by: "host",
      branches: {
        Accept: (b) => b.broadcast("Accept", { by: "host" }),
        Counter: (b) =>
          b
            .broadcast("Counter", { by: "host", schema: z.object({ cents: z.int().positive() }) })
            .again("Round"),
      },
    }),
  )
  .broadcast("Done", { by: "desk", schema: z.string() })
  .returns("Done");

/** The choice is in a call. */
export const lease = choreography("lease", {
  roles: { host: one, desk: one },
  session: "Terms",
})
  .call("Terms", {
    choreography: haggle,
    roles: { host: "host", desk: "desk" },
    params: () => ({ rounds: 2 }),
  })
  .returns("Terms");

/** The choice races against a message. */
export const bill = choreography("bill", {
  roles: { guest: one, desk: one },
  session: "first ( Due . { Pay | Waive } || Void ) . Done",
  within: "1d",
})
  .parallel(
    "Due || Void",
    {
      Due: (block) =>
        block.broadcast("Due", { by: "desk" }).choice("Pay | Waive", {
          by: "guest",
          branches: {
            Pay: (b) =>
              b.broadcast("Pay", { by: "guest", schema: z.object({ cents: z.int().positive() }) }),
            Waive: (b) => b.broadcast("Waive", { by: "guest", schema: z.string() }),
          },
        }),
      Void: (block) =>
        block.broadcast("Void", { by: "desk", schema: z.string(), interrupts: true }),
    },
    { first: "desk" },
  )
  .broadcast("Done", { by: "desk", schema: z.string() })
  .returns("Done");

/** Branches that begin with a choice, a loop and an abort. */
export const triage = choreography("triage", {
  roles: { agent: one, desk: one },
  session: "{ { Fix | Swap } | rec Talk { Query . { More . Talk | Enough } } | abort } . Done",
  within: "1d",
})
  .choice("Fix | Query | abort", {
    by: "agent",
    branches: {
      Fix: (outer) =>
        outer.choice("Fix | Swap", {
          by: "agent",
          branches: {
            Fix: (b) =>
              b.broadcast("Fix", { by: "agent", schema: z.object({ cents: z.int().positive() }) }),
            Swap: (b) => b.broadcast("Swap", { by: "agent" }),
          },
        }),
      Query: (outer) =>
        outer.rec("Talk", { atMost: 2 }, (turn) =>
          turn.broadcast("Query", { by: "agent", schema: z.string() }).choice("More | Enough", {
            by: "desk",
            branches: {
              More: (b) => b.broadcast("More", { by: "desk" }).again("Talk"),
              Enough: (b) => b.broadcast("Enough", { by: "desk" }),
            },
          }),
        ),
      abort: (outer) => outer.abort("abort", { by: "agent", reason: "not covered" }),
    },
  })
  .broadcast("Done", { by: "desk", schema: z.string() })
  .returns("Done");

/** Two loops. After `Pass` the desk may end the session, and after `Skip` it may not. */
export const exam = choreography("exam", {
  roles: { pupil: one, desk: one },
  session:
    "rec Task { Set . rec Try { { Retry . Try | Skip . { Easy . Task | Hard . Task } | Pass . { Next . Task | Stop } } } }",
  within: "1d",
})
  .rec("Task", { atMost: 2 }, (task) =>
    task.broadcast("Set", { by: "desk" }).rec("Try", { atMost: 2 }, (attempt) =>
      attempt.choice("Retry | Skip | Pass", {
        by: "pupil",
        branches: {
          Retry: (b) => b.broadcast("Retry", { by: "pupil" }).again("Try"),
          Skip: (b) =>
            b.broadcast("Skip", { by: "pupil" }).choice("Easy | Hard", {
              by: "desk",
              branches: {
                Easy: (c) => c.broadcast("Easy", { by: "desk" }).again("Task"),
                Hard: (c) => c.broadcast("Hard", { by: "desk" }).again("Task"),
              },
            }),
          Pass: (b) =>
            b.broadcast("Pass", { by: "pupil" }).choice("Next | Stop", {
              by: "desk",
              branches: {
                Next: (c) => c.broadcast("Next", { by: "desk" }).again("Task"),
                Stop: (c) => c.broadcast("Stop", { by: "desk" }),
              },
            }),
        },
      }),
    ),
  )
  .returns("nothing");
