/**
 * Builds the errors that `onError` receives when a side effect was not undone, or cannot be yet.
 * Most carry an `orphan` property, which describes the action and has its answer.
 */
import { ProtocolError } from "../../../dsl/errors/errors.ts";
import type { Session } from "../../event/session.ts";
import { loggable } from "../../value/loggable.ts";
import type { Doubt } from "../journal/doubt.ts";
import { loggableOrphan } from "../journal/orphan.ts";
import type { Orphan } from "../journal/orphan.ts";
import type { Question } from "./fate.ts";

/**
 * Builds the error for side effects that can be neither kept nor undone until silent peers send
 * their records. `subject` is the open question: whether the session completed, a commit point was
 * sent, or an optional step was used.
 */
export function inDoubtError(doubt: Doubt, subject: Question): ProtocolError {
  const { session, role, steps, missing } = doubt;
  const settle: Doubt["settle"] = (given) => {
    if (!["keep", "undo"].includes(given)) throw new TypeError('settle takes "keep" or "undo"');
    doubt.settle(given);
  };
  const error = new ProtocolError({
    code: "Aborted",
    reason: "InDoubt",
    what: {
      session: `session ${session.id} failed here, but ${missing.join(", ")} may have completed it, so ${labelsOf(steps)} cannot be undone yet`,
      commit: `session ${session.id} has failed, but ${missing.join(", ")} may have sent a commit point that makes ${labelsOf(steps)} final`,
      count: `no record from ${missing.join(", ")} shows yet whether session ${session.id} used ${labelsOf(steps)}, which must otherwise be undone`,
    }[subject],
    todo: "Keep this device open until they are back online; if one is permanently lost, call doubtOf(error).settle",
    where: { protocol: session.protocol, role },
    missing,
  });
  // The doubt is not enumerable, because its steps hold answers that loggers must not print.
  return Object.defineProperty(error, "doubt", {
    value: loggable({ ...doubt, settle, steps: steps.map((step) => loggableOrphan(step)) }),
  });
}

/**
 * Builds the error for an action that was kept because its session completed on another device.
 * @param session the role's own session, or that of an optional call
 */
export function completedElsewhereError(orphan: Orphan, session: Session): ProtocolError {
  return orphanError(orphan, {
    reason: "CompletedElsewhere",
    what: `session ${session.id} failed here but counts as completed, so the action with the idempotency key ${orphan.idempotencyKey} was not undone`,
    todo: "Treat the session as successful, and get its result from another participant",
  });
}

/**
 * Builds the error for a session whose server's decision did not arrive in time, so that its steps
 * went to `onOrphan`.
 */
export function noServerDecisionError(orphan: Orphan): ProtocolError {
  return orphanError(orphan, {
    reason: "InDoubt",
    what: `the decision on session ${orphan.session.id} did not arrive in time, so its steps went to onOrphan and were not undone`,
    todo: "Ask the server how the session ended",
  });
}

/**
 * Builds the error for an action that was kept because no record shows whether its optional call or
 * message was used.
 */
export function outcomeUnknownError(orphan: Orphan): ProtocolError {
  return orphanError(orphan, {
    reason: "OutcomeUnknown",
    what: `no record shows whether session ${orphan.session.id} counts the action with the idempotency key ${orphan.idempotencyKey}, so it was not undone`,
    todo: "Ask the other participants, and undo the action if none has used it",
  });
}

/** Builds the error for an `undo` that threw or did not return in time. */
export function undoFailedError(orphan: Orphan, cause: unknown, isRetried: boolean): ProtocolError {
  return orphanError(orphan, {
    reason: "Orphaned",
    what: `the undo of the action with the idempotency key ${orphan.idempotencyKey} failed, in session ${orphan.session.id}`,
    todo: isRetried
      ? "See this error's cause; it will be called again"
      : "See this error's cause, and undo the side effect another way",
    cause,
  });
}

/** Builds the error for steps that cannot be undone because the journal cannot be written. */
export function journalFailedError(
  { session, role }: Pick<Orphan, "session" | "role">,
  cause: unknown,
): ProtocolError {
  return new ProtocolError({
    code: "Storage",
    reason: "Orphaned",
    what: `the steps of session ${session.id} cannot be undone, because its journal cannot be written`,
    todo: "See this error's cause, and open the device again to continue",
    where: { protocol: session.protocol, role, step: "undo" },
    cause,
  });
}

type Wording = Pick<ProtocolError, "reason" | "what" | "todo"> & { readonly cause?: unknown };

/**
 * Builds an error about an orphan, a side effect that is neither in a result nor undone. The
 * action's answer may be private, so it is in a property that loggers do not print.
 */
function orphanError(orphan: Orphan, { reason, ...wording }: Wording): ProtocolError {
  const { session, role, step } = orphan;
  const where = { protocol: session.protocol, role, step };
  const error = new ProtocolError({ code: "Aborted", reason, ...wording, where });
  return Object.defineProperty(error, "orphan", { value: loggableOrphan(orphan) });
}

function labelsOf(steps: readonly Orphan[]): string {
  return [...new Set(steps.map(({ step }) => step))].join(", ");
}
