/**
 * Computes the progress of an open recovery session (an *attempt*) for `status()`: its refusals,
 * the members that it is waiting for, and the end of its cooldown.
 */
import { abortReasons, hasApproved } from "../../../../protocols/recovery/account.ts";
import { membersOf } from "../../../../runtime/event/session.ts";
import type { Ledger } from "../../../../runtime/index.ts";
import { readAbort } from "../../../../runtime/session/role/abort-record.ts";
import type { KeyContext } from "../key-change/context.ts";
import type { RecoveryAttempt } from "../recovery-log.ts";
import { abortedBy, authorsOf } from "../session-log.ts";
import { cooldownStart } from "./cooldown.ts";

export function cooldownEnd(context: KeyContext, attempt: RecoveryAttempt): number | undefined {
  const start = cooldownStart(context, attempt);
  return start === undefined ? undefined : start + attempt.params.cooldown;
}

/**
 * Returns the members whose next step the recovery is waiting for, or none during the cooldown. The
 * steps are: guardians approve, the guardian that started it (`leader`) proposes a resharing, the
 * new devices (`seekers`) join, guardians deal their shares, the leader fixes which dealers count,
 * the new devices acknowledge, and the leader finishes.
 */
export function awaitedIn(context: KeyContext, attempt: RecoveryAttempt): readonly string[] {
  const { ledger, recoveries, time } = context;
  const { leader, params, participants } = attempt;
  const guardians = remainingGuardians(context, attempt);
  // The new device plays the kit's roles too.
  if (recoveries.isByKit(attempt))
    return time.epoch() < (cooldownEnd(context, attempt) ?? 0)
      ? []
      : membersOf(participants, "seeker");
  const approvers = guardians.filter((id) => hasApproved(ledger, attempt.id, id));
  if (approvers.length < params.threshold) return guardians.filter((id) => !approvers.includes(id));
  const withoutStep = (step: string, ids: readonly string[]): readonly string[] =>
    ids.filter((id) =>
      recoveries
        .resharingsOf(attempt)
        .every(({ id: session }) => ledger.events({ session, step, authors: [id] }).length === 0),
    );
  const seekers = membersOf(participants, "seeker");
  const dealt = recoveries.dealersOf(attempt);
  // The leader may propose early, by its own clock, while the new devices still wait.
  const hasBegun = dealt.length > 0 || withoutStep("Join", seekers).length === 0;
  if (!hasBegun && time.epoch() < (cooldownEnd(context, attempt) ?? 0)) return [];
  if (withoutStep("Propose", [leader]).length > 0) return [leader];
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
  attempt: RecoveryAttempt,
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
  attempt: RecoveryAttempt,
): readonly string[] {
  const left =
    time.epoch() < (attempt.expires ?? Infinity) ? abortedBy(ledger, attempt, "guardian") : [];
  return membersOf(attempt.participants, "guardian").filter((id) => !left.includes(id));
}

/**
 * Returns true if enough of the owner's devices have vetoed the attempt, and a threshold of
 * guardians has approved it. A veto makes the next attempt's terms stricter, such as a longer
 * cooldown, but only after those approvals. The attempt must therefore not be cancelled before
 * them.
 */
export function isVetoed(ledger: Ledger, attempt: RecoveryAttempt): boolean {
  const { vetoes, threshold } = attempt.params;
  return (
    abortedBy(ledger, attempt, "owner").length >= vetoes &&
    authorsOf(ledger, attempt, "guardian", "CollectGuardianApproval").length >= threshold
  );
}
