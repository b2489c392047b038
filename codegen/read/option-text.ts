/** The value of a step's option as source text, for both the scripts and the format 1 digest. */
import type { SourceCode } from "./source.ts";

/** Returns the source text of an option: the author's code, or a literal. */
export function sourceOf(value: unknown): string {
  if (isCode(value)) return value.text;
  return typeof value === "string" ? quoted(value) : JSON.stringify(value);
}

export function isCode(value: unknown): value is SourceCode {
  return typeof value === "object" && value !== null && "text" in value && "names" in value;
}

/** `text` as a literal, in the quotes that need the fewest escapes. */
export function quoted(text: string): string {
  const double = JSON.stringify(text);
  if (text.split('"').length <= text.split("'").length) return double;
  return `'${double.slice(1, -1).replaceAll('\\"', '"').replaceAll("'", "\\'")}'`;
}
