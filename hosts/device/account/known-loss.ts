/**
 * Detects that this device knows of a lost device that is still a member. That one has the current
 * data key, and would be sent a new one, so nothing may be encrypted until it is removed.
 */
import { lossesIn } from "../../../runtime/membership/loss.ts";
import { proposalEventsIn } from "../../../runtime/membership/proceedings.ts";
import {
  blockedBy,
  expiries,
  notAgreed,
  refusedBy,
  stillOpen,
} from "../../../runtime/membership/proposal-notes.ts";
import { onlineMembers } from "./context.ts";
import type { KeyContext } from "./key-change/context.ts";
import { WEEK } from "./key-change/context.ts";
import { NOT_ADOPTED } from "./recovery/outcome.ts";
import type { RecoveryOutcomes } from "./recovery/outcome.ts";
import { awaitedIn, isVetoed } from "./recovery/progress.ts";
import { readRecords } from "./secret-records.ts";
import { abortedBy } from "./session-log.ts";
import { idsOf } from "./sharing.ts";
import type { Loss } from "../../../runtime/membership/loss.ts";

/** Epochs after which an unconfirmed loss report, or an unanswered proposal to remove the device, expires. */
export const REPORT_LIFETIME = 2 * WEEK;

export function isPending({ isWithdrawn, isRefused, reportedAt }: Loss, now: number): boolean {
  return !isWithdrawn && !isRefused && now < reportedAt + REPORT_LIFETIME;
}

export interface KnownLoss {
  /** The ids of the lost devices. */
  readonly lost: readonly string[];
  readonly waitingFor: readonly string[];
  /** What ends the wait. */
  readonly error: string;
  /** The epoch at which the report expires. */
  readonly until: number;
}

/** A device does not count a report that names itself, which a thief may have made. */
export function knownLoss(context: KeyContext, outcomes: RecoveryOutcomes): KnownLoss | undefined {
  if (context.standing().membership !== "voter") return undefined;
  const [first] = knownLosses(context, outcomes);
  return first;
}

/**
 * A guardian adopts a recovery without a question, so only a report counts for it. It still answers
 * the reported device itself, whose owner may need it against two thieves.
 * @param players the members of the session in question
 */
export function knowsLoss(
  context: KeyContext,
  outcomes: RecoveryOutcomes,
  players: readonly string[] = [],
): boolean {
  if (context.standing().membership !== "guardian")
    return knownLoss(context, outcomes) !== undefined;
  return [...approved(context), ...reported(context), ...proposed(context)].some(({ lost }) =>
    lost.some((id) => !players.includes(id)),
  );
}

/** Returns the ids of all members that this device, or this guardian, knows to be lost. */
export function lostIds(context: KeyContext, outcomes: RecoveryOutcomes): readonly string[] {
  return [...knownLosses(context, outcomes)].flatMap(({ lost }) => lost);
}

function* knownLosses(context: KeyContext, outcomes: RecoveryOutcomes): Generator<KnownLoss, void> {
  const error =
    "A recovery has removed a device that has the data key. Accept or refuse the recovery in policy.recovery.isWanted";
  for (const { params } of outcomes.unfollowed()) {
    const lost = params.remove.map(({ device }) => device);
    yield { lost, waitingFor: [context.device.id], error, until: Infinity };
  }
  yield* approved(context);
  yield* reported(context);
  yield* proposed(context);
}

/**
 * Waits until this device knows of no lost member.
 * @throws ProtocolError `InvalidState` if it cannot adopt the recovery that has removed one
 */
export async function untilNoLoss(
  context: KeyContext,
  outcomes: RecoveryOutcomes,
  signal: AbortSignal | undefined,
): Promise<void> {
  const { reconciler, keys } = context;
  const current = (): KnownLoss | undefined => knownLoss(context, outcomes);
  for (let loss = current(); loss !== undefined; loss = current()) {
    const hasEnded = (): boolean => {
      const obstacle = outcomes.unfollowedRemoval() ?? "pending";
      if (obstacle === "pending") return current() === undefined;
      const [why, remedy] = NOT_ADOPTED[obstacle];
      throw keys.stateError(
        `a lost device could read what this one encrypts: ${why}`,
        `To go on, ${remedy}`,
      );
    };
    const first = loss;
    const hide = reconciler.show(() => {
      const { waitingFor, error } = current() ?? first;
      return { kind: "call", subject: "encryption", waitingFor, error };
    });
    await reconciler.until(hasEnded, { deadline: loss.until, signal }).finally(hide);
  }
}

/** Looks for an open recovery that the user has approved on a device which it keeps, and has not vetoed on this one. */
function* approved(context: KeyContext): Generator<KnownLoss, void> {
  const { ledger, device, time, recoveries, approvedRecoveries } = context;
  for (const attempt of recoveries.sessions.open(time.epoch())) {
    const removed = attempt.params.remove.map((one) => one.device);
    const lost = removed.filter((id) => ledger.state.member(id) !== undefined);
    const isApproved =
      approvedRecoveries.has(attempt.id) ||
      readRecords(context, "ApprovedRecovery").some(
        ({ author, isByVoter, recovery }) =>
          recovery === attempt.id && isByVoter && !removed.includes(author),
      );
    if (!isApproved || lost.length === 0 || lost.includes(device.id)) continue;
    if (isVetoed(ledger, attempt) || abortedBy(ledger, attempt, "owner").includes(device.id))
      continue;
    const ending = recoveries.isByKit(attempt)
      ? "call cancelRecovery on its new device, or revoke the kit"
      : "or have its guardian call cancelRecovery";
    const error = `A recovery will remove ${lost.join(" and ")}, which has the data key. Wait for its end, ${ending}`;
    const until = attempt.expires ?? Infinity;
    yield { lost, waitingFor: awaitedIn(context, attempt), error, until };
  }
}

/** Looks for the report by which two devices of three remove the third. */
function* reported({ ledger, device, time }: KeyContext): Generator<KnownLoss, void> {
  for (const loss of lossesIn(ledger).filter(({ lost }) => lost !== device.id)) {
    const { lost, reporter, witness, witnessed, outcome } = loss;
    const named = { lost: [lost], error: reportedError([lost]) };
    const until = loss.reportedAt + REPORT_LIFETIME;
    if (outcome !== undefined) yield { ...named, waitingFor: [], until: Infinity };
    else if (isPending(loss, time.epoch()))
      yield { ...named, waitingFor: [witnessed === undefined ? witness : reporter], until };
  }
}

/** Looks for a proposal of `lost`, which ends with its call. The removals of a key change resume, and their device is not lost. */
function* proposed(context: KeyContext): Generator<KnownLoss, void> {
  const { ledger, device, time } = context;
  for (const { event, proposal } of stillOpen(ledger, proposalEventsIn(ledger), time.epoch())) {
    const lost = idsOf(proposal.removed.filter(({ kind }) => kind === "device"));
    if (lost.length === 0 || lost.includes(device.id)) continue;
    const expiry = expiries
      .read(ledger)
      .find(({ author, payload }) => author === proposal.from && payload.event === event)?.payload;
    if (expiry === undefined || expiry.resumable === true) continue;
    const isRefused =
      blockedBy(ledger, event).length > 0 || refusedBy(ledger, event).includes(device.id);
    if (isRefused) continue;
    const silent = notAgreed(ledger, proposal.next.hash);
    const waitingFor = idsOf(proposal.next.voters).filter(
      (id) => silent.includes(id) || !onlineMembers(context).includes(id),
    );
    yield { lost, waitingFor, error: reportedError(lost), until: expiry.at };
  }
}

function reportedError(lost: readonly string[]): string {
  return `${lost.join(" and ")} is reported lost, and has the data key. Confirm or refuse that in policy.change`;
}
