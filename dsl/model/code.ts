/** What can be known of an author's event, span or function, as a live value or as source text. */
import { secondsOf } from "./duration.ts";

/** The source text of `code`, where it has one. */
function textOf(code: unknown): string | undefined {
  if (typeof code === "string") return code;
  if (typeof code !== "object" || code === null || !("text" in code)) return undefined;
  return typeof code.text === "string" ? code.text : undefined;
}

/** The name of an event: its own, or the name that the source has for it. */
export function eventName(event: unknown): string | undefined {
  if (typeof event === "object" && event !== null && "name" in event) {
    return typeof event.name === "string" ? event.name : undefined;
  }
  // `events.Ask` is the event `Ask` of a module.
  return textOf(event)?.replace(/^.*\./s, "");
}

/** Whether two pieces of code are one event. */
export function sameEvent(a: unknown, b: unknown): boolean {
  const name = eventName(a);
  return (
    a === b ||
    (name !== undefined && name === eventName(b) && impliedSchema(a) === impliedSchema(b))
  );
}

/** The schema of an event that its step implies: two branches can give one label two schemas. */
function impliedSchema(event: unknown): string | undefined {
  if (typeof event !== "object" || event === null || !("implied" in event)) return undefined;
  return textOf(event.implied)?.replaceAll(/,?\s*([)\]}])|\s+/g, "$1");
}

/** The number that is written, if it is one. A duration counts in epochs of one second. */
export function numberOf(code: unknown): number | undefined {
  if (typeof code === "number") return code;
  const text = textOf(code)?.replaceAll("_", "") ?? "";
  return /^-?[\d.]+(?:e\d+)?$/i.test(text) ? Number(text) : secondsOf(code);
}

/** An amount for a reader: the number, the parameter's name, or the function's source on one line. */
export function amountText(amount: unknown): string {
  if (typeof amount === "number") return String(amount);
  return (textOf(amount) ?? "a function").replaceAll(/\s+/g, " ");
}

/** Whether two pieces of an author's code are one: the same value, or source of the same text. */
export function sameCode(a: unknown, b: unknown): boolean {
  const text = textOf(a);
  return a === b || (text !== undefined && text === textOf(b));
}

/** Equal for the pieces of code that are the same. */
export function codeKey(code: unknown): unknown {
  return textOf(code) ?? code;
}

/** Decides whether two pieces of code, or two names, are the same. */
export type SameCode = (a: unknown, b: unknown) => boolean;
