/** Classifies the errors with which a server party's roles fail. */
import { ProtocolError } from "../../../dsl/errors/errors.ts";
import { thrownCause } from "../../../runtime/session/actions/own-error.ts";
import { causeOf } from "../../../runtime/session/journal/cause.ts";

/**
 * The roles could not be resumed, because the application's `actions` or `inputs` failed or the
 * journal is unusable. They have not ended.
 */
export class ResumeFailure extends Error {}

/** The error codes that a client or a person can cause. */
const CLIENT_FAULT_CODES: ReadonlySet<string> = new Set(["Aborted", "Timeout", "Rejected"]);
/** The reasons that put an error down to the server's own actions, whatever its code. */
const SERVER_FAULT_REASONS: ReadonlySet<unknown> = new Set(["ActionFailed", "OutcomeUnknown"]);

export function resumeFailure(cause: unknown): ResumeFailure {
  return cause instanceof ResumeFailure ? cause : new ResumeFailure(causeOf(cause), { cause });
}

/** Unwraps a `ResumeFailure` to the application's own error, if it has one. */
export function thrownBy(failure: unknown): unknown {
  return failure instanceof ResumeFailure ? (failure.cause ?? failure) : failure;
}

/**
 * Returns true if a client or a person caused the error, so that it needs no warning. A timeout
 * that has an error of the application as its cause is not routine.
 */
export function isRoutine(failure: unknown): boolean {
  return (
    failure instanceof ProtocolError &&
    CLIENT_FAULT_CODES.has(failure.code) &&
    !SERVER_FAULT_REASONS.has(failure.reason) &&
    (failure.reason !== "Timeout" || thrownCause(failure) === undefined)
  );
}

/**
 * Returns true if a family member's error also fails the lead party, which plays the server's
 * single roles and then reports the error itself.
 */
export function reachesLead(failure: unknown): boolean {
  return failure instanceof ProtocolError && ["Aborted", "Infeasible"].includes(failure.code);
}
