/** Sorts the errors with which a party's roles fail. */
import { ProtocolError } from "../../../dsl/errors/errors.ts";
import { thrownCause } from "../../../runtime/session/actions/own-error.ts";
import { causeOf } from "../../../runtime/session/journal/cause.ts";

/** The application's `actions` or `inputs` have failed, or the journal cannot be used. The roles have not ended. */
export class ResumeFailure extends Error {}

const CLIENT_FAULTS: ReadonlySet<string> = new Set(["Aborted", "Timeout", "Rejected"]);
const OWN_FAULTS: ReadonlySet<unknown> = new Set(["ActionFailed", "OutcomeUnknown"]);

export function resumeFailure(cause: unknown): ResumeFailure {
  return cause instanceof ResumeFailure ? cause : new ResumeFailure(causeOf(cause), { cause });
}

/** The application's own error, if there is one. */
export function thrownBy(failure: unknown): unknown {
  return failure instanceof ResumeFailure ? (failure.cause ?? failure) : failure;
}

/** Whether a client or a person has caused the error, so that it is worth no warning. */
export function isRoutine(failure: unknown): boolean {
  return (
    failure instanceof ProtocolError &&
    CLIENT_FAULTS.has(failure.code) &&
    !OWN_FAULTS.has(failure.reason) &&
    (failure.reason !== "Timeout" || thrownCause(failure) === undefined)
  );
}

/** Whether the lead fails with the same error as a member, and so reports it. */
export function reachesLead(failure: unknown): boolean {
  return failure instanceof ProtocolError && ["Aborted", "Infeasible"].includes(failure.code);
}
