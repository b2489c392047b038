/**
 * Determines the error with which a call of `connect` fails, and whether the server may have saved
 * a result all the same. A failed client must not undo steps that a saved result includes. `seat`
 * is the session's mutable state.
 *
 * For example, the connection is lost for good just after the client's roles have returned. The
 * server may have completed the session and saved an order, so the client must not undo its payment
 * for it. `seat.hasEffects` is the server's report of whether its part has side effects.
 */
import type { ProtocolError } from "../../../dsl/errors/errors.ts";
import { hasOnceStep } from "../../../runtime/monitor/local-types.ts";
import { withRan } from "../../../runtime/session/journal/ran.ts";
import { serverFailure } from "../../../runtime/session/finish/server-rule.ts";
import type { ServerState } from "../../../runtime/session/journal/hosting.ts";
import { cancelled, finalError, lockedOutError } from "../errors.ts";
import type { ClientSeat } from "./seat.ts";

/**
 * Returns the error with which the run rejects. If a side effect may have happened, the error says
 * to check the outcome before repeating the request.
 */
export function runError(seat: ClientSeat, thrown: unknown): ProtocolError {
  const { host, run } = seat.roles ?? {};
  return withRan(failureOf(seat, thrown), run && host?.ranIn(run.session));
}

function failureOf(seat: ClientSeat, thrown: unknown): ProtocolError {
  const roles = seat.roles;
  const hasOtherClientsOrRuns =
    seat.options.room !== undefined || seat.stored?.roster !== undefined;
  // A session that has opened may have had a side effect on the server, or in a `once` action of
  // this run, of an earlier run or of another client in the room.
  const mayHaveActed =
    roles?.party.session !== undefined &&
    (seat.hasEffects ||
      roles.host.settlement.hasBegun ||
      (hasOtherClientsOrRuns && hasOnceStep(Object.values(seat.protocol.scripts))));
  if (mayHaveActed && seat.closeCause === "lockedOut" && seat.failure)
    return lockedOutError(seat.failure);
  // Prefer the thrown error to the connection's failure if it is a peer's abort or a missing
  // protocol version, because those explain more.
  const isThrownMoreSpecific = seat.cancelAbortGrace !== undefined || seat.run === "declining";
  return finalError(isThrownMoreSpecific ? thrown : (seat.failure ?? thrown), mayHaveActed);
}

/** Throws unless the ledger shows that the server's roles have completed. */
export function requireServerCompleted(seat: ClientSeat): void {
  const end = seat.roles?.serverEnd;
  if (end === "completed") return;
  // The server has not said that its roles have ended, so a connection failure or a cancellation
  // cut the wait short.
  if (!seat.link.isPeerDone) throw seat.failure ?? cancelled(seat.options.signal);
  throw end ?? serverFailure();
}

/**
 * Tells the runtime what the connection shows about the server's roles. If the client fails before
 * the ledger has the server's outcome, this decides whether it may undo its steps.
 * - `stopped`: the server will write nothing more, so the ledger decides.
 * - `undefined`: the server cannot have saved a result unnoticed, so the ledger decides.
 * - `reconnecting`: it may have, and the next connection will tell. The client awaits its record.
 * - `unknown`: it may have, and the client will never find out, so it must not undo.
 */
export function serverState(seat: ClientSeat): ServerState | undefined {
  if (seat.link.isPeerDone || seat.closeCause === "serverFailed") return "stopped";
  if (!mayServerHaveSaved(seat)) return undefined;
  return seat.failure === undefined && !seat.isClosed ? "reconnecting" : "unknown";
}

/**
 * Returns true if the server may have saved a result without the client's knowledge. Until the
 * connection fails for good, that is so whenever the client is offline from a server with side
 * effects. Afterwards, the failure must leave the outcome unknown, and the server must have been
 * able to finish: the client's roles have returned, or the session is stored on either side.
 */
function mayServerHaveSaved(seat: ClientSeat): boolean {
  const { failure, hasEffects } = seat;
  const isResumable = seat.welcome?.isDurable === true || seat.stored?.roster !== undefined;
  if (failure === undefined) return hasEffects && !seat.isOnline;
  const isUnknown =
    (seat.closeCause === "lockedOut" && hasEffects) ||
    finalError(failure, hasEffects).reason === "OutcomeUnknown";
  return isUnknown && (seat.roles?.haveReturned === true || isResumable);
}
