/** Contracts with a family, with a role that passes nothing, and with a role that misses iterations of a loop. */
import { z } from "zod";
import { choreography, everyone, many, one, type } from "../../../dsl/index.ts";
import { Voted } from "./events.ts";

export const council = choreography("council", {
  roles: { chair: one, member: many, clerk: one },
  session: "Brief . Mind . Vote* . Remark* . Minutes . Tally",
  within: 20,
  sealed: false,
})
  .send("Brief", { by: "chair", to: "member", schema: z.string(), sealed: true })
  .local("Mind", { at: "member", result: z.boolean() })
  .collect("Vote", { by: "member", event: Voted, atLeast: "all" })
  .distribute("Remark", { by: "member", to: "chair", schema: z.string(), atLeast: "all" })
  .broadcast("Minutes", {
    by: "member",
    only: ({ participants }) => participants.member[0] ?? "",
    schema: z.string(),
  })
  .local("Tally", {
    at: everyone,
    action: ({ Vote, Minutes }) => `${Minutes}: ${Vote.filter((v) => v.payload.yes).length}`,
  })
  .returns("Tally");

export const survey = choreography("survey", {
  roles: { asker: one, reader: one, counter: one },
  session: "rec Round { Ask . { More . Round | Done . Count } }",
  within: 20,
  sealed: false,
})
  .rec("Round", { atMost: 5 }, (loop) =>
    loop.send("Ask", { by: "asker", to: "reader", schema: z.int() }).choice("More | Done", {
      by: "asker",
      branches: {
        More: (b) => b.send("More", { by: "asker", to: "reader" }).again("Round"),
        Done: (b) =>
          b
            .broadcast("Done", { by: "asker" })
            .local("Count", { at: "counter", result: type<number>() }),
      },
    }),
  )
  .returns("nothing");
