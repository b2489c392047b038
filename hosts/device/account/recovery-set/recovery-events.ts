/**
 * Selects the events that decide recoveries. The relay stores them without expiry, because a member
 * may come back to read a veto or a commit after the relay's retention period.
 */
import { membersOf } from "../../../../runtime/event/session.ts";
import type { Ledger, SignedEvent } from "../../../../runtime/index.ts";
import { recentSessions } from "../../../../runtime/ledger/live.ts";
import { endorsements } from "../../../../runtime/membership/endorsement.ts";

/**
 * Maps a protocol's name to the role that guardians play in it and the role that new devices play.
 */
const ROLES: ReadonlyMap<string, readonly [string, string]> = new Map([
  ["recovery", ["sponsor", "seeker"]],
  ["resharing", ["dealer", "member"]],
]);

/**
 * Returns true for a recovery session, a resharing from guardians to devices, and the guardians'
 * endorsements. A session stops counting once its guardians or a new device have been removed.
 */
export function decidesRecovery({ state }: Ledger, session: string): boolean {
  const { protocol = "", participants = {} } = state.session(session) ?? {};
  const [guardians, added] = (ROLES.get(protocol) ?? []).map((role) =>
    membersOf(participants, role),
  );
  if (guardians === undefined || added === undefined) return session === endorsements.session;
  const isGuardian = (id: string): boolean => state.member(id)?.kind === "guardian";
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
