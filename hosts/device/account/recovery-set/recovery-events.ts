/** The events that decide recoveries. The relay keeps them, because a veto or a commit may go unread past its retention. */
import { membersOf } from "../../../../runtime/event/session.ts";
import type { Ledger, SignedEvent } from "../../../../runtime/index.ts";
import { recentSessions } from "../../../../runtime/ledger/live.ts";
import { endorsements } from "../../../../runtime/membership/endorsement.ts";

/** By protocol, the roles of the guardians and of the new devices. */
const ROLES: ReadonlyMap<string, readonly [string, string]> = new Map([
  ["recovery", ["sponsor", "seeker"]],
  ["resharing", ["dealer", "member"]],
]);

/** Whether the session is a recovery, or hands a key from guardians to devices. False once either side has been removed. */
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
