/**
 * Helpers that inspect and compare the user code in a step (events, amounts, functions). The code
 * is a live value at run time and source text in the generator.
 */
import { secondsOf } from "./duration.ts";

/** The source text of `code`, where it has one. */
function textOf(code: unknown): string | undefined {
  if (typeof code === "string") return code;
  if (typeof code !== "object" || code === null || !("text" in code)) return undefined;
  return typeof code.text === "string" ? code.text : undefined;
}

/** Returns an event's declared name, or else the identifier that refers to it in the source. */
export function eventName(event: unknown): string | undefined {
  if (typeof event === "object" && event !== null && "name" in event) {
    return typeof event.name === "string" ? event.name : undefined;
  }
  // Drop the namespace: `events.Ask` becomes `Ask`.
  return textOf(event)?.replace(/^.*\./s, "");
}

/**
 * Returns whether `a` and `b` denote the same event. They must have the same name. An "implied"
 * event, which a step without `event` gets from its label and `schema`, must also have the same
 * schema.
 */
export function sameEvent(a: unknown, b: unknown): boolean {
  const name = eventName(a);
  return (
    a === b ||
    (name !== undefined && name === eventName(b) && impliedSchema(a) === impliedSchema(b))
  );
}

/**
 * Returns the normalized source of the `schema` of an implied event. Two branches can give the same
 * label different schemas.
 */
function impliedSchema(event: unknown): string | undefined {
  if (typeof event !== "object" || event === null || !("implied" in event)) return undefined;
  return textOf(event.implied)?.replaceAll(/,?\s*([)\]}])|\s+/g, "$1");
}

/**
 * Returns the value of a numeric or duration literal, or `undefined` for other code. A duration is
 * converted to epochs of one second.
 */
export function numberOf(code: unknown): number | undefined {
  if (typeof code === "number") return code;
  const text = textOf(code)?.replaceAll("_", "") ?? "";
  return /^-?[\d.]+(?:e\d+)?$/i.test(text) ? Number(text) : secondsOf(code);
}

/**
 * Formats an amount for display: the number, the parameter's name, or the function's source on one
 * line.
 */
export function amountText(amount: unknown): string {
  if (typeof amount === "number") return String(amount);
  return (textOf(amount) ?? "a function").replaceAll(/\s+/g, " ");
}

/** Returns whether two pieces of user code are the same value or have the same source text. */
export function sameCode(a: unknown, b: unknown): boolean {
  const text = textOf(a);
  return a === b || (text !== undefined && text === textOf(b));
}

/** Returns a map key that is equal for two pieces of code if `sameCode` holds for them. */
export function codeKey(code: unknown): unknown {
  return textOf(code) ?? code;
}

/** Decides whether two pieces of code, or two names, are the same. */
export type SameCode = (a: unknown, b: unknown) => boolean;
