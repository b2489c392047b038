/**
 * Prints the `delay` field of a waiting instruction, and finds the user's code inside it. The delay
 * is the time that a role adds to its deadline for earlier steps which it does not see.
 */
import type { SourceCode } from "../read/source.ts";
import { isCode, quoted, sourceOf } from "../read/option-text.ts";
import type { Written } from "./layout.ts";

/** Converts an amount, or a nested list or record of amounts, to its printable form. */
export function writtenDelay(delay: unknown): Written {
  if (isCode(delay) || typeof delay !== "object" || delay === null) return sourceOf(delay);
  if (Array.isArray(delay)) {
    const values = delay.map(writtenDelay);
    // Put each of several dates on its own line, as a formatter would.
    return delay.every(isDateDelay) ? { items: values.map((value) => ({ value })) } : { values };
  }
  return {
    fields: Object.entries(delay).map(([name, part]) => [writtenName(name), writtenDelay(part)]),
  };
}

function isDateDelay(part: unknown): boolean {
  return typeof part === "object" && part !== null && "date" in part;
}

export function writtenName(name: string): string {
  return name.includes(" ") ? quoted(name) : name;
}

/** Returns the pieces of user code in a field of an instruction, at any depth. */
export function codeIn(value: unknown): readonly SourceCode[] {
  if (isCode(value)) return [value];
  return typeof value === "object" && value !== null ? Object.values(value).flatMap(codeIn) : [];
}
