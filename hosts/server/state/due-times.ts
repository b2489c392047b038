/**
 * Computes from a session's stored state when a process must next act on it: to run its roles, to
 * stop waiting for absent clients, or to run its callbacks. Times are in seconds, and `Infinity`
 * means never.
 *
 * A *seat* is one client's record, and a *room* is a session of several clients. A seat `isDurable`
 * if its client stores its session in a folder, and so can return after any absence. Any other
 * client has `RESUME_SECONDS` to reconnect, counted from when it went offline (`awayAt`).
 * `activeAt` is the time of the latest client event, `overAt` the time at which the session closed,
 * and `isDone` means that the server's or the seat's roles have ended.
 */
import { UNTIL_CANCELLED } from "../../../dsl/model/stream.ts";
import { RESUME_SECONDS } from "../../wire/web-frames.ts";
import { hasFinished, isGathering, isOpen, NEVER } from "./manifest.ts";
import type { Manifest, Seat } from "./manifest.ts";
import { noticeTime } from "./inbox.ts";
import { phaseOf } from "./phase.ts";
import type { Terms } from "./terms.ts";

/**
 * The time within which a session must be opened, unless it is a room or a stored session with a
 * client. `FINISH_SECONDS` is a client's time to finish after the server has.
 */
const OPEN_SECONDS = 30;
const FINISH_SECONDS = 3600;
/**
 * The time that the server's roles get to end on their own once every client has left. The last
 * client waits this long for their decision.
 */
const AFTER_CLIENTS_SECONDS = 3;

/**
 * Returns the time from which the process that runs the session has work to do. A session that is
 * blocked after a failure needs nothing before its next attempt.
 */
export function nextWorkTime(manifest: Manifest, terms: Terms): number {
  return (
    manifest.stall?.retryAt ??
    Math.min(
      manifest.wake ?? Infinity,
      conclusionTime(manifest, terms),
      streamDesertionTime(manifest, terms),
      noticeTime(manifest),
    )
  );
}

/**
 * Returns when a session with a stream (an unbounded loop, which has no final deadline) ends
 * because a required client, or every client, has been offline too long.
 * A client may be offline for the protocol's longest bounded wait. If it can resume, it has at least
 * the retention period, which in a room without the server counts from the last deadline. A stored
 * stream that the server runs on a schedule has no such limit. Once every client's roles have
 * aborted, the session ends a few seconds later.
 */
export function streamDesertionTime(manifest: Manifest, { seconds, store }: Terms): number {
  const { stream, seats, activeAt } = manifest;
  // Once `save` has begun (`saved`), the session must be left to complete.
  if (stream === undefined || !isOpen(manifest) || manifest.saved !== undefined) return Infinity;
  // The session has no clients to lose, or they are waiting for the operator to retry a failed
  // step.
  if (seats.length === 0 || manifest.failures !== undefined) return Infinity;
  const graceSeconds = Math.max(stream.patience, RESUME_SECONDS);
  const isStoredAndRunning = store.isDurable && !manifest.isDone;
  const goneAt = ({ id, ending, isDurable, awayAt = activeAt }: Seat): number => {
    // This client has left or was expelled, so it gets none of the longer allowances below.
    if (ending !== undefined) return Math.min(awayAt, activeAt) + RESUME_SECONDS;
    // While the roles have a timer (`wake`), a required client that can resume needs no limit,
    // since the step that needs it times out by itself. They have no timer only when back-pressure
    // makes them wait for that client.
    const mayCatchUp = isDurable && stream.required.includes(id) && manifest.wake !== undefined;
    if (isStoredAndRunning && (stream.isScheduled === true || mayCatchUp)) return Infinity;
    if (!isDurable) return awayAt + graceSeconds;
    const waitsUntil = manifest.isDone ? lastDeadline(manifest) : awayAt;
    return Math.max(awayAt + graceSeconds, Math.max(awayAt, waitsUntil) + seconds.retention);
  };
  const unfinished = seats.filter(({ isDone }) => isDone !== true);
  // The ledger already records the abort, which ends the server's roles by itself.
  if (unfinished.length === 0 && manifest.isAborted === true) return Infinity;
  if (unfinished.length === 0)
    return (
      Math.max(activeAt, ...seats.map(({ abortedAt = Infinity }) => abortedAt)) +
      AFTER_CLIENTS_SECONDS
    );
  const required = unfinished.filter(({ id }) => stream.required.includes(id));
  return Math.min(Math.max(...unfinished.map(goneAt)), ...required.map(goneAt));
}

/**
 * Returns when the session ends because its clients have not opened it or have fallen silent. With
 * a store, only the opening has such a limit.
 * @param heardAt the time of the last client message in this process
 */
export function silenceTimeoutTime(manifest: Manifest, terms: Terms, heardAt: number): number {
  const { room, isOpened, since, overAt = Infinity, ending } = manifest;
  if (ending !== undefined) return Infinity;
  if (terms.store.isDurable) return isOpened === true ? Infinity : conclusionTime(manifest, terms);
  if (manifest.start !== undefined) {
    // A session from `service.start` needs no limit while its room fills or the server's roles run,
    // since both have their own deadlines.
    if (isGathering(manifest) || (isOpened === true && !manifest.isDone) || !room) return Infinity;
    return Math.min(Math.max(heardAt, manifest.activeAt) + RESUME_SECONDS, overAt + FINISH_SECONDS);
  }
  if (room === undefined && isOpened !== true) return since + OPEN_SECONDS;
  return Math.min(heardAt + RESUME_SECONDS, overAt + FINISH_SECONDS);
}

/**
 * Returns when the session stops waiting for its clients' last events, and runs its final
 * callbacks, such as `onReceipt`. 0 means at once.
 */
export function conclusionTime(manifest: Manifest, { store, seconds }: Terms): number {
  const { room, seats, activeAt, overAt } = manifest;
  const phase = phaseOf(manifest);
  if (phase === "gathering" || phase === "blocked" || phase === "ended") return Infinity;
  if (manifest.ending !== undefined) return 0;
  // An in-memory session with clients has no conclusion time, because concluding it would also
  // close their connections.
  if (!store.isDurable && seats.length > 0) return Infinity;
  // The session's first event is not stored yet. A process may have stopped before it wrote that
  // event, so a client gets its usual time to reconnect.
  if (phase === "opening")
    return activeAt + (room === undefined && seats.length === 0 ? OPEN_SECONDS : RESUME_SECONDS);
  if (!manifest.isDone) return Infinity;
  const unfinished = seats.filter((seat) => !hasFinished(seat));
  if (unfinished.length === 0) return 0;
  if (overAt === undefined) {
    // The server's roles have ended but the clients still have steps, so no server timer will end
    // this room. End it once it is abandoned, or sooner if all are offline and none can resume.
    const goneAt = unfinished.map(({ isDurable, awayAt = Infinity }) =>
      isDurable ? Infinity : awayAt,
    );
    const abandonedAt = abandonmentTime(manifest, seconds.retention);
    return Math.min(Math.max(activeAt, ...goneAt), abandonedAt) + RESUME_SECONDS;
  }
  // No client has a step left, but some have not finished. Wait while one is online or may still
  // reconnect, for at most `FINISH_SECONDS`.
  const lastAway = Math.max(...unfinished.map(({ awayAt = Infinity }) => awayAt));
  const graceSeconds = manifest.isAborted === true ? 0 : RESUME_SECONDS;
  return Math.min(lastAway + graceSeconds, overAt + FINISH_SECONDS);
}

/**
 * Returns when a room with silent clients counts as abandoned: `retention` after its last deadline,
 * or sooner if the protocol's longest duration is over by then. That duration is an estimate, so it
 * is ignored if a deadline is known to be later.
 */
function abandonmentTime(manifest: Manifest, retention: number): number {
  const last = lastDeadline(manifest);
  const end = manifest.activeAt + (manifest.room?.duration ?? Infinity);
  return Math.min(end < last ? Infinity : end, last + retention);
}

/**
 * Returns the latest deadline or date that a room's clients can be waiting for. They also report
 * their waits, since the server cannot compute a date from a step's value.
 */
function lastDeadline({ room, seats, activeAt }: Manifest): number {
  // Only a process that lacks the session's version finds no `silence`. A stream has no duration.
  const { duration = 0, silence } = room ?? {};
  const { date = 0, span = duration < UNTIL_CANCELLED ? duration : 0 } = silence ?? {};
  const reported = seats.flatMap((seat) => (hasFinished(seat) ? [] : (seat.wait?.deadline ?? [])));
  return Math.max(Math.max(activeAt, date) + span, ...reported.filter((time) => time < NEVER));
}
