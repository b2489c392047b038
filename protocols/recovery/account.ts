/** What the ledger says of an account that is to be recovered, and what it is afterwards. */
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
import { supportsFormat } from "../../runtime/ledger/format-support.ts";
import type { Session } from "../../runtime/event/session.ts";
import { showNoVeto } from "../../runtime/compat/abort-reasons.ts";

/**
 * Where the account stands while guardians recover it: as before, with new devices that have no vote. Each guardian's
 * device makes it of its own ledger, and is put there. One that another guardian made could leave out who can veto.
 *
 * @throws ProtocolError `InvalidInput` for a device that belongs to the account, or did
 */
export function recoveringRoster(
  ledger: Ledger,
  devices: readonly Pick<DeviceMember, "id" | "signingKey">[],
): AccountRoster {
  const known = devices.find(({ id }) => ledger.state.member(id) !== undefined);
  if (known !== undefined) throw misplaced(`${known.id} belongs to the account already`);
  const add = devices.map(({ id, signingKey }) => ({ id, kind: "device" as const, signingKey }));
  return changedByHand(ledger, { add });
}

/**
 * Where the account stands after its recovery. Open the ledger of each device and guardian with it that has come to
 * the end of the session; no other device follows by itself.
 *
 * @param ledger as it was in the session, or before it
 * @throws ProtocolError `InvalidInput` where only some of the new devices belong to the account, or with other keys
 */
export function recoveredRoster(ledger: Ledger, recovery: AccountRecovery): AccountRoster {
  const cards = recovery.add.map(({ device: id, signingKey }) => ({ id, signingKey }));
  const roster = isRecovering(ledger, recovery)
    ? ledger.state.roster
    : recoveringRoster(ledger, cards);
  const add = recovery.add.map(({ device: id, signingKey, votingKey }) => {
    const known = ledger.state.member(id);
    if (known !== undefined && !equalBytes(known.signingKey, signingKey))
      throw misplaced(`${id} has other keys`);
    return { id, kind: "device" as const, signingKey, votingKey };
  });
  const last = new Map(recovery.remove.map((one) => [one.device, one.last]));
  const ends = (id: string): readonly string[] => last.get(id) ?? [];
  return changedByHand({ state: { roster }, ends }, { add, remove: [...last.keys()] });
}

/** Whether the ledger knows the new devices: that of a guardian does once its holder has put it there. */
export function isRecovering({ state }: Ledger, { add }: AccountRecovery): boolean {
  return add.every(({ device }) => state.member(device) !== undefined);
}

export function misplaced(what: string): ProtocolError {
  const todo = "Call recoveringRoster once per guardian, with only the new devices";
  return new ProtocolError({ code: "InvalidInput", what, todo });
}

/** A recovery of the account, as its guardians see it. */
export interface Recovering {
  /** Id of the session. */
  readonly session: string;
  readonly guardians: readonly string[];
  /** How many of them it takes. */
  readonly threshold: number;
}

/** Another one. */
interface Attempt {
  readonly isOver: boolean;
  /** Guardians who have approved of it and stay with it. */
  readonly approvedBy: readonly string[];
  /** Whether devices of the owner have ended it, though the guardians had approved. */
  readonly isVetoed: boolean;
}

export function attemptsBeside(
  ledger: Ledger,
  { session, guardians, threshold }: Recovering,
): readonly Attempt[] {
  const others = recentSessions(ledger).filter(
    ({ id, protocol }) => protocol === "recovery" && id !== session,
  );
  const { voters, former } = ledger.state.constitution;
  // A recovery that has given its new devices their votes is over, even if its end records are missing.
  const settled = new Set([...voters, ...former].map(({ id }) => id));
  return others.map((other) => {
    const { id, status } = other;
    const left = (role: string): ReadonlySet<string> =>
      new Set(ledger.events({ session: id, step: abortedStep(role) }).map(({ author }) => author));
    // Any device can write in a session of its own that it is a guardian, and approves.
    const yes = ledger
      .events({ session: id, type: GuardianApproval.name, authors: guardians })
      .filter(({ payload }) => fits(approval, payload) && payload.approves);
    const approved = [...new Set(yes.map(({ author }) => author))];
    return {
      isOver:
        isOver(other) || membersOf(other.participants, "seeker").some((one) => settled.has(one)),
      approvedBy: approved.filter((guardian) => !left("guardian").has(guardian)),
      isVetoed:
        status === "Aborted" &&
        approved.length >= threshold &&
        left("owner").size > 0 &&
        // Format 1 guardians take every such abort for a veto, and all guardians must agree on the terms.
        !(supportsFormat(ledger, guardians, 2) && endedWithoutVeto(ledger, other)),
    };
  });
}

/** The reasons that the role's members gave for aborting it. */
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
 * The owner's devices also abort when a recovery expires or is withdrawn. A thief could word a veto like that, so the
 * sponsor's record has to agree.
 */
function endedWithoutVeto(ledger: Ledger, session: Pick<Session, "id" | "participants">): boolean {
  return showNoVeto(
    abortReasons(ledger, session, "owner"),
    abortReasons(ledger, session, "sponsor"),
  );
}

/**
 * How long the owner's devices can veto, and how many it takes. One ends the first recovery; but a thief has a device,
 * too, so that afterwards it takes a quorum of them, which has three times as long.
 *
 * @param shortest what the guardians ask for at least, in epochs
 */
export function termsOf(
  ledger: Ledger,
  recovering: Recovering,
  shortest: number,
): { readonly cooldown: number; readonly vetoes: number } {
  const isFirst = !attemptsBeside(ledger, recovering).some(({ isVetoed }) => isVetoed);
  if (isFirst) return { cooldown: shortest, vetoes: 1 };
  return { cooldown: 3 * shortest, vetoes: ledger.state.constitution.quorum };
}

/** Whether the guardian's approval of the recovery is on the ledger. */
export function hasApproved(ledger: Ledger, session: string, guardian: string): boolean {
  return ledger
    .events({ session, type: GuardianApproval.name, authors: [guardian] })
    .some(({ payload }) => fits(approval, payload) && payload.approves);
}
