/**
 * Deterministic key derivation (DKD): any `threshold` devices derive the same key for an
 * application and context, with a threshold version of the verifiable oblivious PRF of RFC 9497.
 * Each device blinds the input separately, so ledger readers cannot compute the key.
 * The `coordinator` requests the key, and each `participant` holds a share of the PRF key. Both
 * publish their blinded inputs (`Initiate`, `Commit`). The participants evaluate them with their
 * shares (`Reveal`), and each device combines and unblinds the evaluations of its own input
 * (`Aggregate`).
 */
import { choreography, everyone, many, one, type } from "../../dsl/index.ts";
import type { AboutKey } from "../shared-key.ts";
import { aggregate } from "./actions/everyone.ts";
import { describe, finalize, initiate } from "./actions/coordinator.ts";
import { approve, commit, reveal } from "./actions/participant.ts";
import { agreesOnKey, describesInput, usesShare } from "./checks.ts";
import type { DkdDevice } from "./context.ts";
import {
  AbortDkdSession,
  DescribeDkdSession,
  FinalizeDkdSession,
  InitiateDkdSession,
  RecordDkdCommitment,
  RevealDkdPoint,
} from "./events.ts";

/** @tier advanced */
export const dkd = choreography("dkd", {
  roles: { coordinator: one, participant: many },
  session: "Initiate . Describe . Commit*? . Approve{participant} . Reveal* . Aggregate . Finalize",
  params: type<AboutKey>(),
  device: type<DkdDevice>(),
  rerun: true,
  sealed: false,
  abort: AbortDkdSession,
})
  .broadcast("Initiate", {
    by: "coordinator",
    event: InitiateDkdSession,
    payload: initiate,
    within: 10,
  })
  .send("Describe", {
    by: "coordinator",
    to: "participant",
    event: DescribeDkdSession,
    payload: describe,
    sealed: true,
    accept: describesInput,
    within: 10,
  })
  .collect("Commit", {
    by: "participant",
    event: RecordDkdCommitment,
    payload: commit,
    atLeast: "all",
    within: 10,
    onTimeout: "absent",
  })
  .local("Approve", { at: "participant", action: approve })
  .collect("Reveal", {
    by: "participant",
    event: RevealDkdPoint,
    payload: reveal,
    accept: usesShare,
    atLeast: "threshold",
    within: 30,
  })
  .local("Aggregate", { at: everyone, action: aggregate, combines: "Reveal", unblinds: true })
  .broadcast("Finalize", {
    by: "coordinator",
    event: FinalizeDkdSession,
    payload: finalize,
    accept: agreesOnKey,
    within: 40,
  })
  .returns("Aggregate");
