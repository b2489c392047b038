/**
 * Computes the progress of an open recovery session (an *attempt*) for `status()`: its refusals,
 * the members that it is waiting for, and its *cooldown*, the time in which the owner's devices can
 * veto.
 */
import { abortReasons, hasApproved } from "../../../../protocols/recovery/account.ts";
import { membersOf } from "../../../../runtime/event/session.ts";
import type { Ledger, SignedEvent } from "../../../../runtime/index.ts";
import { readAbort } from "../../../../runtime/session/role/abort-record.ts";
import type { KeyContext } from "../key-change/context.ts";
import type { Attempt } from "../recovery-log.ts";
import { abortedBy } from "../session-log.ts";

/** The step of the recovery protocol in which each guardian approves. */
const APPROVAL = "CollectGuardianApproval";

/** Returns one approval event for each guardian that has approved, oldest first. */
function approvalsOf(ledger: Ledger, { id, participants }: Attempt): readonly SignedEvent[] {
  return membersOf(participants, "guardian")
    .filter((guardian) => hasApproved(ledger, id, guardian))
    .flatMap(
      (guardian) => ledger.events({ session: id, step: APPROVAL, authors: [guardian] })[0] ?? [],
    )
    .toSorted((a, b) => a.epoch - b.epoch);
}

/**
 * Returns the epoch at which the cooldown starts: just after the approval that reached the
 * threshold. Taking it from the ledger lets the cooldown run while this device is closed. On a
 * guardian it never precedes that guardian's own approval, or another guardian could backdate its
 * approval and shorten the owner's time to veto.
 */
export function cooldownStart(
  { ledger, device }: KeyContext,
  attempt: Attempt,
): number | undefined {
  const approvals = approvalsOf(ledger, attempt);
  const decisive = approvals[attempt.params.threshold - 1];
  const own = approvals.find(({ author }) => author === device.id);
  return decisive && Math.max(decisive.epoch, own?.epoch ?? 0) + 1;
}

export function cooldownEnd(context: KeyContext, attempt: Attempt): number | undefined {
  const start = cooldownStart(context, attempt);
  return start === undefined ? undefined : start + attempt.params.cooldown;
}

/**
 * Returns the members whose next step the recovery is waiting for, or none during the cooldown. The
 * steps are: guardians approve, the guardian that started it (`leader`) proposes a resharing, the
 * new devices (`seekers`) join, guardians deal their shares, the leader fixes which dealers count,
 * the new devices acknowledge, and the leader finishes.
 */
export function awaitedIn(context: KeyContext, attempt: Attempt): readonly string[] {
  const { ledger, recoveries, time } = context;
  const { leader, params, participants } = attempt;
  const guardians = remainingGuardians(context, attempt);
  const approvers = guardians.filter((id) => hasApproved(ledger, attempt.id, id));
  if (approvers.length < params.threshold) return guardians.filter((id) => !approvers.includes(id));
  const withoutStep = (step: string, ids: readonly string[]): readonly string[] =>
    ids.filter((id) =>
      recoveries
        .resharingsOf(attempt)
        .every(({ id: session }) => ledger.events({ session, step, authors: [id] }).length === 0),
    );
  if (withoutStep("Propose", [leader]).length > 0)
    return time.epoch() < (cooldownEnd(context, attempt) ?? 0) ? [] : [leader];
  const seekers = membersOf(participants, "seeker");
  const dealt = recoveries.dealersOf(attempt);
  const dealers =
    dealt.length < params.threshold ? withoutStep("DistributeSubShare", approvers) : [];
  // A member that has not admitted the new devices cannot see their events, so it also lists the
  // members that act after them.
  const cannotSeeNewDevices = seekers.some((id) => ledger.state.member(id) === undefined);
  const stages = [
    dealt.length > 0
      ? []
      : [...withoutStep("Join", seekers), ...(cannotSeeNewDevices ? dealers : [])],
    dealers,
    withoutStep("PinDealers", [leader]),
    [...withoutStep("Acknowledge", seekers), ...(cannotSeeNewDevices ? [leader] : [])],
  ];
  return stages.find((ids) => ids.length > 0) ?? [leader];
}

export function refusalsOf(
  ledger: Ledger,
  attempt: Attempt,
): readonly { readonly guardian: string; readonly why: string }[] {
  return abortedBy(ledger, attempt, "guardian").map((guardian) => {
    const [reason = ""] = abortReasons(
      ledger,
      { id: attempt.id, participants: { guardian } },
      "guardian",
    );
    return { guardian, why: readAbort(reason).sentence };
  });
}

/**
 * Returns the guardians that have not refused or left the attempt. After the expiry it returns all,
 * since aborting then is not a refusal.
 */
export function remainingGuardians(
  { ledger, time }: KeyContext,
  attempt: Attempt,
): readonly string[] {
  const left =
    time.epoch() < (attempt.expires ?? Infinity) ? abortedBy(ledger, attempt, "guardian") : [];
  return membersOf(attempt.participants, "guardian").filter((id) => !left.includes(id));
}
