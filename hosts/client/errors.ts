/** The errors of `connect`. Control characters in text from the server are made printable. */
import { ProtocolError } from "../../dsl/errors/errors.ts";
import { reasonNamed } from "../../dsl/errors/reasons.ts";
import { printable } from "../../runtime/event/show.ts";
import { CHECK_FIRST, CONNECT_AGAIN } from "../wire/advice.ts";
import type { Frame } from "../wire/web-frames.ts";

const RESUME = "Call connect again with the same folder and params to resume the session";
/** The error reasons which mean that the client did not see how the session ended on the server. */
const OUTCOME_UNSEEN_REASONS: ReadonlySet<unknown> = new Set([
  "Disconnected",
  "ServerRestarted",
  "ServerClosing",
]);
/** The error codes that report the end of a session. */
const ENDINGS: ReadonlySet<string> = new Set(["Aborted", "Timeout", "Rejected"]);

export function invalid(what: string, todo: string, cause?: unknown): ProtocolError {
  return new ProtocolError({ code: "InvalidInput", what, todo, cause });
}

/**
 * Converts a failure to the error that the run rejects with. If side effects are possible and the
 * session ended early, the error advises checking the outcome before retrying. If the client also
 * missed how the session ended on the server, the reason becomes `OutcomeUnknown`.
 * @param mayHaveActed true if a `once` action (one that must not be repeated) or the server's
 * `save` may have begun
 */
export function finalError(error: unknown, mayHaveActed: boolean): ProtocolError {
  if (!(error instanceof ProtocolError))
    return invalid(
      "connect failed because an argument or the platform threw an exception",
      "See this error's cause",
      error,
    );
  const { code, reason, detail, what, where, blamed, missing, cause } = error;
  const isOutcomeUnseen = OUTCOME_UNSEEN_REASONS.has(reason);
  if (!mayHaveActed || !(isOutcomeUnseen || ENDINGS.has(code))) return error;
  const rest = { detail, what, where, blamed, missing, cause, todo: CHECK_FIRST };
  return new ProtocolError({ ...rest, code, reason: isOutcomeUnseen ? "OutcomeUnknown" : reason });
}

/** Converts the server's refusal frame to an error. */
export function refused({ code, reason, what, todo }: Frame<"refusal">): ProtocolError {
  return new ProtocolError({
    code,
    reason: reasonNamed(reason) ?? "Failed",
    what: printable(what),
    todo: printable(todo),
  });
}

export function cancelled({ reason }: AbortSignal): ProtocolError {
  return new ProtocolError({
    code: "Aborted",
    reason: "Cancelled",
    detail: typeof reason === "string" ? reason : undefined,
    what: "the session was cancelled before the server answered",
    todo: CONNECT_AGAIN,
  });
}

export function slowHandshake(seconds: number): ProtocolError {
  return new ProtocolError({
    code: "InvalidState",
    reason: "HandshakeTimeout",
    what: `the handshake timed out: the server did not admit this client within ${seconds} s`,
    todo: "Check the server and its authenticate, or raise handshakeTimeout",
  });
}

export function invalidMessage(kind: "event" | "roster"): ProtocolError {
  return new ProtocolError({
    code: "NotAdmitted",
    what: `the server sent an invalid ${kind}`,
    todo: "Check the URL, and connect with TLS",
  });
}

/**
 * Stands in for the answer of a server that is too old. It is temporary, because the session is
 * unharmed, and the next connection may reach an upgraded process.
 */
export const OLDER_SERVER: Frame<"refusal"> = {
  type: "refusal",
  code: "Outdated",
  reason: "Outdated",
  what: "the server has a version of aura-choreography before 0.5",
  todo: "Upgrade the server",
  isTemporary: true,
};

/**
 * The error for a stored session whose protocol version the client does not have.
 * @param hasBegun true if the stored session may have had a side effect
 */
export function otherVersion(protocol: string, hasBegun: boolean): ProtocolError {
  return new ProtocolError({
    code: "Outdated",
    what: `the stored session runs another version of ${protocol}, and was ended`,
    todo: `${hasBegun ? CHECK_FIRST : CONNECT_AGAIN}. To finish such sessions, pass their version with withVersions`,
  });
}

/** The error of a run that was closed, and whose session stays in its folder to be resumed. */
export function paused(): ProtocolError {
  return new ProtocolError({
    code: "Aborted",
    reason: "Paused",
    what: "the run was closed",
    todo: RESUME,
  });
}

/** The error of a run whose session another page has taken over, and has since removed. */
export function endedElsewhere(): ProtocolError {
  return new ProtocolError({
    code: "Aborted",
    reason: "TakenOver",
    what: "another page has taken this session over and ended it, or has deleted its folder",
    todo: "Find out from the server how it ended. The same call now starts a new session",
  });
}

/**
 * The error for a client without a folder whose login fails in mid-session. The session continues
 * on the server, and the client cannot learn its outcome.
 */
export function lockedOutError({ code, what, todo, cause }: ProtocolError): ProtocolError {
  const reason = "OutcomeUnknown";
  return new ProtocolError({ code, reason, what, todo: `${todo}. ${CHECK_FIRST}`, cause });
}

/** The error of `run.stored()` if the server has no store. */
export function noStore(): ProtocolError {
  return new ProtocolError({
    code: "InvalidState",
    what: "the server stores no sessions",
    todo: "Pass store to serve, or await the run's result",
  });
}

/** Adds advice on resuming to an error after which the session is still stored in its folder. */
export function withResumeAdvice({
  code,
  reason,
  what,
  todo,
  cause,
}: ProtocolError): ProtocolError {
  const advice = [CONNECT_AGAIN, CHECK_FIRST].includes(todo) ? RESUME : `${todo}. ${RESUME}`;
  return new ProtocolError({ code, reason, what, todo: advice, cause });
}

/**
 * The error for a client that has aborted a stream (an unbounded loop), if the server has not
 * acknowledged the abort in time.
 */
export function undeliveredEndError(): ProtocolError {
  return new ProtocolError({
    code: "Aborted",
    reason: "Disconnected",
    what: "this client has ended the stream, but the server has not received that and is still running it",
    todo: "Check the connection",
  });
}
