/** What compensation tells the application, through `onError`. */
import { ProtocolError } from "../../../dsl/errors.ts";
import type { Session } from "../../event/session.ts";
import { loggable } from "../../value/loggable.ts";
import type { Doubt } from "../journal/doubt.ts";
import type { Orphan } from "../journal/orphan.ts";

/** @param hasFailed whether the doubt is about the whole session, and not about an optional call or message */
export function inDoubt(doubt: Doubt, hasFailed: boolean): ProtocolError {
  const { session, role, steps, missing } = doubt;
  const error = new ProtocolError({
    code: "Aborted",
    reason: "InDoubt",
    what: hasFailed
      ? `session ${session.id} failed here, but ${missing.join(", ")} may have completed it, so ${labelsOf(steps)} cannot be undone yet`
      : `no record of ${missing.join(", ")} shows yet whether session ${session.id} counts ${labelsOf(steps)}, which must otherwise be undone`,
    todo: "Keep this device open until they are back online; if one is gone for good, call doubtOf(error).settle",
    where: { protocol: session.protocol, role },
    missing,
  });
  // Its steps hold answers, which loggers must not print.
  return Object.defineProperty(error, "doubt", {
    value: loggable({ ...doubt, steps: steps.map((step) => loggable(step)) }),
  });
}

/** @param session the role's own, or that of an optional call */
export function completedElsewhere(orphan: Orphan, session: Session): ProtocolError {
  return about(orphan, {
    reason: "CompletedElsewhere",
    what: `session ${session.id} failed here but counts as completed, so the action with the idempotency key ${orphan.idempotencyKey} was not undone`,
    todo: "Treat the session as successful, and get its result from another participant",
  });
}

export function undecided(orphan: Orphan): ProtocolError {
  return about(orphan, {
    reason: "InDoubt",
    what: `the decision on session ${orphan.session.id} did not arrive in time, so its steps went to onOrphan and were not undone`,
    todo: "Ask the server how the session ended",
  });
}

export function unsettled(orphan: Orphan): ProtocolError {
  return about(orphan, {
    reason: "OutcomeUnknown",
    what: `no record shows whether session ${orphan.session.id} counts the action with the idempotency key ${orphan.idempotencyKey}, so it was not undone`,
    todo: "Ask the other participants, and undo the action if none has used it",
  });
}

export function undoFailed(orphan: Orphan, cause: unknown, isRetried: boolean): ProtocolError {
  return about(orphan, {
    reason: "Orphaned",
    what: `the undo of the action with the idempotency key ${orphan.idempotencyKey} failed, in session ${orphan.session.id}`,
    todo: isRetried
      ? "See this error's cause; it will be called again"
      : "See this error's cause, and undo the side effect another way",
    cause,
  });
}

type Wording = Pick<ProtocolError, "reason" | "what" | "todo"> & { readonly cause?: unknown };

/** The answer may be private, so it is in a property that loggers do not print. */
function about(orphan: Orphan, { reason, ...wording }: Wording): ProtocolError {
  const { session, role, step } = orphan;
  const where = { protocol: session.protocol, role, step };
  const error = new ProtocolError({ code: "Aborted", reason, ...wording, where });
  return Object.defineProperty(error, "orphan", { value: loggable(orphan) });
}

function labelsOf(steps: readonly Orphan[]): string {
  return [...new Set(steps.map(({ step }) => step))].join(", ");
}
