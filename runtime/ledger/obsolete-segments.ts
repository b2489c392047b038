/**
 * Finds the old events of unbounded loops, so that a ledger without an archive can forget them.
 * Such a loop, a stream, runs as a series of nested sessions called segments. So does a bounded
 * loop with checkpoints.
 */
import { sessionOutcome } from "../account/outcome.ts";
import type { SignedEvent } from "../event/envelope.ts";
import { abortedStep, completedStep, readRecord } from "../event/record.ts";
import { boundedSegment, callerOf, castOf, membersOf } from "../event/session.ts";
import { groupEvents } from "./grouped.ts";

/**
 * A segment (a batch of iterations) of an unbounded loop is dropped once the segment this many
 * places later has completed, even if an optional device has not finished it.
 */
export const WINDOW = 16;

/**
 * Returns the ids of the obsolete segments, and of the sessions that they called. A segment is
 * obsolete once every device has ended both it and a later one: until then, a restarted device
 * could resume in it. In a stream, it is also obsolete once a segment at least `WINDOW` places
 * later has completed.
 */
export function obsoleteSessions(events: readonly SignedEvent[]): ReadonlySet<string> {
  const bySession = groupEvents(events, ({ session }) => session);
  const has = (session: string, step: string, author: string): boolean =>
    bySession.get(session)?.some((each) => each.step === step && each.author === author) === true;
  const opened = events.map(readRecord).filter((record) => record.kind === "opened");
  const segments = opened.flatMap(({ session }) => {
    const { id, segment } = session;
    if (segment === undefined) return [];
    // A segment has two lists of roles: those whose end records decide its outcome, and all that
    // take part.
    const decidingParticipants = castOf(session);
    const allParticipants = castOf(session, 1);
    // A device has ended a segment if it completed it, or aborted the session that contains the
    // stream.
    const isEnded = Object.keys(allParticipants).every((role) =>
      membersOf(allParticipants, role).every(
        (device) =>
          has(id, completedStep(role), device) || has(segment.of, abortedStep(role), device),
      ),
    );
    const { status } = sessionOutcome(bySession.get(id) ?? [], decidingParticipants, () => true);
    // Identify a stream by its participants too, because a device could open a segment with other
    // participants, which must not count for the real stream.
    const window = boundedSegment(session) === undefined ? WINDOW : Infinity;
    const stream = JSON.stringify([
      segment.of,
      segment.loop,
      decidingParticipants,
      allParticipants,
      window,
    ]);
    const isCompleted = status === "completed";
    return { id, stream, index: segment.index, window, isEnded, isCompleted };
  });
  const obsolete = new Set<string>();
  for (const { id, stream, index, window, isEnded } of segments) {
    const later = segments.filter((other) => other.stream === stream && other.index > index);
    const isOutsideWindow = later.some(
      (other) => other.isCompleted && other.index >= index + window,
    );
    if (isOutsideWindow || (isEnded && later.some((other) => other.isEnded))) obsolete.add(id);
  }
  const calls = opened.map(({ session, origin }) => [session.id, callerOf(origin)] as const);
  for (const id of obsolete)
    for (const [callee, caller] of calls) if (caller === id) obsolete.add(callee);
  return obsolete;
}
