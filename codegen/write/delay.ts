/**
 * Prints the `delay` field of a waiting instruction, and finds the user's code inside it. The delay
 * is the time that a role adds to its deadline for earlier steps which it does not see. If p has a
 * day to send to q, and q then sends to r, r starts to wait at once and must allow for that day. A
 * delay is an expression over such timeouts, which can be the user's functions of the params.
 */
import type { SourceCode } from "../read/source.ts";
import { isCode, quoted, sourceOf } from "../read/option-text.ts";
import type { Written } from "./layout.ts";

/**
 * Converts the value of an instruction's field to its printable form. The value can be user code, a
 * literal, or nested lists and records of those, as a delay expression is.
 */
export function writtenValue(delay: unknown): Written {
  if (isCode(delay) || typeof delay !== "object" || delay === null) return sourceOf(delay);
  if (Array.isArray(delay)) {
    const values = delay.map(writtenValue);
    // Put each of several dates on its own line, as a formatter would.
    return delay.every(isDateDelay) ? { items: values.map((value) => ({ value })) } : { values };
  }
  return {
    fields: Object.entries(delay).map(([name, part]) => [writtenName(name), writtenValue(part)]),
  };
}

/**
 * Returns whether `part` is a `DateDelay`: a delay measured from the time that a step's `until`
 * gives.
 */
function isDateDelay(part: unknown): boolean {
  return typeof part === "object" && part !== null && "date" in part;
}

/**
 * Returns `name` as a property key. The name of a date can have a number after a space, as in
 * `Close 2`, and then needs quotes.
 */
export function writtenName(name: string): string {
  return name.includes(" ") ? quoted(name) : name;
}

/** Returns the pieces of user code in a field of an instruction, at any depth. */
export function codeIn(value: unknown): readonly SourceCode[] {
  if (isCode(value)) return [value];
  return typeof value === "object" && value !== null ? Object.values(value).flatMap(codeIn) : [];
}
