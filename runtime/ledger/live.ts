/**
 * Queries that leave out the archive, so that their cost does not grow with history. The archive
 * holds the events on which the account's state does not depend. A ledger without these queries
 * answers from all its events.
 */
import type { SessionState } from "../account/sessions.ts";
import type { SignedEvent } from "../event/envelope.ts";
import type { EventFilter } from "./filter.ts";
import type { Ledger } from "./ledger.ts";

/**
 * Like `ledger.events`, but may omit superseded key offers, tickets, lock votes, counter votes and notes.
 */
export function recentEvents(ledger: Ledger, filter: EventFilter): readonly SignedEvent[] {
  return ledger.recentEvents?.(filter) ?? ledger.events(filter);
}

/**
 * Like `state.sessions`, but may omit finished sessions, except those that manage the present keys or that
 * this device can resume.
 */
export function recentSessions(ledger: Ledger): readonly SessionState[] {
  return ledger.recentSessions?.() ?? ledger.state.sessions();
}
