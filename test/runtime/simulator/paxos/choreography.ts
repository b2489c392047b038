/** Single-decree Paxos with a rotating leader and one learner. The leader's choice of value is passed in, so that tests can get it wrong. */
import { accepted, choreography, many, one, type, uncounted } from "../../../../dsl/index.ts";
import { integer, record, text } from "../../../../runtime/schema.ts";

export const Vote = record({ ballot: integer(), value: text() });

export const synod = choreography("synod", {
  roles: { learner: one, node: many },
  session: "rec Round { Promise* . Propose? . Accepted*? . { Chosen | Retry . Round } }",
  device: type<{ vote: { ballot: number; value: string } }>(),
  rerun: true,
})
  .rec("Round", { atMost: 5 }, (round) =>
    round
      .collect("Promise", { by: "node", schema: Vote, atLeast: 2, within: 40 })
      .broadcast("Propose", {
        by: "node",
        only: ({ participants: { node: all }, turn }) => all[turn % all.length] ?? "",
        schema: Vote,
        within: 10,
        onTimeout: "absent",
      })
      .collect("Accepted", {
        by: "node",
        schema: Vote,
        atLeast: 2,
        within: 20,
        onTimeout: "absent",
        accept: ({ ballot }, { turn }) => (ballot === turn ? accepted : uncounted),
      })
      .choice("Chosen | Retry", {
        by: "learner",
        decide: ({ Accepted }) => (Accepted.length >= 2 ? "Chosen" : "Retry"),
        branches: {
          Chosen: (b) =>
            b.broadcast("Chosen", {
              by: "learner",
              schema: text(),
              payload: ({ Accepted }) => Accepted[0]?.payload.value ?? "",
              within: 40,
            }),
          Retry: (b) => b.broadcast("Retry", { by: "learner", within: 40 }).again("Round"),
        },
      }),
  )
  .returns("Chosen");
