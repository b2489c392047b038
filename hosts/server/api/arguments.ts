/** Checks the arguments of a service's methods, which often come straight from a request. */
import { ProtocolError } from "../../../dsl/errors/errors.ts";
import { printable } from "../../../runtime/event/show.ts";
import { versionsOf } from "../../../runtime/session/open/versions.ts";
import type { AnyProtocol } from "../../../runtime/session/parties/requirements.ts";
import { isPlainObject } from "../../../runtime/value/plain.ts";
import { MAX_ROOM_NAME } from "../../wire/web-frames.ts";
import { COMPARABLE_USER, idFault, ownershipOf } from "../state/owner.ts";
import { userFault } from "../state/user-fault.ts";

const MAX_QUOTED_LENGTH = 80;
const MAX_REASON_LENGTH = 1000;

/** A service call that writes to the store, as error messages name it. */
export type WritingMethod = "start" | "answer" | "leave" | "reassignment" | "deletion";

export function invalidArgument(what: string, todo: string): ProtocolError {
  return new ProtocolError({ code: "InvalidInput", what, todo });
}

export function unknownSession(id: string): ProtocolError {
  return new ProtocolError({
    code: "InvalidInput",
    reason: "UnknownSession",
    what: `there is no session ${quoted(id)}`,
    todo: "Pass the id of a session that has been started and not forgotten, and whose retention has not passed",
  });
}

/** Returns the error for a call whose write may or may not have reached the store. */
export function unconfirmed(method: WritingMethod, when: string, cause?: unknown): ProtocolError {
  return new ProtocolError({
    code: "Storage",
    reason: "OutcomeUnknown",
    what: `the store has not confirmed the ${method} ${when}, but it may still count`,
    todo: "Repeat the call later: it counts at most once. The server's onError has the store's errors",
    cause,
  });
}

/** Rewords an error that followed a write, to say that the call may still have taken effect. */
export function afterWrite(method: WritingMethod, error: unknown): unknown {
  if (!(error instanceof ProtocolError)) return error;
  if (error.reason === "Closed") return unconfirmed(method, "before the service closed", error);
  return error.code === "Storage" ? unconfirmed(method, "before it failed", error) : error;
}

export function quoted(text: string): string {
  return printable(JSON.stringify(text.slice(0, MAX_QUOTED_LENGTH)));
}

/**
 * Returns an options object after rejecting unknown fields. A misspelt filter must not reveal
 * everybody's prompts.
 */
export function requireOptions(
  method: string,
  given: unknown,
  names: readonly string[],
): Readonly<Record<string, unknown>> {
  const todo = `Pass an object with some of these fields: ${names.join(", ")}`;
  if (!isPlainObject(given))
    throw invalidArgument(`the options of ${method} are not an object`, todo);
  const stray = Object.keys(given).find((name) => !names.includes(name));
  if (stray !== undefined) throw invalidArgument(`${method} has no option ${quoted(stray)}`, todo);
  return given;
}

/**
 * Requires a non-empty string of limited length. Lone surrogates are rejected, because different
 * ones would hash alike.
 */
export function requireText(name: string, value: unknown): string {
  const isText = typeof value === "string" && value !== "" && value.length <= MAX_ROOM_NAME;
  if (isText && !/\p{Cs}/u.test(value)) return value;
  throw invalidArgument(
    `the ${name} is missing or invalid`,
    `Pass a string of 1 to ${MAX_ROOM_NAME} characters`,
  );
}

export function optionalText(name: string, value: unknown): string | undefined {
  return value === undefined ? undefined : requireText(name, value);
}

export function requireRole(served: AnyProtocol, given: unknown): string {
  const role = requireText("role", given);
  if (versionsOf(served).some(({ roles }) => Object.hasOwn(roles, role))) return role;
  throw invalidArgument(
    `the protocol has no role ${quoted(role)}`,
    `Choose from these roles: ${Object.keys(served.roles).join(", ")}`,
  );
}

/**
 * Returns the hash of a user's id, by which the server compares users. Throws if the user has no
 * id.
 */
export function requireOwner(name: string, user: unknown): string {
  const { owner, hasId } = ownershipOf(user);
  if (owner !== undefined && hasId) return owner;
  throw invalidArgument(
    `${name} ${idFault(user) ?? "is missing or has no id that the server can compare"}`,
    `Pass ${COMPARABLE_USER}`,
  );
}

/** Like `requireOwner`, for a user who is given a role, and so must not merely resemble one. */
export function requireNewOwner(name: string, user: unknown): string {
  const owner = requireOwner(name, user);
  const fault = userFault(user);
  if (fault === undefined) return owner;
  throw invalidArgument(`${name} ${fault}`, `Pass ${COMPARABLE_USER}`);
}

/** Converts a cancellation's reason to well-formed text that is short enough for an event. */
export function reasonText(reason: unknown): string {
  try {
    return String(reason)
      .slice(0, MAX_REASON_LENGTH)
      .replace(/\p{Cs}/gu, "\uFFFD");
  } catch {
    throw invalidArgument("the reason is nested too deeply, or has no text form", "Pass a string");
  }
}
