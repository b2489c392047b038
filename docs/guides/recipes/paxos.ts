/**
 * Paxos. Single-decree Paxos without a fixed learner decides with any minority crashed. The leader's `Propose` action
 * returns the value of the highest ballot in `Promise`, or its own if all are -1. It does not tolerate Byzantine
 * devices.
 */
import { accepted, choreography, everyone, many, type, uncounted } from "aura-choreography/dsl";
import * as z from "zod";

type Ballot = { participants: { node: readonly string[] }; turn: number };
export const leader = ({ participants: { node }, turn }: Ballot) => node[turn % node.length] ?? "";
export const majority = ({ participants }: Ballot) => Math.floor(participants.node.length / 2) + 1;
export const proposal = z.object({ ballot: z.int(), value: z.string() });
export const none = { ballot: -1, value: "" };

export const paxos = choreography("paxos", {
  roles: { node: many },
  session:
    "rec Ballot { Promise* . Propose? . Held . Accepted*? . Chosen? . { Decided | Retry . Ballot } }",
})
  .rec("Ballot", { atMost: 10, last: type<{ Held: typeof none }>() }, (ballot) =>
    ballot
      .collect("Promise", {
        by: "node",
        schema: proposal,
        payload: ({ last }) => last.Held ?? none,
        atLeast: majority,
        within: "90s",
      })
      .broadcast("Propose", {
        by: "node",
        only: leader,
        schema: z.string(),
        within: "10s",
        onTimeout: "absent",
      })
      .local("Held", {
        at: "node",
        action: ({ Propose, last, turn }): typeof none =>
          Propose === undefined ? (last.Held ?? none) : { ballot: turn, value: Propose },
      })
      .collect("Accepted", {
        by: "node",
        schema: proposal,
        payload: ({ Held }) => Held,
        accept: (held, { turn }) => (held.ballot === turn ? accepted : uncounted),
        atLeast: majority,
        within: "10s",
        onTimeout: "absent",
      })
      .broadcast("Chosen", {
        by: "node",
        only: leader,
        pins: "Accepted",
        within: "20s",
        onTimeout: "absent",
        failover: true,
      })
      .choice("Decided | Retry", {
        by: everyone,
        decide: ({ Chosen }) => (Chosen === undefined ? "Retry" : "Decided"),
        branches: {
          Decided: (b) =>
            b.local("Decided", {
              at: everyone,
              action: ({ Chosen }) => Chosen?.[0]?.payload.value ?? "",
            }),
          Retry: (b) =>
            b.local("Retry", { at: "node", action: ({ turn }) => turn + 1 }).again("Ballot"),
        },
      }),
  )
  .returns("Decided");
