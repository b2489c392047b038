/**
 * Determines a client run's final error, and how much the client knows about the server's outcome,
 * which decides whether it may undo its own steps. `seat` is the session's mutable state.
 */
import type { ProtocolError } from "../../../dsl/errors/errors.ts";
import { hasOnceStep } from "../../../runtime/monitor/local-types.ts";
import { serverFailure } from "../../../runtime/session/finish/server-rule.ts";
import type { ServerState } from "../../../runtime/session/journal/hosting.ts";
import { cancelled, finalError, lockedOutError } from "../errors.ts";
import type { ClientSeat } from "./seat.ts";

/**
 * Returns the error with which the run rejects. If a side effect may have happened, the error says
 * to check the outcome before repeating the request.
 */
export function runError(seat: ClientSeat, thrown: unknown): ProtocolError {
  const roles = seat.roles;
  const mayHaveActedElsewhere =
    seat.options.room !== undefined || seat.stored?.roster !== undefined;
  const mayHaveActed =
    roles?.party.session !== undefined &&
    (seat.hasEffects !== false ||
      roles.host.settlement.hasBegun ||
      (mayHaveActedElsewhere && hasOnceStep(Object.values(seat.protocol.scripts))));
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
  if (!seat.link.isPeerDone) throw seat.failure ?? cancelled(seat.options.signal);
  throw end ?? serverFailure();
}

/**
 * Returns what the client knows of a server whose end is not on the ledger, which decides whether
 * the client undoes its steps. The result is `stopped` if the server will write nothing more. If
 * the server may have saved a result, it is `reconnecting` while the client can still find out, and
 * `unknown` afterwards. Otherwise it is `undefined`.
 */
export function serverState(seat: ClientSeat): ServerState | undefined {
  if (seat.link.isPeerDone || seat.closeCause === "serverFailed") return "stopped";
  if (!mayServerHaveSaved(seat)) return undefined;
  return seat.failure === undefined && !seat.isClosed ? "reconnecting" : "unknown";
}

/**
 * Returns true if the server may have saved a result without the client's knowledge, either after
 * the client's last step or while it was offline.
 */
function mayServerHaveSaved(seat: ClientSeat): boolean {
  const { failure } = seat;
  const hasEffects = seat.hasEffects !== false;
  const isStored = seat.welcome?.isDurable === true || seat.stored?.roster !== undefined;
  if (failure === undefined) return hasEffects && !seat.isOnline;
  const isUnknown =
    (seat.closeCause === "lockedOut" && hasEffects) ||
    finalError(failure, hasEffects).reason === "OutcomeUnknown";
  return isUnknown && (seat.roles?.haveReturned === true || isStored);
}
