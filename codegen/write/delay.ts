/** The delay of a wait as it is written, and the author's code in it. */
import type { SourceCode } from "../read/source.ts";
import { isCode, quoted, sourceOf } from "../read/option-text.ts";
import type { Written } from "./layout.ts";

/** Amounts, and lists and records of them. */
export function writtenDelay(delay: unknown): Written {
  if (isCode(delay) || typeof delay !== "object" || delay === null) return sourceOf(delay);
  if (Array.isArray(delay)) {
    const values = delay.map(writtenDelay);
    // A formatter gives each of several dates a line.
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

/** The pieces of code in a field of an instruction, however deep. */
export function codeIn(value: unknown): readonly SourceCode[] {
  if (isCode(value)) return [value];
  return typeof value === "object" && value !== null ? Object.values(value).flatMap(codeIn) : [];
}
