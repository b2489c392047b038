/**
 * Leased locks with fencing tokens. When several devices request a lock at once, a quorum of the
 * account's devices grants it to one. The winner is chosen by a hash that no device can influence.
 * Each requester runs its own session, in the role `holder`. The voters record its request
 * (`Hear`), wait for competing requests to arrive (`Meet`), and vote (`Grant`). The requester then
 * shows the deciding votes (`Hold`), or backs off and retries.
 */
import { choreography, everyone, many, one, type } from "../../dsl/index.ts";
import type { VotingDevice } from "../ballot/shown-vote.ts";
import { held } from "./actions/everyone.ts";
import { giveBack, hold, isGranted, request } from "./actions/holder.ts";
import { hear, vote } from "./actions/voter.ts";
import { isForHolder, isVotedFor } from "./checks.ts";
import { lockParams } from "./context.ts";
import type { ReturnParams } from "./context.ts";
import * as events from "./events.ts";

/** Acquires the lock for `lease` epochs. The requester aborts if none of its `tries` is granted. @tier everyday */
export const takeLock = choreography("take-lock", {
  roles: { holder: one, voter: many },
  session: `
    rec Try {
      Request{holder} . Hear{voter} . Meet{voter} . Grant*? . Granted{holder}
        . { Hold{holder} . Held{everyone} | Retry{holder} . Pause{holder} . Try | abort{holder} }
    }`,
  params: lockParams,
  device: type<VotingDevice>(),
  rerun: true,
  sealed: false,
  abort: events.AbortLocking,
})
  .rec("Try", { atMost: "tries" }, (b) =>
    b
      .broadcast("Request", {
        by: "holder",
        event: events.RequestOperationLock,
        payload: request,
        within: 30,
      })
      .local("Hear", { at: "voter", action: hear })
      .wait("Meet", {
        at: "voter",
        epochs: ({ params, turn }) => (params.uncontended === true && turn === 0 ? 0 : 3),
      })
      .collect("Grant", {
        by: "voter",
        event: events.ShowGrant,
        payload: vote,
        accept: isForHolder,
        atLeast: "quorum",
        within: 10,
        onTimeout: "absent",
      })
      .local("Granted", { at: "holder", action: isGranted })
      .choice("Hold | Retry | abort", {
        by: "holder",
        decide: ({ Granted, turn, params }) =>
          Granted ? "Hold" : turn + 1 < params.tries ? "Retry" : "abort",
        branches: {
          Hold: (c) =>
            c
              .broadcast("Hold", {
                by: "holder",
                event: events.HoldOperationLock,
                payload: hold,
                accept: isVotedFor,
                within: 20,
              })
              .local("Held", { at: everyone, action: held }),
          Retry: (c) =>
            c
              .broadcast("Retry", {
                by: "holder",
                event: events.RetryOperationLock,
                payload: () => ({}),
                within: 20,
              })
              .wait("Pause", { at: "holder", epochs: 5 })
              .again("Try"),
          abort: (c) =>
            c.abort("abort", {
              by: "holder",
              reason: "the lock was not granted",
              within: 20,
            }),
        },
      }),
  )
  .returns("Held");

/** Releases the lock before its lease expires. @tier everyday */
export const giveLock = choreography("give-lock", {
  roles: { holder: one, voter: many },
  session: "Release{holder}",
  params: type<ReturnParams>(),
  device: type<VotingDevice>(),
  rerun: true,
  sealed: false,
  abort: events.AbortLocking,
})
  .broadcast("Release", {
    by: "holder",
    event: events.ReturnOperationLock,
    payload: giveBack,
    within: 10,
  })
  .returns("nothing");
