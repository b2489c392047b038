/**
 * Dates a recovery's *cooldown*, the time in which the owner's devices can veto. A member cannot
 * tell time that passed while it was closed from a correction of its clock. So each member that the
 * recovery needs measures a whole cooldown from a reading of its own clock: a guardian from its
 * approval, and a new device from its join. One steady clock among them suffices.
 */
import { hasApproved } from "../../../../protocols/recovery/account.ts";
import { unguarded } from "../../../../runtime/event/erasable.ts";
import { membersOf } from "../../../../runtime/event/session.ts";
import type { Device, Ledger, SignedEvent, TimeSource } from "../../../../runtime/index.ts";
import { noteType } from "../../../../runtime/ledger/notes.ts";
import { fits, integer, oneOf, record, text } from "../../../../runtime/schema.ts";
import { encode, readCbor } from "../../../../runtime/value/cbor.ts";
import type { KeyContext } from "../key-change/context.ts";
import type { RecoveryAttempt } from "../recovery-log.ts";
import { cooldownOfKit } from "../../../../runtime/account/kit.ts";

/** The step of the recovery protocol in which each guardian approves. */
const APPROVAL = "CollectGuardianApproval";

/** The name under which a new device keeps the epoch of its join. */
const JOIN_FILE = "recovery-joined";
const storedJoin = record({ at: integer() });

/** A new device's clock when it joined, just before the request. */
const joins = noteType(
  "recovery-times",
  "RecoveryJoined",
  record({ session: text(), at: integer() }),
);

interface Sighting {
  readonly session: string;
  readonly saw: "join" | "approvals";
}

/** Records that its author saw the date of its own join, or of the approvals, in the future. */
const sightings = noteType(
  "recovery-times",
  "RecoverySeen",
  record<Sighting>({ session: text(), saw: oneOf("join", "approvals") }),
);

/** Stores the time on a recovery's new device, which has joined and has not been opened yet. */
export async function saveJoinTime({ erasable }: Device, time: TimeSource): Promise<void> {
  await unguarded(erasable).save(JOIN_FILE, encode({ at: time.epoch() }));
}

/**
 * Publishes when this new device joined, unless version 0.4 or earlier made the join. Withdraws a
 * date in the future: the clock has been set back since, so it cannot measure this cooldown.
 */
export async function noteJoin(context: KeyContext, attempt: RecoveryAttempt): Promise<void> {
  const { ledger, device, time, signal } = context;
  const file = (await device.erasable.load(JOIN_FILE)) ?? new Uint8Array();
  const reading = readCbor(file, { maxBytes: file.length, maxDepth: 2 });
  const stored = reading.ok ? reading.value : undefined;
  if (!fits(storedJoin, stored) || signal.aborted) return;
  const { id: session } = attempt;
  if (seenAt(ledger, attempt, device.id, "join") !== undefined) return;
  if (stored.at > time.epoch()) sightings.write(context, { session, saw: "join" });
  else if (joinedAt(ledger, attempt, device.id) === undefined)
    joins.write(context, { session, at: stored.at });
}

/**
 * Returns the epoch from which a role's `Cooldown` step counts: just after the approvals. Taking it
 * from the ledger lets the cooldown run while this device is closed. If a fast clock has dated them
 * in the future, it first records the present, from which the role counts instead.
 */
export function enterCooldown(context: KeyContext, attempt: RecoveryAttempt): number | undefined {
  const { ledger, device, time } = context;
  const isAhead = (approvedAt(context, attempt) ?? 0) > time.epoch();
  if (isAhead && seenAt(ledger, attempt, device.id, "approvals") === undefined)
    sightings.write(context, { session: attempt.id, saw: "approvals" });
  const approved = approvedAt(context, attempt);
  return approved === undefined ? undefined : approved + 1;
}

/** Like `enterCooldown`, for a kit's attempt. The protocol needs a cooldown, so a kit without one dates it back. */
export function kitSleepsSince(context: KeyContext, attempt: RecoveryAttempt): number | undefined {
  return cooldownOfKit(attempt.leader) > 0
    ? enterCooldown(context, attempt)
    : context.time.epoch() - attempt.params.cooldown;
}

/** Returns the latest epoch from which this device or a new one counts the cooldown. */
export function cooldownStart(context: KeyContext, attempt: RecoveryAttempt): number | undefined {
  const approved = approvedAt(context, attempt);
  const joined = membersOf(attempt.participants, "seeker").flatMap(
    (id) => joinedAt(context.ledger, attempt, id) ?? [],
  );
  return approved === undefined ? undefined : Math.max(approved + 1, ...joined);
}

/** Returns when a new device joined, by its own clock, unless that clock is known to have been fast. */
export function joinedAt(ledger: Ledger, attempt: RecoveryAttempt, id: string): number | undefined {
  if (seenAt(ledger, attempt, id, "join") !== undefined) return undefined;
  return joins
    .read(ledger)
    .find(({ author, payload }) => author === id && payload.session === attempt.id)?.payload.at;
}

/**
 * Returns the epoch of the approval that reached the threshold. On a guardian it never precedes
 * that guardian's own approval, or another guardian could backdate its approval.
 */
function approvedAt({ ledger, device }: KeyContext, attempt: RecoveryAttempt): number | undefined {
  const approvals = approvalsOf(ledger, attempt);
  const decisive = approvals[attempt.params.threshold - 1];
  const own = approvals.find(({ author }) => author === device.id);
  const seen = seenAt(ledger, attempt, device.id, "approvals") ?? Infinity;
  return decisive && Math.max(Math.min(decisive.epoch, seen), own?.epoch ?? 0);
}

/** Returns one approval event for each guardian that has approved, oldest first. */
function approvalsOf(
  ledger: Ledger,
  { id, participants }: RecoveryAttempt,
): readonly SignedEvent[] {
  return membersOf(participants, "guardian")
    .filter((guardian) => hasApproved(ledger, id, guardian))
    .flatMap(
      (guardian) => ledger.events({ session: id, step: APPROVAL, authors: [guardian] })[0] ?? [],
    )
    .toSorted((a, b) => a.epoch - b.epoch);
}

function seenAt(
  ledger: Ledger,
  { id }: RecoveryAttempt,
  device: string,
  saw: Sighting["saw"],
): number | undefined {
  return sightings
    .read(ledger)
    .find(
      ({ author, payload }) => author === device && payload.session === id && payload.saw === saw,
    )?.epoch;
}
