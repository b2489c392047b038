/**
 * The tokenizer of the run-time parser for session types. It also parses a step's long form, which
 * names the step's roles and event, as in `Ask{app → server}(Question)`.
 */
import type { LongForm } from "./tree.ts";

export interface NotationToken {
  /** `word`, `end` for the end of the input, or the punctuation mark itself. */
  readonly kind: "word" | "end" | Mark;
  /** The token's source text. */
  readonly text: string;
  /** The offset just past the token. */
  readonly after: number;
}

type Mark = "." | "{" | "}" | "(" | ")" | "|" | "||" | "," | "*" | "?";

const blanks = /[ \n\t\r]*/y;

const mark = /\|\||[.→{}()|,]/y;

/**
 * Matches a word. A `*` or `?` that touches a label is part of the word, and is a separate token
 * only if it stands alone.
 */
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

/** Returns the first token at or after the offset `at`. */
export function tokenAt(notation: string, at: number): NotationToken {
  const start = at + (match(blanks, notation, at)?.[0].length ?? 0);
  const text = (match(mark, notation, start) ?? match(word, notation, start))?.[0];
  if (text === undefined) return { kind: "end", text: "", after: notation.length };
  return { kind: marks.get(text) ?? "word", text, after: start + text.length };
}

const upToClosingBrace = /[^}]*\}/y;

const eventNameAndParen = /[ \n\t\r]*([^ \n\t\r.→{}()|,*?∈]+)[ \n\t\r]*\)/y;

/** Returns the text from `at` up to the next `}`, and the offset just past that brace. */
export function upToBrace(
  notation: string,
  at: number,
): { readonly text: string; readonly after: number } | undefined {
  const found = match(upToClosingBrace, notation, at)?.[0];
  return found === undefined ? undefined : { text: found.slice(0, -1), after: at + found.length };
}

/** Reads the `Event)` of a long form, starting at the offset `at`. */
export function eventAt(
  notation: string,
  at: number,
): { readonly name: string; readonly after: number } | undefined {
  const found = match(eventNameAndParen, notation, at);
  const name = found?.[1];
  return found === null || name === undefined ? undefined : { name, after: at + found[0].length };
}

function match(pattern: RegExp, text: string, at: number): RegExpExecArray | null {
  pattern.lastIndex = at;
  return pattern.exec(text);
}

const roleName = /^[^ \n\t\r.→{}()|,*?∈:]+$/;

const outerBlanks = /^[ \n\t\r]+|[ \n\t\r]+$/g;

const membership = /∈|[ \n\t\r]in[ \n\t\r](?![^∈]*∈)/;
const quantified = /^(all|any)[ \n\t\r]+([^ \n\t\r]+)$/;

/**
 * Parses `role`, `role → role`, `p ∈ family`, `all p ∈ family → family` or `calleeRole: role, …`,
 * and returns `undefined` for anything else. `in` may replace `∈`. `isFamily` is set for the forms
 * with `∈`.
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
  const [, quantifier, name = member] = quantified.exec(member) ?? [];
  if (!roleName.test(name) || !roleName.test(family)) return undefined;
  const quorum: LongForm =
    quantifier === "all" || quantifier === "any" ? { quorum: quantifier } : {};
  return { long: { role: family, ...receiver, ...quorum }, isFamily: true };
}

/**
 * Parses a call's role mapping, `calleeRole: role, …`. Returns `undefined` if it is malformed or
 * maps a callee's role twice.
 */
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

/**
 * Returns whether `text` is a name that starts in lower case. That distinguishes a long form's
 * braces from a choice, whose labels are capitalized.
 */
function isRole(text: string): boolean {
  return roleName.test(text) && text.charAt(0) === text.charAt(0).toLowerCase();
}

function trimmed(text: string): string {
  return text.replaceAll(outerBlanks, "");
}
