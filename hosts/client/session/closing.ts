/** The ways in which a client's connection ends, and their effect on the run. */
import { ProtocolError } from "../../../dsl/errors/errors.ts";
import { isScheduled } from "../../../runtime/session/role/scheduled.ts";
import { cancelRun } from "../../../runtime/session/run/cancel.ts";
import { finalError, undelivered, refused, resumable } from "../errors.ts";
import { SERVER } from "../../wire/roles.ts";
import { FINISHED } from "../../wire/web-frames.ts";
import type { Frame } from "../../wire/web-frames.ts";
import type { ClientSeat } from "./seat.ts";
import type { CloseCause } from "./state.ts";

/** How long a client whose run has ended stays, to tell the server and to get the others' last events. */
export const FAREWELL_SECONDS = 10;
/** How long the roles get to fail with a recorded abort, which says more than the refusal that follows it. */
export const ABORT_SECONDS = 3;

/**
 * Handles a failure after which no connection follows: pauses the run if it can resume, and fails it otherwise.
 *
 * @param isTemporary whether the server may still have the session
 */
export function lose(seat: ClientSeat, failure: unknown, isTemporary: boolean): void {
  const isAborted = seat.roles?.aborted.includes(SERVER) === true;
  const isOpen = isTemporary && !seat.isEnded && !seat.hasAllEvents() && !isAborted;
  const isKept = seat.isUnconfirmed || (isOpen && seat.options.folder !== undefined);
  if (!(failure instanceof ProtocolError)) return close(seat, "failed", failure);
  if (isKept) return pause(seat, resumable(failure));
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

/** An error fails the run only if the run still needs the server. */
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

/** The next `dial` opens a new connection. */
export function hangUp(seat: ClientSeat): void {
  seat.socket?.close();
  seat.socket = undefined;
}

/** The connection stays until the server has the abort. A lost one is restored only if someone depends on it. */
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

/** A scheduled stream goes on without its client, so no deadline makes up for a lost cancellation. */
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

/** Leaves the session in the folder, if the server does not get its abort in time. */
export async function deliverEnd(seat: ClientSeat): Promise<void> {
  const isKnown = (): boolean =>
    seat.link.isDelivered || seat.roles?.aborted.includes(SERVER) === true;
  if (!(await seat.until(isKnown, undefined, seat.options.time.epoch() + FAREWELL_SECONDS)))
    pause(seat, resumable(undelivered()));
}
