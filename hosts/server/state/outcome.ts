/**
 * Stores a session's result or error in its manifest, from which any process can read it. The
 * manifest's `error` is the error of the roles. Its `ending` is a reason for which the server ended
 * the session, such as a cancellation. Its `cause` is the message of an error that the application
 * threw.
 */
import { ProtocolError } from "../../../dsl/errors/errors.ts";
import { present } from "../../../dsl/support/defined-fields.ts";
import type { ScriptsByRole } from "../../../runtime/monitor/local-types.ts";
import { concealed } from "../../../runtime/session/actions/own-error.ts";
import { withRan } from "../../../runtime/session/journal/ran.ts";
import { adviceAfterCancel } from "../../../runtime/session/run/cancel.ts";
import { restore } from "../../../runtime/value/snapshot.ts";
import { checkBeforeRepeat } from "../../../runtime/wait/aborts.ts";
import type { AbortCause } from "../../../runtime/wait/aborts.ts";
import { NEVER, isOpen, isWorkflow, ownParties } from "./manifest.ts";
import type { Change, Ending, Manifest, StoredError } from "./manifest.ts";
import { openPrompts } from "./inbox.ts";
import { isBlocked } from "./stall.ts";

/**
 * A session's result or error. Both are absent if the session completed without a result on the
 * server.
 */
export interface SessionOutcome {
  readonly result?: unknown;
  readonly error?: ProtocolError;
}

/** The fallback reason for an aborted session for which no error was stored. */
const UNEXPLAINED_ABORT: Ending = {
  reason: "Failed",
  why: "a party has aborted it, as its receipt shows",
};

export function withResult(result: string, field: "result" | "privateResult"): Change {
  return (manifest) => ({ ...manifest, [field]: result });
}

export function withError(error: ProtocolError): Change {
  return (manifest) => ({ ...manifest, error: storedError(error) });
}

/**
 * Stores a client's abort as the session's error. This is for a server that plays no role, and so
 * has no error of its own.
 */
export function withClientsAbort(cause: AbortCause): Change {
  const error = errorForAbort(cause);
  return (manifest) =>
    (manifest.error ?? manifest.ending) === undefined ? { ...manifest, error } : manifest;
}

/** Words a client's abort as the session's error. Its detail is the client's text, and so is quoted. */
export function errorForAbort({ reason, detail }: AbortCause): StoredError {
  const why =
    detail === undefined
      ? UNEXPLAINED_ABORT.why
      : `a party has aborted it, for the reason ${JSON.stringify(detail)}`;
  return { ...errorForEnding({ reason, why }), detail };
}

/** Stores the cause of a failure, unless one is already stored. */
export function withCause(cause: string | undefined): Change {
  return (manifest) =>
    cause === undefined || manifest.cause !== undefined ? manifest : { ...manifest, cause };
}

/** Returns the message of the application's error, if the session has ended without completing. */
export function failureCause(manifest: Manifest): string | undefined {
  return isOpen(manifest) || manifest.isCompleted === true ? undefined : manifest.cause;
}

/**
 * Converts an error for storage. All of the session's users can see it in the history, so anything
 * that an action threw is removed.
 */
function storedError(error: ProtocolError): StoredError {
  // The runtime words these errors itself, as for an exceeded loop limit. `concealed` would hide
  // their text only because they have no `reason`.
  const isSafeToShow = error.code === "Infeasible" && error.reason === undefined;
  const shown = isSafeToShow ? error : concealed(error);
  const { code, reason, detail, what, blamed, missing } = shown;
  const { step, role } = error.where;
  const todo =
    shown === error ? error.todo : "See the session's cause in service.list or aura sessions";
  return { code, reason, detail, what, todo, blamed, missing, step, role };
}

/**
 * Rewords a timeout to name the unanswered prompt, instead of devices and epochs. It applies only
 * to a workflow (a session that the application starts or answers) that timed out waiting for one
 * of the server's own parties.
 */
export function withPromptNamed(error: ProtocolError, manifest: Manifest): ProtocolError {
  const { code, reason, where, missing, blamed, cause } = error;
  const open = openPrompts(manifest).filter(({ party }) => missing.includes(party));
  const [prompt] = open.toSorted(
    ({ deadline: one = NEVER }, { deadline: other = NEVER }) => one - other,
  );
  // A race's timeout has a block's timeout as its cause. That block's prompts have already closed,
  // so name its step instead.
  const inner =
    cause instanceof ProtocolError && cause.code === code ? cause.where.step : undefined;
  const isServerPartyMissing = ownParties(manifest).some(({ id }) => missing.includes(id));
  if (code !== "Timeout" || reason !== "Timeout" || !isServerPartyMissing || !isWorkflow(manifest))
    return error;
  const what =
    prompt === undefined || inner !== undefined
      ? `the deadline passed without the messages that ${inner === undefined ? "this step" : `'${inner}'`} needs`
      : `the deadline passed while ${prompt.role} had not answered '${prompt.step}'`;
  return new ProtocolError({
    code: "Timeout",
    reason,
    what,
    todo: checkBeforeRepeat,
    where,
    missing,
    blamed,
    cause,
  });
}

/**
 * Marks the session as completed, or stores the error that best explains its failure. That is its
 * ending, unless the roles' stored error has another reason. Next come the stored error and the
 * ledger's.
 * @param end how the server's roles ended, according to the ledger
 */
export function withOutcome(
  manifest: Manifest,
  end: "completed" | ProtocolError | undefined,
): Manifest {
  if (end === "completed") return { ...manifest, isCompleted: true, error: undefined };
  const { ending, error } = manifest;
  const isExplainedByEnding =
    ending !== undefined && ending.reason === (error?.reason ?? ending.reason);
  const cause = isExplainedByEnding ? errorForEnding(ending) : (error ?? (end && storedError(end)));
  return {
    ...manifest,
    result: undefined,
    privateResult: undefined,
    error: cause ?? errorForEnding(UNEXPLAINED_ABORT),
  };
}

export function errorForEnding({ code = "Aborted", reason, why }: Ending): StoredError {
  const what = `the session has ended: ${why}`;
  const detail = reason === "Cancelled" ? why : undefined;
  return { code, reason, detail, what, todo: checkBeforeRepeat, blamed: [], missing: [] };
}

/**
 * Returns true once the outcome cannot change. An ending alone is not enough, because a
 * cancellation can come too late for a role that runs in another process.
 */
export function isDecided(manifest: Manifest): boolean {
  // The party `"server"` has completed. Family members that still run on the server cannot change
  // that.
  if (manifest.isCompleted === true && !manifest.isDone) return true;
  return (
    !isOpen(manifest) && (manifest.isDone || manifest.isOpened !== true || isBlocked(manifest))
  );
}

/** Reads the result or error of a session that is decided or not open. It omits a private result. */
export function outcomeOf(
  manifest: Manifest,
  protocol: string,
  scripts: ScriptsByRole = {},
): SessionOutcome {
  const { isCompleted, result } = manifest;
  const failure = isCompleted === true ? undefined : (manifest.error ?? unrecordedError(manifest));
  if (failure === undefined) return result === undefined ? {} : { result: restore(result) };
  const { step, role, ...rest } = failure;
  const todo = failure.reason === "Cancelled" ? adviceAfterCancel(scripts) : failure.todo;
  const where = { protocol, ...present({ step, role }) };
  return { error: withRan(new ProtocolError({ ...rest, todo, where }), manifest.ran) };
}

/** Derives an error for a session whose roles stored none, as in earlier releases. */
function unrecordedError(manifest: Manifest): StoredError | undefined {
  const { ending, isAborted, isDone, isOpened, seats } = manifest;
  if (isAborted === true) return errorForEnding(ending ?? UNEXPLAINED_ABORT);
  const hasEveryoneFinished =
    isDone && isOpened === true && seats.every((seat) => seat.isDone === true);
  return ending === undefined || hasEveryoneFinished ? undefined : errorForEnding(ending);
}
