/** The first member that is online leads. It briefs the others, decides, and gets a key from the registrar. */
import { z } from "zod";
import { choreography, everyone, many, one } from "../../../dsl/index.ts";

export const election = choreography("election", {
  roles: { registrar: one, member: many },
  session:
    "rec Term { Lead? . { Leader | Next . Term } } . Brief . { Open . Key | Close } . Ready*",
  within: "10s",
})
  .rec("Term", { atMost: ({ participants }) => participants.member.length }, (term) =>
    term
      .broadcast("Lead", {
        by: "member",
        only: ({ participants, turn }) => participants.member[turn] ?? "",
        schema: z.string(),
        onTimeout: "absent",
        failover: true,
      })
      .choice("Leader | Next", {
        by: everyone,
        decide: ({ Lead }) => (Lead === undefined ? "Next" : "Leader"),
        branches: {
          Leader: (b) =>
            b.local("Leader", {
              at: everyone,
              action: ({ participants, turn }) => participants.member[turn] ?? "",
            }),
          Next: (b) =>
            b.local("Next", { at: everyone, action: ({ turn }) => turn + 1 }).again("Term"),
        },
      }),
  )
  .send("Brief", {
    by: "member",
    only: ({ Leader }) => Leader,
    to: "member",
    schema: z.string(),
    sealed: true,
  })
  .choice("Open | Close", {
    by: "member",
    only: ({ Leader }) => Leader,
    branches: {
      Open: (b) =>
        b.broadcast("Open", { by: "member", only: ({ Leader }) => Leader }).send("Key", {
          by: "registrar",
          to: "member",
          toOnly: ({ Leader }) => Leader,
          schema: z.string(),
          sealed: true,
        }),
      Close: (b) => b.broadcast("Close", { by: "member", only: ({ Leader }) => Leader }),
    },
  })
  .collect("Ready", {
    by: "member",
    schema: z.boolean(),
    atLeast: ({ participants }) => Math.floor(participants.member.length / 2) + 1,
  })
  .returns("Leader");

/** The members take turns to decide whether the debate goes on. */
export const debate = choreography("debate", {
  roles: { clerk: one, member: many },
  session: "rec Round { { Speak . Round | Rest . Round | Adjourn } } . Minutes",
  within: "10s",
})
  .rec("Round", { atMost: 9 }, (round) =>
    round.choice("Speak | Rest | Adjourn", {
      by: "member",
      only: ({ participants, turn }) => participants.member[turn % 3] ?? "",
      branches: {
        Speak: (b) =>
          b
            .broadcast("Speak", {
              by: "member",
              only: ({ participants, turn }) => participants.member[turn % 3] ?? "",
            })
            .again("Round"),
        Rest: (b) =>
          b
            .broadcast("Rest", {
              by: "member",
              only: ({ participants, turn }) => participants.member[turn % 3] ?? "",
            })
            .again("Round"),
        Adjourn: (b) =>
          b.broadcast("Adjourn", {
            by: "member",
            only: ({ participants, turn }) => participants.member[turn % 3] ?? "",
          }),
      },
    }),
  )
  .broadcast("Minutes", { by: "clerk", schema: z.string() })
  .returns("Minutes");
