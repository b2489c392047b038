/** The session notation cut into words and marks, and what stands in the braces of a long form. */
import type { LongForm } from "./tree.ts";

export interface NotationToken {
  /** `word` for a word, `end` for the end, or the mark itself. */
  readonly kind: "word" | "end" | Mark;
  /** As it is written. */
  readonly text: string;
  /** Where what follows it begins. */
  readonly after: number;
}

type Mark = "." | "{" | "}" | "(" | ")" | "|" | "||" | "," | "*" | "?";

const blanks = /[ \n\t\r]*/y;

const mark = /\|\||[.→{}()|,]/y;

/** A star or a question mark is a mark of its own only where it stands apart from a label. */
const word = /[^ \n\t\r.→{}()|,]+/y;

const marks: ReadonlyMap<string, Mark> = new Map([
  [".", "."],
  ["→", "."],
  ["{", "{"],
  ["}", "}"],
  ["(", "("],
  [")", ")"],
  ["|", "|"],
  ["||", "||"],
  [",", ","],
  ["*", "*"],
  ["?", "?"],
]);

/** The token of `notation` from `at` on. */
export function tokenAt(notation: string, at: number): NotationToken {
  const start = at + (match(blanks, notation, at)?.[0].length ?? 0);
  const text = (match(mark, notation, start) ?? match(word, notation, start))?.[0];
  if (text === undefined) return { kind: "end", text: "", after: notation.length };
  return { kind: marks.get(text) ?? "word", text, after: start + text.length };
}

const braces = /[^}]*\}/y;

const named = /[ \n\t\r]*([^ \n\t\r.→{}()|,*?∈]+)[ \n\t\r]*\)/y;

/** What is up to the brace that closes, from `at` on. */
export function upToBrace(
  notation: string,
  at: number,
): { readonly text: string; readonly after: number } | undefined {
  const found = match(braces, notation, at)?.[0];
  return found === undefined ? undefined : { text: found.slice(0, -1), after: at + found.length };
}

/** The event that a long form names, from `at` on: `Event)`. */
export function eventAt(
  notation: string,
  at: number,
): { readonly name: string; readonly after: number } | undefined {
  const found = match(named, notation, at);
  const name = found?.[1];
  return found === null || name === undefined ? undefined : { name, after: at + found[0].length };
}

function match(pattern: RegExp, text: string, at: number): RegExpExecArray | null {
  pattern.lastIndex = at;
  return pattern.exec(text);
}

const roleName = /^[^ \n\t\r.→{}()|,*?∈:]+$/;

const edges = /^[ \n\t\r]+|[ \n\t\r]+$/g;

const membership = /∈|[ \n\t\r]in[ \n\t\r](?![^∈]*∈)/;
const quantified = /^(all|any)[ \n\t\r]+([^ \n\t\r]+)$/;

/**
 * Reads `role`, `role → role`, `p ∈ family`, `all p ∈ family → family` or `calleeRole: role, …`;
 * `undefined` where it is nothing of that. A family's step is one with `isFamily`. `in` serves for `∈`.
 */
export function readLongForm(
  text: string,
): { readonly long: LongForm; readonly isFamily: boolean } | undefined {
  if (text.includes(":")) return readPlayers(text);
  const [from = "", to, ...more] = text.split("→").map(trimmed);
  if (more.length > 0 || (to !== undefined && !isRole(to))) return undefined;
  const receiver = to === undefined ? {} : { to };
  const [member = "", family, ...rest] = from.split(membership).map(trimmed);
  if (rest.length > 0) return undefined;
  if (family === undefined) {
    if (!isRole(member)) return undefined;
    return { long: { role: member, ...receiver }, isFamily: false };
  }
  const [, says, name = member] = quantified.exec(member) ?? [];
  if (!roleName.test(name) || !roleName.test(family)) return undefined;
  const quorum: LongForm = says === "all" || says === "any" ? { quorum: says } : {};
  return { long: { role: family, ...receiver, ...quorum }, isFamily: true };
}

function readPlayers(
  text: string,
): { readonly long: LongForm; readonly isFamily: false } | undefined {
  const pairs = text.split(",").map((pair) => pair.split(":").map(trimmed));
  const roles = new Map<string, string>();
  for (const [played = "", by = "", ...more] of pairs) {
    if (more.length > 0 || !roleName.test(played) || !roleName.test(by) || roles.has(played)) {
      return undefined;
    }
    roles.set(played, by);
  }
  return { long: { roles: Object.freeze(Object.fromEntries(roles)) }, isFamily: false };
}

/** A small letter tells a role from a step: so braces after a label are not taken for a choice. */
function isRole(text: string): boolean {
  return roleName.test(text) && text.charAt(0) === text.charAt(0).toLowerCase();
}

function trimmed(text: string): string {
  return text.replaceAll(edges, "");
}
