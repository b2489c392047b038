/**
 * Corrects the inspection (the summary of sessions, heads and losses) of a replayed format 0
 * ledger, so that it covers all logged events, including those that the current rules do not admit.
 *
 * Format 0 is the library's oldest storage format. Such a folder is inspected by replaying its
 * events into a current ledger, which quarantines (refuses) some that were valid when they were
 * written. Without this correction, the inspection would show those as refused.
 */
import type { LedgerInspection, SessionInspection } from "../inspection.ts";
import type { Format0Ledger } from "./ledger.ts";

export function withFormat0Events(
  inspection: LedgerInspection,
  { account, events, lost }: Format0Ledger,
): LedgerInspection {
  const ids = [...new Set(events.map(({ session }) => session))].toSorted();
  const sessions = ids.map((session): SessionInspection => {
    const own = events.filter((event) => event.session === session);
    const followed = new Set(own.flatMap(({ parents }) => parents));
    return {
      session,
      isAccount: session === account,
      equivocations: [],
      forks: [],
      ...inspection.sessions.find((admitted) => admitted.session === session),
      heads: own.flatMap(({ hash }) => (followed.has(hash) ? [] : [hash])).toSorted(),
      events: own.map(({ hash, author, step, iteration, type, nonce, epoch }) => {
        return { hash, author, step, iteration, type, nonce, epoch };
      }),
    };
  });
  const epoch = events.reduce((latest, event) => Math.max(latest, event.epoch), 0);
  // Other quarantine reasons only reflect that the admission rules have changed since format 0.
  const quarantine = inspection.quarantine.filter(({ reason }) => reason === "BadSignature");
  return { ...inspection, sessions, epoch, events: events.length, lost, quarantine };
}
