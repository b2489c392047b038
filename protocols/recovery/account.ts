/**
 * Reads the ledger for an account recovery. A recovery changes the membership without a vote, so
 * each participant computes the new *roster* (the membership that its ledger starts from) itself.
 * This file computes the rosters during and after a recovery, and derives from the account's other
 * attempts the *cooldown* (the time in which the old devices can veto) and the number of vetoes
 * needed.
 * The role `sponsor` is the guardian that starts a recovery, `seeker` the new devices, and `owner`
 * the old devices.
 */
import { ProtocolError } from "../../dsl/index.ts";
import type { AccountRoster } from "../../runtime/account/authority.ts";
import type { DeviceMember } from "../../runtime/event/device.ts";
import { isOver } from "../../runtime/account/sessions.ts";
import { equalBytes } from "../../runtime/crypto/hash.ts";
import { abortedStep, readRecord } from "../../runtime/event/record.ts";
import { membersOf } from "../../runtime/event/session.ts";
import type { Ledger } from "../../runtime/ledger/ledger.ts";
import { changedByHand } from "../../runtime/membership/by-hand.ts";
import { fits } from "../../runtime/schema.ts";
import type { AccountRecovery } from "./context.ts";
import { GuardianApproval, approval } from "./events.ts";
import { recentSessions } from "../../runtime/ledger/live.ts";
import { formatOf } from "../../runtime/ledger/format-support.ts";
import type { Session } from "../../runtime/event/session.ts";
import { abortsShowNoVeto } from "../../runtime/session/role/abort-reasons.ts";

/**
 * Returns the roster to use during a recovery: the current one, plus the new devices without a
 * vote. Each guardian must compute it from its own ledger and adopt it, because a roster from
 * another guardian could omit devices that can veto.
 * @throws ProtocolError `InvalidInput` if a new device is a current or former member
 * @tier advanced
 */
export function recoveringRoster(
  ledger: Ledger,
  devices: readonly Pick<DeviceMember, "id" | "signingKey">[],
): AccountRoster {
  const known = devices.find(({ id }) => ledger.state.member(id) !== undefined);
  if (known !== undefined) throw rosterError(`${known.id} is already a member of the account`);
  const add = devices.map(({ id, signingKey }) => ({ id, kind: "device" as const, signingKey }));
  return changedByHand(ledger, { add });
}

/**
 * Returns the roster after a recovery. Reopen the ledger with it on each device and guardian that
 * completed the session. Other devices do not adopt it automatically.
 * @param ledger the ledger as it was during or before the session
 * @throws ProtocolError `InvalidInput` if only some of the new devices are members, or if their
 * keys differ
 */
export function recoveredRoster(ledger: Ledger, recovery: AccountRecovery): AccountRoster {
  const newDevices = recovery.add.map(({ device: id, signingKey }) => ({ id, signingKey }));
  const roster = isRecovering(ledger, recovery)
    ? ledger.state.roster
    : recoveringRoster(ledger, newDevices);
  const add = recovery.add.map(({ device: id, signingKey, votingKey }) => {
    const known = ledger.state.member(id);
    if (known !== undefined && !equalBytes(known.signingKey, signingKey))
      throw rosterError(`${id} has different keys`);
    return { id, kind: "device" as const, signingKey, votingKey };
  });
  // Take each removed device's last valid events from the recovery, not from this ledger, so that
  // all participants compute the same roster.
  const last = new Map(recovery.remove.map((one) => [one.device, one.last]));
  const ends = (id: string): readonly string[] => last.get(id) ?? [];
  return changedByHand({ state: { roster }, ends }, { add, remove: [...last.keys()] });
}

/**
 * Whether all new devices are members on this ledger. On a guardian, that is so once it has adopted
 * `recoveringRoster`.
 */
export function isRecovering({ state }: Ledger, { add }: AccountRecovery): boolean {
  return add.every(({ device }) => state.member(device) !== undefined);
}

export function rosterError(what: string): ProtocolError {
  const todo = "Call recoveringRoster once per guardian, with only the new devices";
  return new ProtocolError({ code: "InvalidInput", what, todo });
}

/** Identifies a recovery session and its guardians. */
export interface RecoveryIdentity {
  /** Id of the session. */
  readonly session: string;
  readonly guardians: readonly string[];
  /** The number of guardians that must approve. */
  readonly threshold: number;
}

/** The state of another recovery session of the same account. */
interface OtherAttempt {
  readonly isOver: boolean;
  /** The guardians that approved the attempt and have not aborted since. */
  readonly approvedBy: readonly string[];
  /** Whether the owner's devices vetoed the attempt after enough guardians had approved. */
  readonly isVetoed: boolean;
}

/** Returns the state of the account's recent recovery sessions, other than `session`. */
export function otherAttempts(
  ledger: Ledger,
  { session, guardians, threshold }: RecoveryIdentity,
): readonly OtherAttempt[] {
  const others = recentSessions(ledger).filter(
    ({ id, protocol }) => protocol === "recovery" && id !== session,
  );
  const { voters, former } = ledger.state.constitution;
  // A recovery that has given its new devices their votes is over, even if its end records are missing.
  const votersAndFormer = new Set([...voters, ...former].map(({ id }) => id));
  return others.map((other) => {
    const { id, status } = other;
    const abortedBy = (role: string): ReadonlySet<string> =>
      new Set(ledger.events({ session: id, step: abortedStep(role) }).map(({ author }) => author));
    // Count only the real guardians, because any device can open a session that lists itself as a
    // guardian.
    const approvals = ledger
      .events({ session: id, type: GuardianApproval.name, authors: guardians })
      .filter(({ payload }) => fits(approval, payload) && payload.approves);
    const approved = [...new Set(approvals.map(({ author }) => author))];
    return {
      isOver:
        isOver(other) ||
        membersOf(other.participants, "seeker").some((one) => votersAndFormer.has(one)),
      approvedBy: approved.filter((guardian) => !abortedBy("guardian").has(guardian)),
      isVetoed:
        status === "Aborted" &&
        approved.length >= threshold &&
        abortedBy("owner").size > 0 &&
        // All guardians must compute the same cooldown and number of vetoes. Version 0.5 excuses a
        // timeout or a withdrawal only once every guardian has advertised format 2.
        !(guardians.every((one) => formatOf(ledger, one) >= 2) && endedWithoutVeto(ledger, other)),
    };
  });
}

/** Returns the reasons that a role's members gave for aborting the session. */
export function abortReasons(
  ledger: Ledger,
  { id, participants }: Pick<Session, "id" | "participants">,
  role: string,
): readonly string[] {
  return ledger
    .events({ session: id, step: abortedStep(role) })
    .filter(({ author }) => membersOf(participants, role).includes(author))
    .map(readRecord)
    .map((record) => (record.kind === "aborted" ? record.reason : ""));
}

/**
 * Returns true if an aborted recovery expired or was withdrawn by its sponsor, and was not vetoed.
 * The owner's devices record an abort in all three cases. A thief with such a device could word a
 * veto as a timeout, so the reason in the sponsor's abort has to agree.
 */
function endedWithoutVeto(ledger: Ledger, session: Pick<Session, "id" | "participants">): boolean {
  return abortsShowNoVeto(
    abortReasons(ledger, session, "owner"),
    abortReasons(ledger, session, "sponsor"),
  );
}

/**
 * Returns the cooldown and the number of devices needed for a veto. At first one device can veto. A
 * thief could do that too, so after a vetoed attempt a veto takes a quorum and the cooldown
 * triples.
 * @param shortest the guardians' minimum cooldown, in epochs
 */
export function vetoTerms(
  ledger: Ledger,
  recovering: RecoveryIdentity,
  shortest: number,
): { readonly cooldown: number; readonly vetoes: number } {
  const wasNeverVetoed = !otherAttempts(ledger, recovering).some(({ isVetoed }) => isVetoed);
  if (wasNeverVetoed) return { cooldown: shortest, vetoes: 1 };
  return { cooldown: 3 * shortest, vetoes: ledger.state.constitution.quorum };
}

/** Whether the guardian's approval of the recovery is on the ledger. */
export function hasApproved(ledger: Ledger, session: string, guardian: string): boolean {
  return ledger
    .events({ session, type: GuardianApproval.name, authors: [guardian] })
    .some(({ payload }) => fits(approval, payload) && payload.approves);
}
