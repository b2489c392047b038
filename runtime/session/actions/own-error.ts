/** Limits the information that peers get from an error thrown by a user's function. */
import { ProtocolError } from "../../../dsl/errors/errors.ts";
import type { ErrorPlace, ProtocolErrorReason } from "../../../dsl/errors/errors.ts";
import { acrossCopies } from "../../../dsl/support/across-copies.ts";
import { peerText } from "../../event/peer-text.ts";
import { causeOf } from "../journal/cause.ts";

/**
 * The reasons that a `ProtocolError` thrown by a user's function may keep. Any other may come from
 * another session that the function ran, and would be false of this session. A peer that read
 * `ServerFull`, for example, would retry and repeat the function's side effects.
 */
const REASONS_PASSED_ON = new Set<ProtocolErrorReason | undefined>([
  "Declined",
  "Rejected",
  "Outdated",
  "Failed",
]);

/** The `ProtocolError`s that users' functions have thrown, shared by all copies of this package. */
const userErrors = acrossCopies("thrown.1", new WeakSet<ProtocolError>());

/**
 * Rethrows the error of a user's function, and marks it for {@link isUserError}. A `ProtocolError`
 * keeps its code, but gets the reason `ActionFailed` unless its reason is in `REASONS_PASSED_ON`.
 */
export function rethrowUserError(cause: unknown): never {
  if (!(cause instanceof ProtocolError)) throw cause;
  userErrors.add(cause);
  if (REASONS_PASSED_ON.has(cause.reason)) throw cause;
  const { code, what, todo, where, blamed, missing } = cause;
  throw new ProtocolError({
    code,
    reason: "ActionFailed",
    what,
    todo,
    where,
    blamed,
    missing,
    cause,
  });
}

const ACCEPT_ADVICE =
  "to reject an invalid message, catch the error and return rejected(reason, detail)";

/** For each error that `rethrowAcceptError` has made, the sentence that names the message's author. */
const acceptErrors = new WeakMap<ProtocolError, string>();

/**
 * Rethrows the error of an `accept` as the cause of one that names the message's author. It blames
 * nobody, because the check may have failed for a reason of its own, such as a database outage.
 */
export function rethrowAcceptError(cause: unknown, author: string, where: ErrorPlace): never {
  const own = cause instanceof ProtocolError ? cause : undefined;
  if (own?.reason === "Declined") rethrowUserError(own);
  const sentence = `accept threw on the message that ${peerText(author)} sent at ${where.step}`;
  if (own !== undefined) userErrors.add(own);
  const isPassedOn = REASONS_PASSED_ON.has(own?.reason);
  const error = new ProtocolError({
    code: own?.code ?? "ActionFailed",
    reason: isPassedOn ? own?.reason : "ActionFailed",
    detail: isPassedOn ? own?.detail : undefined,
    what: own?.what ?? sentence,
    todo: `${own === undefined ? "See this error's cause" : `${own.todo} (${sentence})`.trim()}; ${ACCEPT_ADVICE}`,
    where,
    blamed: own?.blamed ?? [],
    missing: own?.missing ?? [],
    cause,
  });
  acceptErrors.set(error, sentence);
  throw error;
}

/** Returns the value that the user's function threw, without the error that names a message's author. */
export function originalError(error: unknown): unknown {
  return error instanceof ProtocolError && acceptErrors.has(error) ? error.cause : error;
}

/** Adds the message's author and the advice to `text`, if an `accept` threw `error`. It quotes nothing of that error. */
export function withAuthor(text: string, error: unknown): string {
  const sentence = error instanceof ProtocolError ? acceptErrors.get(error) : undefined;
  return sentence === undefined ? text : `${text} (${sentence}; ${ACCEPT_ADVICE})`;
}

/** Returns advice for the author of a protocol, if an `accept` threw `error`. */
export function acceptAdvice(error: ProtocolError | undefined): string | undefined {
  if (error === undefined || !acceptErrors.has(error)) return undefined;
  return `An accept threw at ${error.where.step}: ${ACCEPT_ADVICE}`;
}

/**
 * Checks whether an error came from a user's function, and not from the runtime itself. Anything
 * that is not a `ProtocolError` counts as the user's.
 */
export function isUserError(error: unknown): boolean {
  if (!(error instanceof ProtocolError) || acceptErrors.has(error)) return true;
  return [error, error.cause].some((each) => each instanceof ProtocolError && userErrors.has(each));
}

/**
 * Returns the version of an error that another party may read. The runtime's errors with a reason,
 * such as aborts and timeouts, are unchanged. A user's error, or one whose reason is absent or
 * `ActionFailed`, keeps only its code and reason: it may quote private text from a user's function,
 * that function's result or this device's storage.
 */
export function concealed(error: ProtocolError): ProtocolError {
  const { code, reason } = error;
  if (!isUserError(error) && reason !== undefined && reason !== "ActionFailed") return error;
  return new ProtocolError({ code, reason, what: "its role failed", todo: "" });
}

/** Returns the text of the application's error behind a role's failure, if there is one. */
export function thrownCause(failure: unknown): string | undefined {
  if (!(failure instanceof ProtocolError)) return causeOf(failure);
  const { cause, reason, what } = failure;
  if (userErrors.has(failure)) return causeOf(what);
  // Skip a cancellation's `cause`, which only repeats its reason.
  if (cause !== undefined && cause !== failure.detail) return thrownCause(cause);
  return reason === undefined || reason === "ActionFailed" ? causeOf(what) : undefined;
}
