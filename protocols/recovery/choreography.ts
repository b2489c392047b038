/**
 * Account recovery after a loss of devices. The guardians hold their own sharing of the account's
 * key, and reshare it to the new devices (`seeker`) without reconstructing it. One guardian
 * (`sponsor`) starts the session. Before any share moves, a cooldown gives the account's existing
 * devices (`owner`) time to veto.
 */
import { choreography, everyone, many, one, type } from "../../dsl/index.ts";
import { resharing } from "../resharing/choreography.ts";
import { approve, stay } from "./actions/guardian.ts";
import { claim, complete } from "./actions/seeker.ts";
import { approves, hasSameKey } from "./checks.ts";
import { recoveryParams } from "./context.ts";
import type { RecoveryDevice } from "./context.ts";
import * as events from "./events.ts";

/** @tier advanced */
export const recovery = choreography("recovery", {
  roles: { sponsor: one, guardian: many, seeker: many, owner: many },
  session: `
    Initiate . Claim{seeker} . CollectGuardianApproval{p ∈ guardian} . Stay{guardian} .
    Cooldown{everyone} . Reshare{proposer: sponsor, dealer: guardian, member: seeker} .
    Complete{p ∈ seeker → guardian} . Account`,
  params: recoveryParams,
  device: type<RecoveryDevice>(),
  rerun: true,
  sealed: false,
  abort: events.AbortRecovery,
})
  .broadcast("Initiate", {
    by: "sponsor",
    event: events.InitiateRecovery,
    payload: () => ({}),
    within: "cooldown",
  })
  .local("Claim", { at: "seeker", action: claim })
  .collect("CollectGuardianApproval", {
    by: "guardian",
    event: events.GuardianApproval,
    payload: approve,
    accept: approves,
    atLeast: "threshold",
    within: 1000,
  })
  .local("Stay", { at: "guardian", action: stay })
  .wait("Cooldown", { at: everyone, epochs: "cooldown", vetoedBy: "owner", atLeast: "vetoes" })
  .call("Reshare", {
    choreography: resharing,
    roles: { proposer: "sponsor", dealer: "guardian", member: "seeker" },
    params: ({ params: { packageHash, threshold, nextThreshold } }) => ({
      packageHash,
      threshold,
      nextThreshold,
    }),
  })
  // Sent only to the guardians: the owner's old devices do not know the new ones, so no later step
  // waits for them. It holds only the hash of a public package, so it is not sealed.
  .distribute("Complete", {
    by: "seeker",
    to: "guardian",
    event: events.CompleteRecovery,
    payload: complete,
    accept: hasSameKey,
    atLeast: "all",
    within: 30,
  })
  .local("Account", { at: everyone, action: ({ params: { add, remove } }) => ({ add, remove }) })
  .returns("Account");
