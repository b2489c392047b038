/** The text of an application's error, as it is stored for the operator. */
import { printable } from "../../event/show.ts";

const MAX_CAUSE_LENGTH = 500;

export function causeOf(error: unknown): string {
  const text: unknown = typeof error === "string" ? error : Reflect.get(Object(error), "message");
  if (typeof text !== "string" || text === "") return "an error without a message";
  return printable(text.slice(0, MAX_CAUSE_LENGTH)).replace(/\.$/, "");
}

/** Stands in for an error of `actions`, `inputs` or `save` that the host has reported. Its `cause` is that error. */
export class Reported extends Error {}

/** A cause is the application's error, often about a connection. It may have been cut off before the `@`. */
export function withoutPasswords(text: string): string {
  return text
    .replaceAll(/(:\/\/[^\s:/]*:)(?:\S*(?=@)|(?!\d+\b)\S+$)/g, "$1…")
    .replaceAll(/((?:password|secret|token|key)=)(?:'[^']*'?|[^\s&]+)/gi, "$1…");
}
