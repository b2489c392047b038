/**
 * Dates a recovery's *cooldown*, the time in which the owner's devices can veto. A member cannot
 * tell time that passed while it was closed from a correction of its clock. So each member that the
 * recovery needs measures a whole cooldown from a reading of its own clock: a guardian from its
 * approval, and a new device from when it saw the request. One steady clock among them suffices.
 */
import { hasApproved } from "../../../../protocols/recovery/account.ts";
import { membersOf } from "../../../../runtime/event/session.ts";
import type { Ledger, SignedEvent } from "../../../../runtime/index.ts";
import { noteType } from "../../../../runtime/ledger/notes.ts";
import { oneOf, record, text } from "../../../../runtime/schema.ts";
import type { KeyContext } from "../key-change/context.ts";
import type { Attempt } from "../recovery-log.ts";

/** The step of the recovery protocol in which each guardian approves. */
const APPROVAL = "CollectGuardianApproval";

interface Sighting {
  readonly session: string;
  readonly saw: "request" | "approvals";
}

/** A note whose epoch is its author's clock at a stage of a recovery. */
const sightings = noteType(
  "recovery-times",
  "RecoverySeen",
  record<Sighting>({ session: text(), saw: oneOf("request", "approvals") }),
);

/** Records when this new device first saw the request. Its cooldown starts no earlier. */
export function noteRequest(context: KeyContext, attempt: Attempt): void {
  if (seenAt(context.ledger, attempt, context.device.id, "request") === undefined)
    sightings.write(context, { session: attempt.id, saw: "request" });
}

/**
 * Returns `cooldownStart` for a role that has reached the cooldown. If a fast clock has dated the
 * approvals in the future, it first records the present, from which the role counts instead.
 */
export function enterCooldown(context: KeyContext, attempt: Attempt): number | undefined {
  const { ledger, device, time } = context;
  const isAhead = (approvedAt(context, attempt) ?? 0) > time.epoch();
  if (isAhead && seenAt(ledger, attempt, device.id, "approvals") === undefined)
    sightings.write(context, { session: attempt.id, saw: "approvals" });
  return cooldownStart(context, attempt);
}

/**
 * Returns the epoch at which the cooldown starts: just after the approvals, and not before the new
 * devices saw the request. Taking it from the ledger lets the cooldown run while this device is
 * closed. A role replaces a start in the future by the present, so no clock can stall it.
 */
export function cooldownStart(context: KeyContext, attempt: Attempt): number | undefined {
  const approved = approvedAt(context, attempt);
  const requested = membersOf(attempt.participants, "seeker").flatMap(
    (id) => seenAt(context.ledger, attempt, id, "request") ?? [],
  );
  return approved === undefined ? undefined : Math.max(approved + 1, ...requested);
}

/**
 * Returns the epoch of the approval that reached the threshold. On a guardian it never precedes
 * that guardian's own approval, or another guardian could backdate its approval.
 */
function approvedAt({ ledger, device }: KeyContext, attempt: Attempt): number | undefined {
  const approvals = approvalsOf(ledger, attempt);
  const decisive = approvals[attempt.params.threshold - 1];
  const own = approvals.find(({ author }) => author === device.id);
  const seen = seenAt(ledger, attempt, device.id, "approvals") ?? Infinity;
  return decisive && Math.max(Math.min(decisive.epoch, seen), own?.epoch ?? 0);
}

/** Returns one approval event for each guardian that has approved, oldest first. */
function approvalsOf(ledger: Ledger, { id, participants }: Attempt): readonly SignedEvent[] {
  return membersOf(participants, "guardian")
    .filter((guardian) => hasApproved(ledger, id, guardian))
    .flatMap(
      (guardian) => ledger.events({ session: id, step: APPROVAL, authors: [guardian] })[0] ?? [],
    )
    .toSorted((a, b) => a.epoch - b.epoch);
}

function seenAt(
  ledger: Ledger,
  { id }: Attempt,
  device: string,
  saw: Sighting["saw"],
): number | undefined {
  return sightings
    .read(ledger)
    .find(
      ({ author, payload }) => author === device && payload.session === id && payload.saw === saw,
    )?.epoch;
}
