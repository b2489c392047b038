/**
 * Unique sequence numbers. A quorum of voters gives one device (the role `counter`) the next value
 * of a counter, or a range of values, and never gives them to another. Voters note each request
 * (`Hear`) and wait briefly for competing ones (`Meet`), so that they tend to vote for the same. If
 * two devices ask at once, one wins and the other retries with later values.
 */
import { choreography, everyone, many, one, type } from "../../dsl/index.ts";
import type { VotingDevice } from "../ballot/shown-vote.ts";
import { isTaken, propose, take } from "./actions/counter.ts";
import { valuesOf } from "./actions/everyone.ts";
import { hear, vote } from "./actions/voter.ts";
import { isForCounter, isVotedFor } from "./checks.ts";
import { countParams } from "./context.ts";
import * as events from "./events.ts";

/** Reserves values of an account's counter, which no other device gets. Call it from your own choreography. @tier everyday */
export const count = choreography("count", {
  roles: { counter: one, voter: many },
  session: `
    rec Try {
      Propose{counter} . Hear{voter} . Meet{voter} . Vote*? . Taken{counter}
        . { Take{counter} . Values{everyone} | Retry{counter} . Try | abort{counter} }
    }`,
  params: countParams,
  device: type<VotingDevice>(),
  rerun: true,
  sealed: false,
  abort: events.AbortCount,
})
  .rec("Try", { atMost: "tries" }, (b) =>
    b
      .broadcast("Propose", {
        by: "counter",
        event: events.ProposeCount,
        payload: propose,
        within: 30,
      })
      .local("Hear", { at: "voter", action: hear })
      .wait("Meet", { at: "voter", epochs: 1 })
      .collect("Vote", {
        by: "voter",
        event: events.ShowCount,
        payload: vote,
        accept: isForCounter,
        atLeast: "quorum",
        within: 10,
        onTimeout: "absent",
      })
      .local("Taken", { at: "counter", action: isTaken })
      .choice("Take | Retry | abort", {
        by: "counter",
        decide: ({ Taken, turn, params }) =>
          Taken ? "Take" : turn + 1 < params.tries ? "Retry" : "abort",
        branches: {
          Take: (c) =>
            c
              .broadcast("Take", {
                by: "counter",
                event: events.TakeCount,
                payload: take,
                accept: isVotedFor,
                within: 20,
              })
              .local("Values", { at: everyone, action: valuesOf }),
          Retry: (c) =>
            c
              .broadcast("Retry", {
                by: "counter",
                event: events.RetryCount,
                payload: () => ({}),
                within: 20,
              })
              .again("Try"),
          abort: (c) =>
            c.abort("abort", {
              by: "counter",
              reason: "other devices count at the same time, or too few answer",
              within: 20,
            }),
        },
      }),
  )
  .returns("Values");
