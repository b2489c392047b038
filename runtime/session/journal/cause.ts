/**
 * Turns an application's error into a short text without passwords, which is stored for the
 * operator.
 */
import { ProtocolError } from "../../../dsl/errors/errors.ts";
import { printable } from "../../event/show.ts";

const MAX_CAUSE_LENGTH = 500;
const MAX_DEPTH = 4;
const MAX_INNER_ERRORS = 3;

/** Returns the text that is stored for an error. It is never empty. */
export function causeOf(error: unknown): string {
  return tidied(errorText(error)) || "an error without a message";
}

function tidied(text: string): string {
  return printable(text).replace(/\.$/, "");
}

/**
 * Returns the error's message or code, followed by those of its inner errors. Other fields may be
 * secret, and are not read.
 */
export function errorText(error: unknown, enclosing: readonly unknown[] = []): string {
  if (error === undefined || enclosing.length > MAX_DEPTH || enclosing.includes(error)) return "";
  const own = messageOf(error).slice(0, MAX_CAUSE_LENGTH);
  const inner = innerText(error, enclosing);
  if (inner === "") return own;
  // Truncate a long message, such as a failed query, to leave room for its cause.
  const room = Math.max(MAX_CAUSE_LENGTH / 2, MAX_CAUSE_LENGTH - `: ${inner}`.length);
  const start = withoutPasswords(own).slice(0, room).replace(/\.$/, "");
  return (start === "" ? inner : `${start}: ${inner}`).slice(0, MAX_CAUSE_LENGTH);
}

/** Returns the texts of the inner errors, except those that the outer message repeats. */
export function innerText(error: unknown, enclosing: readonly unknown[] = []): string {
  const own = tidied(messageOf(error).slice(0, MAX_CAUSE_LENGTH));
  const texts = innerErrors(error)
    .map((each) => errorText(each, [...enclosing, error]))
    .filter((text) => !own.includes(tidied(text)));
  return [...new Set(texts)].map(withoutPasswords).join("; ").slice(0, MAX_CAUSE_LENGTH);
}

function messageOf(error: unknown): string {
  const message = typeof error === "string" ? error : fieldOf(error, "message");
  if (typeof message === "string" && message !== "") return message;
  return ["status", "statusCode", "code"]
    .flatMap((name) => {
      const value = fieldOf(error, name);
      return typeof value === "string" || typeof value === "number" ? `${name} ${value}` : [];
    })
    .join(", ");
}

function innerErrors(error: unknown): readonly unknown[] {
  // Do not read the cause of a `ProtocolError`, which is where it keeps private text.
  if (error instanceof ProtocolError) return [];
  const errors = fieldOf(error, "errors");
  const listed: readonly unknown[] = Array.isArray(errors) ? errors.slice(0, MAX_INNER_ERRORS) : [];
  return [fieldOf(error, "cause"), fieldOf(error, "error"), ...listed];
}

/** Reads a field of an error. A getter that throws counts as a missing field. */
function fieldOf(error: unknown, name: string): unknown {
  try {
    return Reflect.get(Object(error), name);
  } catch {
    return undefined;
  }
}

/**
 * Wraps an error of `actions`, `inputs` or `save` that the host has already reported. Its `cause`
 * is that error.
 */
export class Reported extends Error {}

/**
 * Masks passwords in URLs and `key=value` pairs, which connection errors often contain. It also
 * handles a URL that was truncated before the `@`.
 */
export function withoutPasswords(text: string): string {
  return text
    .replaceAll(/(:\/\/[^\s:/]*:)(?:\S*(?=@)|(?!\d+\b)\S+$)/g, "$1…")
    .replaceAll(/((?:password|secret|token|key)=)(?:'[^']*'?|[^\s&]+)/gi, "$1…");
}
