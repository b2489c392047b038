/**
 * A ring. Each hop is sealed to the next member, whose `Pass` action reads it as `last.Pass`. The last hop returns to
 * the first member.
 */
import { choreography, everyone, many, type } from "aura-choreography/dsl";
import * as z from "zod";

export const ring = choreography("ring", {
  roles: { node: many },
  session: "rec Hop { Pass . { More . Hop | Total } }",
  within: "10s",
})
  .rec(
    "Hop",
    { atMost: ({ participants }) => participants.node.length, last: type<{ Pass: number }>() },
    (hop) =>
      hop
        .send("Pass", {
          by: "node",
          only: ({ participants, turn }) => participants.node[turn] ?? "",
          to: "node",
          toOnly: ({ participants: { node }, turn }) => node[(turn + 1) % node.length] ?? "",
          schema: z.number(),
          sealed: true,
        })
        .choice("More | Total", {
          by: everyone,
          decide: ({ participants, turn }) =>
            turn + 1 < participants.node.length ? "More" : "Total",
          branches: {
            More: (b) =>
              b.local("More", { at: everyone, action: ({ turn }) => turn + 1 }).again("Hop"),
            Total: (b) => b.local("Total", { at: "node", action: ({ Pass }) => Pass ?? null }),
          },
        }),
  )
  .returns("nothing");
