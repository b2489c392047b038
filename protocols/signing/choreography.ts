/**
 * Threshold signing: any `threshold` devices produce one Ed25519 signature with a key that none of
 * them holds in full (FROST, RFC 9591). The first devices to commit are the signers, so an offline
 * device causes no delay. FROST is not robust: if a share is invalid, or missing after three epochs
 * (seconds, by default), the next attempt excludes its signer.
 */
import { choreography, many, one, type } from "../../dsl/index.ts";
import { aggregate, finalize, isSigned, pin, retry } from "./actions/coordinator.ts";
import { approve, commit, share } from "./actions/signer.ts";
import {
  commitsWell,
  holdsForKey,
  leavesOutSigners,
  pinsCommitters,
  verifiesShare,
} from "./checks.ts";
import type { SigningDevice, SigningParams } from "./context.ts";
import * as events from "./events.ts";

/** @tier advanced */
export const signing = choreography("signing", {
  roles: { coordinator: one, signer: many },
  session: `
    Approve{signer} . rec Round {
      Commit* . Attempt . Share*? . Aggregate . { Finalize | Retry . Round }
    }`,
  params: type<SigningParams>(),
  device: type<SigningDevice>(),
  rerun: true,
  sealed: false,
  abort: events.AbortSigning,
})
  .local("Approve", { at: "signer", action: approve })
  .rec(
    "Round",
    { atMost: "attempts", last: type<{ readonly Retry: events.RetrySigning }>() },
    (round) =>
      round
        .collect("Commit", {
          by: "signer",
          event: events.CommitNonces,
          payload: commit,
          accept: commitsWell,
          atLeast: "threshold",
          within: 30,
        })
        .broadcast("Attempt", {
          by: "coordinator",
          event: events.PinSigners,
          payload: pin,
          accept: pinsCommitters,
          within: 30,
        })
        .collect("Share", {
          by: "signer",
          event: events.ShareSignature,
          payload: share,
          accept: verifiesShare,
          atLeast: "threshold",
          within: 3,
          onTimeout: "absent",
        })
        .local("Aggregate", { at: "coordinator", action: aggregate })
        .choice("Finalize | Retry", {
          by: "coordinator",
          decide: isSigned,
          branches: {
            Finalize: (b) =>
              b.broadcast("Finalize", {
                by: "coordinator",
                event: events.FinalizeSignature,
                payload: finalize,
                accept: holdsForKey,
                within: 30,
              }),
            Retry: (b) =>
              b
                .broadcast("Retry", {
                  by: "coordinator",
                  event: events.RetrySigning,
                  payload: retry,
                  accept: leavesOutSigners,
                  within: 30,
                })
                .again("Round"),
          },
        }),
  )
  .returns("Finalize");
