/**
 * Computes from a manifest when its session next needs attention. Times are in seconds, and
 * `Infinity` means never.
 */
import { RESUME_SECONDS } from "../../wire/web-frames.ts";
import { hasFinished, isGathering, isOpen } from "./manifest.ts";
import type { Manifest, Seat } from "./manifest.ts";
import { noticeTime } from "./inbox.ts";
import { phaseOf } from "./phase.ts";
import type { Terms } from "./terms.ts";

/**
 * The time that a client has to open its session. `FINISH_SECONDS` is its time to finish after the
 * server has.
 */
const OPEN_SECONDS = 30;
const FINISH_SECONDS = 3600;
/**
 * The time that the server's roles get to end on their own once every client has left. The last
 * client waits this long for their decision.
 */
const ALONE_SECONDS = 3;

/** Returns the time from which a lease holder has work to do for the session. */
export function neededTime(manifest: Manifest, terms: Terms): number {
  return (
    manifest.stall?.retryAt ??
    Math.min(
      manifest.wake ?? Infinity,
      reportTime(manifest, terms),
      desertedTime(manifest, terms),
      noticeTime(manifest),
    )
  );
}

/**
 * Returns when a session with a stream ends because a required client, or every client, has been
 * gone too long.
 */
export function desertedTime(manifest: Manifest, { seconds, store }: Terms): number {
  const { stream, seats, activeAt } = manifest;
  if (stream === undefined || !isOpen(manifest) || manifest.saved !== undefined) return Infinity;
  if (seats.length === 0 || manifest.failures !== undefined) return Infinity;
  const patience = Math.max(stream.patience, RESUME_SECONDS);
  const isRunning = store.isDurable && !manifest.isDone;
  const goneAt = ({ id, ending, isDurable, awayAt = activeAt }: Seat): number => {
    if (ending !== undefined) return Math.min(awayAt, activeAt) + RESUME_SECONDS;
    // A client with a folder can be waited for, since any step that needs it has its own deadline.
    // Only back-pressure has none, and then `wake` is unset.
    const mayCatchUp = isDurable && stream.required.includes(id) && manifest.wake !== undefined;
    if (isRunning && (stream.isScheduled === true || mayCatchUp)) return Infinity;
    return awayAt + (isDurable ? Math.max(patience, seconds.retention) : patience);
  };
  const awaited = seats.filter(({ isDone }) => isDone !== true);
  if (awaited.length === 0 && manifest.isAborted === true) return Infinity;
  if (awaited.length === 0)
    return (
      Math.max(activeAt, ...seats.map(({ abortedAt = Infinity }) => abortedAt)) + ALONE_SECONDS
    );
  const required = awaited.filter(({ id }) => stream.required.includes(id));
  return Math.min(Math.max(...awaited.map(goneAt)), ...required.map(goneAt));
}

/**
 * Returns when the session ends unless a client sends something.
 * @param heardAt the time of the last client message in this process
 */
export function lapseTime(manifest: Manifest, terms: Terms, heardAt: number): number {
  const { room, isOpened, since, overAt = Infinity, ending } = manifest;
  if (ending !== undefined) return Infinity;
  if (terms.store.isDurable) return isOpened === true ? Infinity : reportTime(manifest, terms);
  if (manifest.start !== undefined) {
    // A started session is bounded by its own deadlines, with or without clients.
    if (isGathering(manifest) || (isOpened === true && !manifest.isDone) || !room) return Infinity;
    return Math.min(Math.max(heardAt, manifest.activeAt) + RESUME_SECONDS, overAt + FINISH_SECONDS);
  }
  if (room === undefined && isOpened !== true) return since + OPEN_SECONDS;
  return Math.min(heardAt + RESUME_SECONDS, overAt + FINISH_SECONDS);
}

/**
 * Returns when the session stops waiting for its clients' last events, and runs its final
 * callbacks.
 */
export function reportTime(manifest: Manifest, { store, seconds }: Terms): number {
  const { room, activeAt, overAt } = manifest;
  const phase = phaseOf(manifest);
  if (phase === "gathering" || phase === "stalled" || phase === "ended") return Infinity;
  if (manifest.ending !== undefined) return 0;
  // An in-memory session with clients sets no such time, because concluding it would also close
  // their connections.
  if (!store.isDurable && manifest.seats.length > 0) return Infinity;
  if (phase === "opening") return activeAt + (room === undefined ? OPEN_SECONDS : RESUME_SECONDS);
  if (!manifest.isDone) return Infinity;
  const awaited = manifest.seats.filter((seat) => !hasFinished(seat));
  if (awaited.length === 0) return 0;
  if (overAt === undefined) {
    // No server role limits this room's duration, so limit the clients' silence. A client without a
    // folder cannot return after a long absence.
    const goneAt = awaited.map(({ isDurable, awayAt = Infinity }) =>
      isDurable ? Infinity : awayAt,
    );
    const silence = Math.min(room?.duration ?? Infinity, seconds.retention);
    return Math.min(Math.max(activeAt, ...goneAt), activeAt + silence) + RESUME_SECONDS;
  }
  const lastAway = Math.max(...awaited.map(({ awayAt = Infinity }) => awayAt));
  const patience = manifest.isAborted === true ? 0 : RESUME_SECONDS;
  return Math.min(lastAway + patience, overAt + FINISH_SECONDS);
}
