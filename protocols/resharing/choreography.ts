/**
 * Resharing: a key's holders deal new shares of it, for other members or another threshold. The key
 * stays the same and is never reconstructed (Desmedt and Jajodia, "Redistributing Secret Shares to
 * New Access Structures", 1997; with the checks of Wong, Wang and Wing, 2002).
 * Each `dealer` (a current holder) splits its share into a sub-share for each `member` (a new
 * holder). The `proposer` chooses which dealings count (`PinDealers`), so that all members combine
 * the same ones. Those determine the new *package*, the public description of the holders and their
 * shares.
 */
import { choreography, everyone, many, one, type } from "../../dsl/index.ts";
import type { VotingDevice } from "../ballot/shown-vote.ts";
import { giveLock, takeLock } from "../locking/choreography.ts";
import { approve, deal } from "./actions/dealer.ts";
import { nextPackage, verify } from "./actions/everyone.ts";
import { acknowledge, join, share } from "./actions/member.ts";
import { complete, finalize, propose } from "./actions/proposer.ts";
import {
  agreesOnPackage,
  continuesShare,
  describesKey,
  hasShareOrProvesWhyNot,
  makesKeys,
} from "./checks.ts";
import { protectedParams, resharingParams } from "./context.ts";
import type { ResharingDevice } from "./context.ts";
import * as events from "./events.ts";

/** @tier advanced */
export const resharing = choreography("resharing", {
  roles: { proposer: one, dealer: many, member: many },
  session: `
    Propose . Approve{dealer} . Join{p ∈ member} . DistributeSubShare{p ∈ dealer} . PinDealers .
    Package . Share{member} . Acknowledge* . Verify{everyone} . Finalize`,
  params: resharingParams,
  device: type<ResharingDevice>(),
  rerun: true,
  sealed: false,
  abort: events.AbortResharing,
})
  .broadcast("Propose", {
    by: "proposer",
    event: events.ProposeResharing,
    payload: propose,
    accept: describesKey,
    within: 10,
  })
  .local("Approve", { at: "dealer", action: approve })
  .collect("Join", {
    by: "member",
    event: events.JoinResharing,
    payload: join,
    accept: makesKeys,
    atLeast: "all",
    within: 20,
  })
  .collect("DistributeSubShare", {
    by: "dealer",
    event: events.DistributeSubShare,
    payload: deal,
    accept: continuesShare,
    atLeast: "threshold",
    within: 30,
  })
  .broadcast("PinDealers", { by: "proposer", pins: "DistributeSubShare", within: 30 })
  .local("Package", { at: everyone, action: nextPackage })
  .local("Share", { at: "member", action: share })
  .collect("Acknowledge", {
    by: "member",
    event: events.AcknowledgeSubShares,
    payload: acknowledge,
    accept: hasShareOrProvesWhyNot,
    atLeast: "all",
    within: 20,
  })
  .local("Verify", { at: everyone, action: verify })
  .broadcast("Finalize", {
    by: "proposer",
    event: events.FinalizeResharing,
    payload: finalize,
    accept: agreesOnPackage,
    within: 30,
  })
  .returns("Finalize");

/**
 * Resharing under the account's `resharing` lock, which is released once the account has adopted
 * the new package. The lock's fencing token prevents a stale proposer from changing the key.
 * @tier advanced
 */
export const protectedResharing = choreography("protected-resharing", {
  roles: { proposer: one, dealer: many, member: many, voter: many },
  session: `
    Lock{holder: proposer, voter: voter} . Begin
      . Reshare{proposer: proposer, dealer: dealer, member: member}
      . Complete{proposer}(CompleteResharing) . Unlock{holder: proposer, voter: voter}`,
  params: protectedParams,
  device: type<ResharingDevice & VotingDevice>(),
  rerun: true,
  sealed: false,
  abort: events.AbortResharing,
})
  .acquire("Lock", {
    lock: "resharing",
    choreography: takeLock,
    roles: { holder: "proposer", voter: "voter" },
    params: ({ params }) => ({ ...params.lock, operation: "resharing" }),
  })
  .broadcast("Begin", {
    by: "proposer",
    event: events.BeginResharing,
    payload: ({ Lock }) => ({ token: Lock.token }),
    within: ({ params }) => 100 * params.lock.tries,
  })
  .call("Reshare", {
    choreography: resharing,
    roles: { proposer: "proposer", dealer: "dealer", member: "member" },
    params: ({ params }) => params.key,
  })
  .broadcast("Complete", {
    by: "proposer",
    event: events.CompleteResharing,
    payload: complete,
    within: 300,
  })
  .release("Unlock", {
    lock: "resharing",
    choreography: giveLock,
    roles: { holder: "proposer", voter: "voter" },
    params: ({ Begin }) => ({ operation: "resharing", token: Begin.token }),
  })
  .returns("Complete");
