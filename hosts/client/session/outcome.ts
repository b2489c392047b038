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
export function errorFor(seat: ClientSeat, thrown: unknown): ProtocolError {
  const roles = seat.roles;
  const hasOthersActions = seat.options.room !== undefined || seat.stored?.roster !== undefined;
  const mayHaveActed =
    roles?.party.session !== undefined &&
    (seat.hasEffects !== false ||
      roles.host.settlement.hasBegun ||
      (hasOthersActions && hasOnceStep(Object.values(seat.protocol.scripts))));
  if (mayHaveActed && seat.closeCause === "lockedOut" && seat.failure)
    return lockedOutError(seat.failure);
  // Prefer a recorded abort or a missing version to the connection's failure, because they explain
  // more.
  const isExplained = seat.cancelAbortGrace !== undefined || seat.run === "declining";
  return finalError(isExplained ? thrown : (seat.failure ?? thrown), mayHaveActed);
}

/** Throws unless the ledger shows that the server's roles have completed. */
export function requireServerCompleted(seat: ClientSeat): void {
  const end = seat.roles?.serverEnd;
  if (end === "completed") return;
  if (!seat.link.isPeerDone) throw seat.failure ?? cancelled(seat.options.signal);
  throw end ?? serverFailure();
}

/**
 * Returns the server's state for the outcome rule, for use when no record shows how the server
 * ended.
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
