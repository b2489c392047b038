/**
 * The changes to a session's manifest (its stored state) that the application and the clients
 * request. Any process may make them, even one that does not run the session's roles. A session is
 * *stalled* while it waits for another attempt after a failure.
 */
import { advanceGathering } from "./gathering.ts";
import { hasLeft, HOLDER_SECONDS, isOpen, withEnding, withSeat } from "./manifest.ts";
import type { Departure, Ending, Manifest } from "./manifest.ts";
import { EMPTY_INBOX, withUndoAbandoned, takesAnswers, withReportsDue } from "./inbox.ts";
import { withRolesWoken } from "./lease.ts";
import { withCause } from "./outcome.ts";
import { isSaving } from "./phase.ts";
import { withLastTry, isOnlyStaggered, isBlocked, needsVersion, withRetryBy } from "./stall.ts";
import type { Terms } from "./terms.ts";

/**
 * Ends the session for the given reason, unless it already has one, and wakes the roles so that
 * they can undo their steps.
 */
export function withSessionEnded(manifest: Manifest, ending: Ending, now: number): Manifest {
  if (manifest.ending !== undefined) return manifest;
  // Keep the error of a failed or retrying action, so that the operator still sees it after the
  // end.
  const [cause] = [...(manifest.failures ?? []), ...(manifest.running ?? [])].flatMap(
    (each) => each.cause ?? [],
  );
  return withRolesWoken(withCause(cause)(withEnding(ending)(manifest)), now);
}

/**
 * Applies `service.cancel`. It is too late once the session has ended or while `save` runs, unless
 * its roles cannot be resumed. For an ended session, it also stops retrying the failed `undo` of
 * late answers, which counts as a success.
 */
export function applyCancel(
  manifest: Manifest,
  why: string,
  terms: Terms,
  now: number,
): Manifest | "tooLate" {
  const given = isOpen(manifest) ? manifest : withUndosAbandoned(manifest);
  const next = withRolesCancelled(given, why, terms, now);
  return next === "tooLate" && given !== manifest ? given : next;
}

/** Stops retrying the failed `undo` of late answers, which are then reported as orphans. */
function withUndosAbandoned(manifest: Manifest): Manifest {
  const { inbox = EMPTY_INBOX } = manifest;
  const answers = inbox.answers.map(withUndoAbandoned);
  const isSame = answers.every((answer, at) => answer === inbox.answers[at]);
  return isSame ? manifest : { ...manifest, inbox: { ...inbox, answers } };
}

/**
 * Cancels an open session. A session whose roles cannot be resumed, even one that has ended, gets
 * one last attempt to undo or report its side effects.
 */
function withRolesCancelled(
  given: Manifest,
  why: string,
  terms: Terms,
  now: number,
): Manifest | "tooLate" {
  const lacksVersion = terms.protocol === undefined;
  const cannotResume = given.stall !== undefined || (lacksVersion && needsVersion(given));
  const isSaveRunning = isSaving(given) && !(cannotResume && (isBlocked(given) || lacksVersion));
  if (isSaveRunning || !(cannotResume || isOpen(given))) return "tooLate";
  // A session that is only waiting out the jitter after a crash has no known fault, so its `undo`
  // functions keep all their attempts.
  const hasNoKnownFault = isOnlyStaggered(given) && !isSaving(given) && !lacksVersion;
  const isLastTry = cannotResume && !hasNoKnownFault && given.isOpened === true;
  const manifest = isLastTry ? withLastTry(given, now) : withRetryBy(now)(given);
  return isOpen(manifest)
    ? withSessionEnded(manifest, { reason: "Cancelled", why }, now)
    : manifest;
}

/**
 * Applies `service.retry`: it releases the failed steps, and makes any stalled attempt or failed
 * report due. The due time is set in the past, so that other processes skip their usual wait for
 * the lease holder.
 */
export function applyRetry(given: Manifest, now: number): Manifest {
  const { failures, retries = 0 } = given;
  const hasFailedSteps = failures !== undefined && isOpen(given);
  const manifest = hasFailedSteps
    ? withRolesWoken({ ...given, failures: undefined, retries: retries + 1 }, now)
    : given;
  return withRetryBy(now - HOLDER_SECONDS)(withReportsDue(manifest));
}

/** Applies `service.leave`: adds the departing members to the manifest, and wakes the roles. */
export function withDepartures(
  manifest: Manifest,
  given: readonly Departure[],
  now: number,
): Manifest {
  const added = given.filter(({ party }) => !hasLeft(manifest, party));
  if (added.length === 0 || !takesAnswers(manifest)) return manifest;
  return withRolesWoken(
    { ...manifest, departures: [...(manifest.departures ?? []), ...added] },
    now,
  );
}

/**
 * Records that a client has left or was expelled. A session with a single client ends. A room (a
 * session of several clients) continues, except that an in-memory one ends with its last client,
 * unless `service.start` created it and it still has work.
 */
export function withSeatEnded(
  given: Manifest,
  id: string,
  ending: Ending,
  terms: Terms,
  now: number,
): Manifest {
  const { room, seats, isDone, start, session } = given;
  const { isDurable } = terms.store;
  const seat = seats.find((each) => each.id === id);
  if (seat === undefined || seat.ending !== undefined) return given;
  // Keep the seat of a finished client that has disconnected, so that it can fetch its result
  // again.
  if (isDurable && isDone && seat.isDone === true && ending.reason === "Disconnected") return given;
  if (room === undefined) return withSessionEnded(given, ending, now);
  const manifest = advanceGathering(withSeat(id, { ending })(given), terms, now);
  const outlastsClients = isDurable || (start !== undefined && (!isDone || session === undefined));
  return outlastsClients || manifest.seats.some((each) => each.ending === undefined)
    ? manifest
    : withSessionEnded(manifest, ending, now);
}
