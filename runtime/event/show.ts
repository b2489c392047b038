/** Formats values as text, for comparisons and error messages. */
import { isBytes, isDate } from "../../dsl/support/built-ins.ts";
import { toHex } from "../crypto/hash.ts";
import { MAX_COPIED_DEPTH } from "../value/plain.ts";

/**
 * Formats a value canonically: equal values give the same text, whatever the order of their keys.
 */
export function show(value: unknown): string {
  return showAt(value, 0);
}

function showAt(value: unknown, depth: number): string {
  if (depth > MAX_COPIED_DEPTH) return "…";
  if (value === undefined) return "nothing";
  if (isBytes(value)) return `h'${toHex(value)}'`;
  if (isDate(value)) return JSON.stringify(value);
  if (Array.isArray(value)) return `[${value.map((each) => showAt(each, depth + 1)).join(", ")}]`;
  if (typeof value === "bigint") return `${value}n`;
  if (typeof value !== "object" || value === null) return JSON.stringify(value);
  const entries = Object.entries(value).filter(([, each]) => each !== undefined);
  return `{${entries
    .map(([key, each]) => `${key}: ${showAt(each, depth + 1)}`)
    .toSorted()
    .join(", ")}}`;
}

/** Replaces control and other unprintable characters in untrusted text with U+FFFD. */
export function printable(text: string): string {
  return text.replaceAll(/[^\P{C}]/gu, "\u{fffd}");
}

/** Formats a count with its noun, such as "1 event" or "2 events". */
export function counted(count: number, what: string): string {
  return `${count} ${what}${count === 1 ? "" : "s"}`;
}
