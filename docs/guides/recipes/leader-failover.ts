/**
 * Leader failover. The members lead in turn. A majority decides whether the leader was in time, so all take the same
 * branch.
 */
import { choreography, everyone, many } from "aura-choreography/dsl";
import * as z from "zod";

export const plan = choreography("plan", {
  roles: { node: many },
  session: "rec Term { Lead? . { Plan | Next . Term } }",
  within: "10s",
})
  .rec("Term", { atMost: ({ participants }) => participants.node.length }, (term) =>
    term
      .broadcast("Lead", {
        by: "node",
        only: ({ participants, turn }) => participants.node[turn] ?? "",
        schema: z.string(),
        onTimeout: "absent",
        failover: true,
      })
      .choice("Plan | Next", {
        by: everyone,
        decide: ({ Lead }) => (Lead === undefined ? "Next" : "Plan"),
        branches: {
          Plan: (b) => b.local("Plan", { at: everyone, action: ({ Lead }) => Lead ?? "" }),
          Next: (b) =>
            b.local("Next", { at: everyone, action: ({ turn }) => turn + 1 }).again("Term"),
        },
      }),
  )
  .returns("Plan");
