/**
 * The ways in which a client's connection ends, and their effect on the run. `pause` keeps the
 * stored session for a later run, `close` is final, and `leave` closes gracefully after the run has
 * ended. `seat` is the session's mutable state.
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
 * How long the roles get to fail with a peer's recorded abort, which is more informative than the
 * refusal that follows it.
 */
export const ABORT_SECONDS = 3;

/**
 * Handles a connection failure that will not be retried. Pauses the run if it can be resumed, and
 * fails it otherwise.
 * @param isTemporary true if the server may still have the session
 */
export function handleFailure(seat: ClientSeat, failure: unknown, isTemporary: boolean): void {
  const isAborted = seat.roles?.aborted.includes(SERVER) === true;
  const isOpen = isTemporary && !seat.isEnded && !seat.hasAllEvents() && !isAborted;
  const isKept = seat.isUnconfirmed || (isOpen && seat.options.folder !== undefined);
  if (!(failure instanceof ProtocolError)) return close(seat, "failed", failure);
  if (isKept) return pause(seat, withResumeAdvice(failure));
  const isLockedOut =
    isOpen &&
    (failure.code === "NotAdmitted" ||
      failure.code === "InvalidInput" ||
      failure.reason === "HandshakeTimeout");
  close(seat, isLockedOut ? "lockedOut" : "failed", failure);
}

/** Disconnects without an abort, so that a later run can resume the stored session. */
export function pause(seat: ClientSeat, error: ProtocolError): void {
  if (!seat.isEnded) seat.pausing.abort(error);
  seat.socket?.close();
  seat.moveConnection({ type: "closed", cause: "paused" });
  seat.link.backlog.clear();
  seat.changes.notify();
}

export function closeRefused(seat: ClientSeat, refusal: Frame<"refusal">): void {
  seat.hasEffects = refusal.hasActed ?? seat.hasEffects;
  close(seat, refusal.hasFailed === true ? "serverFailed" : "failed", refused(refusal));
}

/**
 * Closes the connection for good. An `error` fails the run only if the run still needs the server.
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
 * Cancels the roles after a fatal connection failure. If a peer's abort is on the ledger, they
 * first get `ABORT_SECONDS` to fail with that.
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
 * Closes the connection of an ended run, after waiting for the server to receive its abort. A lost
 * connection is re-established for that only if the abort matters: the session has side effects, is
 * stored on either side, or has other clients.
 */
export async function leave(seat: ClientSeat): Promise<void> {
  const { link } = seat;
  const { room, time, folder } = seat.options;
  const isAwaited =
    seat.hasEffects === true || seat.welcome?.isDurable === true || (room ?? folder) !== undefined;
  if (seat.welcome && seat.socket && (isAwaited || seat.socket.isOpen)) {
    const isTold = (): boolean =>
      link.isDone ? room === undefined && link.isDelivered : seat.isOnline;
    if ((await seat.until(isTold, undefined, time.epoch() + FAREWELL_SECONDS)) && link.isDone)
      return;
  }
  close(seat, "finished");
}

/**
 * Returns true if the server must learn of this client's abort. A stream (an unbounded loop) that
 * the server runs on a schedule continues without its client, so no timeout would end it.
 */
export function mustDeliverEnd(seat: ClientSeat): boolean {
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
 * Waits for the server to acknowledge the abort. If that takes too long, the session stays in the
 * folder for a later run to deliver it.
 */
export async function deliverEnd(seat: ClientSeat): Promise<void> {
  const isKnown = (): boolean =>
    seat.link.isDelivered || seat.roles?.aborted.includes(SERVER) === true;
  if (!(await seat.until(isKnown, undefined, seat.options.time.epoch() + FAREWELL_SECONDS)))
    pause(seat, withResumeAdvice(undeliveredEndError()));
}
