/**
 * The ways in which a client's connection ends, and their effect on the run (one call of
 * `connect`). `pause` keeps the session in the client's folder for a later run, `close` is final,
 * and `leave` closes gracefully after the run has ended. `seat` is the session's mutable state, and
 * its `link` is the acknowledged exchange of events with the server. The folder is the client's
 * optional local storage, `welcome.isDurable` says that the server stores the session too, and a
 * room is a session that several clients share.
 */
import { ProtocolError } from "../../../dsl/errors/errors.ts";
import { isScheduled } from "../../../runtime/session/role/scheduled.ts";
import { cancelRun } from "../../../runtime/session/run/cancel.ts";
import { finalError, undeliveredEndError, refused, withResumeAdvice } from "../errors.ts";
import { SERVER } from "../../wire/roles.ts";
import { FINISHED } from "../../wire/web-frames.ts";
import type { Frame } from "../../wire/web-frames.ts";
import type { ClientSeat } from "./seat.ts";
import type { CloseCause } from "./state.ts";

/**
 * How long a client stays connected after its run has ended, to notify the server and receive the
 * other parties' last events.
 */
export const FAREWELL_SECONDS = 10;
/**
 * How long the roles get to notice a peer's abort on the ledger and fail with it. That error is
 * more informative than the server's refusal, which follows it.
 */
export const ABORT_SECONDS = 3;

/**
 * Handles a connection failure that will not be retried. It pauses the run if the session is in a
 * folder and may still be running, or if the stored session may be another user's. Otherwise it
 * closes the connection, as `lockedOut` if the client could not log in to a session that may still
 * be running.
 * @param isTemporary true if the server may still have the session
 */
export function handleFailure(seat: ClientSeat, failure: unknown, isTemporary: boolean): void {
  const hasServerAborted = seat.roles?.aborted.includes(SERVER) === true;
  const mayStillBeRunning =
    isTemporary && !seat.isEnded && !seat.hasAllEvents() && !hasServerAborted;
  const shouldKeepStored =
    seat.isUnconfirmed || (mayStillBeRunning && seat.options.folder !== undefined);
  if (!(failure instanceof ProtocolError)) return close(seat, "failed", failure);
  if (shouldKeepStored) return pause(seat, withResumeAdvice(failure));
  const isLockedOut =
    mayStillBeRunning &&
    (failure.code === "NotAdmitted" ||
      failure.code === "InvalidInput" ||
      failure.reason === "Outdated" ||
      failure.reason === "HandshakeTimeout");
  close(seat, isLockedOut ? "lockedOut" : "failed", failure);
}

/**
 * Disconnects without an abort, so that a later run can resume the stored session. Like `close`, it
 * clears the link's backlog, which would delay timeouts for events that can no longer arrive.
 */
export function pause(seat: ClientSeat, error: ProtocolError): void {
  if (!seat.isEnded) seat.pausing.abort(error);
  seat.socket?.close();
  seat.moveConnection({ type: "closed", cause: "paused" });
  seat.link.backlog.clear();
  seat.changes.notify();
}

/**
 * Stops a seat whose stored session another page has opened. Even the roles of an ended run stop,
 * since their `undo` functions are now that page's to call.
 */
export function supersede(seat: ClientSeat, error: ProtocolError): void {
  const { stored, applicant, predecessor } = seat;
  seat.superseded = {
    key: stored?.key ?? predecessor?.key,
    token: applicant?.hello.token ?? stored?.identity?.token ?? predecessor?.token,
  };
  seat.pausing.abort(error);
  pause(seat, error);
}

/**
 * Closes the connection after the server's refusal, and notes whether the server reports having had
 * a side effect.
 */
export function closeRefused(seat: ClientSeat, refusal: Frame<"refusal">): void {
  seat.hasEffects = refusal.hasActed ?? seat.hasEffects;
  close(seat, refusal.hasFailed === true ? "serverFailed" : "failed", refused(refusal));
}

/**
 * Closes the connection for good. An `error` fails the run, unless the run has already ended or has
 * all the other parties' events.
 */
export function close(seat: ClientSeat, cause: CloseCause, error?: unknown): void {
  if (seat.isClosed) return;
  const isFatal = error !== undefined && !seat.isEnded && !seat.hasAllEvents();
  seat.moveConnection({
    type: "closed",
    cause,
    failure: isFatal ? finalError(error, false) : undefined,
  });
  seat.afterWriting(() => seat.socket?.close(FINISHED));
  if (isFatal) abortRoles(seat);
  seat.link.backlog.clear();
  seat.changes.notify();
}

/**
 * Cancels the roles after a fatal connection failure, starting them first if necessary, since only
 * a run can be cancelled. If a peer's abort is on the ledger, they first get `ABORT_SECONDS` to
 * fail with that, unless an earlier run has stored the server's refusal.
 */
function abortRoles(seat: ClientSeat): void {
  const { roles, stored } = seat;
  const { time } = seat.options;
  const stop = (): void => {
    seat.cancelAbortGrace = undefined;
    if (roles?.party.session !== undefined)
      cancelRun(roles.start(), "Disconnected", "the connection was lost");
  };
  if (roles?.aborted[0] !== undefined && !stored?.refusal)
    seat.cancelAbortGrace = time.at(time.epoch() + ABORT_SECONDS, stop);
  else stop();
}

/** Discards the socket, so that the next `dial` opens a new connection. */
export function hangUp(seat: ClientSeat): void {
  seat.socket?.close();
  seat.socket = undefined;
}

/**
 * Disconnects an ended run, after giving the server up to `FAREWELL_SECONDS` to learn of the end.
 * It waits for a lost connection to return only if the end matters: the session has side effects,
 * is stored on either side, or has other clients.
 *
 * If the roles never finished writing (`link.isDone` is false), being online is enough, since the
 * close code tells the server. Otherwise, outside a room, it returns once the server has
 * acknowledged the last events, and leaves the connection open for the server's own last events.
 * The frame handler then closes it. In a room, it waits for the connection to close.
 */
export async function leave(seat: ClientSeat): Promise<void> {
  const { link } = seat;
  const { room, time, folder } = seat.options;
  const isWorthReconnecting =
    seat.hasEffects || seat.welcome?.isDurable === true || (room ?? folder) !== undefined;
  if (seat.welcome && seat.socket && (isWorthReconnecting || seat.socket.isOpen)) {
    const isServerInformed = (): boolean =>
      link.isDone ? room === undefined && link.isDelivered : seat.isOnline;
    if (
      (await seat.until(isServerInformed, undefined, time.epoch() + FAREWELL_SECONDS)) &&
      link.isDone
    )
      return;
  }
  close(seat, "finished");
}

/**
 * Returns true if the server must learn of this client's abort. A stream (an unbounded loop) that
 * the server runs on a schedule continues without its client, so no timeout would end it. This
 * applies only if both sides store the session and the client's roles have written their last event
 * (`link.isDone`).
 */
export function mustDeliverAbort(seat: ClientSeat): boolean {
  const { participants = {} } = seat.roles?.session ?? {};
  const served = Object.values(seat.protocol.scripts).filter(
    ({ role }) => participants[role] === SERVER,
  );
  return (
    seat.stored !== undefined &&
    seat.link.isDone &&
    seat.welcome?.isDurable === true &&
    isScheduled(served)
  );
}

/**
 * Waits for the server to acknowledge this client's abort, or to abort too. After
 * `FAREWELL_SECONDS` it pauses instead, so that a later run can deliver the abort from the folder.
 */
export async function awaitAbortAcknowledged(seat: ClientSeat): Promise<void> {
  const doesServerKnow = (): boolean =>
    seat.link.isDelivered || seat.roles?.aborted.includes(SERVER) === true;
  if (!(await seat.until(doesServerKnow, undefined, seat.options.time.epoch() + FAREWELL_SECONDS)))
    pause(seat, withResumeAdvice(undeliveredEndError()));
}
