/**
 * Selects the ledger events that decide recoveries. In a *recovery*, the account's guardians hand
 * their key shares to new devices, unless one of the owner's devices vetoes that. The relay stores
 * these events without expiry, because a member may come back to read a veto or a commit after the
 * relay's retention period.
 */
import { membersOf } from "../../../../runtime/event/session.ts";
import type { Ledger, SignedEvent } from "../../../../runtime/index.ts";
import { recentSessions } from "../../../../runtime/ledger/live.ts";
import { endorsements } from "../../../../runtime/membership/endorsement.ts";

/**
 * Maps a protocol's name to two of its roles: one that a guardian plays in a recovery, and the one
 * that the new devices play. The `sponsor` starts the recovery, and each `dealer` reshares its
 * share to the new devices.
 */
const ROLES: ReadonlyMap<string, readonly [string, string]> = new Map([
  ["recovery", ["sponsor", "seeker"]],
  ["resharing", ["dealer", "member"]],
]);

/**
 * Returns true if the session's events must be stored: a recovery session, a resharing from
 * guardians to devices, or the notes in which guardians endorse a recovery. A session no longer
 * qualifies once the guardians in its first role, or any of its new devices, have been removed.
 */
export function decidesRecovery({ state }: Ledger, session: string): boolean {
  const { protocol = "", participants = {} } = state.session(session) ?? {};
  const [guardians, added] = (ROLES.get(protocol) ?? []).map((role) =>
    membersOf(participants, role),
  );
  if (guardians === undefined || added === undefined) return session === endorsements.session;
  const isGuardian = (id: string): boolean => state.member(id)?.kind === "guardian";
  // Ordinary resharings have the same two roles. The first test excludes one whose dealers are
  // devices, and the second one whose receivers are guardians.
  return (
    guardians.some(isGuardian) &&
    !added.some(isGuardian) &&
    state.constitution.former.every(({ id }) => !added.includes(id))
  );
}

export function recoveryEvents(ledger: Ledger): readonly SignedEvent[] {
  const sessions = recentSessions(ledger)
    .map(({ id }) => id)
    .filter((id) => decidesRecovery(ledger, id));
  return [
    ...sessions.flatMap((session) => ledger.events({ session })),
    ...endorsements.read(ledger).filter(({ payload }) => sessions.includes(payload.session)),
  ];
}
