/** The Scribble tokenizer, and the cursor through which the parser consumes tokens. */
import type { SourceLocation } from "../../dsl/errors/errors.ts";
import { refuseAt } from "./syntax.ts";
import type { Name } from "./syntax.ts";

export interface ScribbleToken {
  readonly kind: "name" | "text" | "symbol" | "end";
  /** The token's source text. For a quoted string, the text between the quotes. */
  readonly text: string;
  readonly place: SourceLocation;
}

/**
 * The maximum length of a source, in characters. It is far above any real protocol, and bounds the
 * parsing time.
 */
const maxSourceLength = 262_144;

const symbols = new Set("(){}[]<>,;:.@=+-*/&|!?#");

/** The opening and closing delimiters of comments and pragmas. */
const comments: readonly (readonly [string, string])[] = [
  ["//", "\n"],
  ["/*", "*/"],
  ["(*)", "\n"],
  ["(*#", "#*)"],
  ["(*", "*)"],
];

/**
 * Returns the tokens of `text`, without comments and pragmas. The last token has the kind `end`.
 */
export function tokensOf(text: string, file: string): readonly ScribbleToken[] {
  const start = { file, line: 1, column: 1 };
  if (text.length > maxSourceLength) {
    throw refuseAt(
      start,
      `the file is ${text.length} characters long, and the limit is ${maxSourceLength}`,
      "Split it into several files",
    );
  }
  const placeAt = placesIn(text, file);
  const tokens: ScribbleToken[] = [];
  let at = 0;
  while (at < text.length) {
    const skipped = skipFrom(text, at, placeAt);
    if (skipped > at) {
      at = skipped;
      continue;
    }
    const token = readToken(text, at, placeAt(at));
    tokens.push(token);
    at += token.text.length + (token.kind === "text" ? 2 : 0);
  }
  return [...tokens, { kind: "end", text: "", place: placeAt(text.length) }];
}

/**
 * Returns the offset after the whitespace character or comment at `at`, or `at` itself if there is
 * none.
 */
function skipFrom(text: string, at: number, placeAt: (at: number) => SourceLocation): number {
  if (/\s/.test(text.charAt(at))) return at + 1;
  const comment = comments.find(([opens]) => text.startsWith(opens, at));
  if (comment === undefined) return at;
  const [opens, closes] = comment;
  if (opens === "(*") return skipNested(text, at, placeAt);
  const end = text.indexOf(closes, at + opens.length);
  if (end >= 0) return end + closes.length;
  if (closes === "\n") return text.length;
  throw unclosed(opens, closes, placeAt(at));
}

/** Skips an ML-style `(* … *)` comment, which can nest, and returns the offset after it. */
function skipNested(text: string, start: number, placeAt: (at: number) => SourceLocation): number {
  let depth = 0;
  for (let at = start; at < text.length; at += 1) {
    if (text.startsWith("(*)", at)) {
      at += 2; // The mark of a line comment neither opens nor closes a block.
    } else if (text.startsWith("(*", at)) {
      depth += 1;
      at += 1;
    } else if (text.startsWith("*)", at)) {
      depth -= 1;
      at += 1;
      if (depth === 0) return at + 1;
    }
  }
  throw unclosed("(*", "*)", placeAt(start));
}

function unclosed(opens: string, closes: string, place: SourceLocation) {
  return refuseAt(
    place,
    `the comment that '${opens}' opens is not closed`,
    `Close it: '${closes}'`,
  );
}

function readToken(text: string, at: number, place: SourceLocation): ScribbleToken {
  const name = /[A-Za-z0-9_][A-Za-z0-9_']*/y;
  name.lastIndex = at;
  const found = name.exec(text);
  if (found !== null) return { kind: "name", text: found[0], place };
  const character = String.fromCodePoint(text.codePointAt(at) ?? 0);
  if (character === '"') {
    const quoted = /"([^"\n]*)"/y;
    quoted.lastIndex = at;
    const inside = quoted.exec(text)?.[1];
    if (inside !== undefined) return { kind: "text", text: inside, place };
    throw refuseAt(place, "the string is not closed on its line", "Close it: '\"'");
  }
  if (symbols.has(character)) return { kind: "symbol", text: character, place };
  throw refuseAt(place, `'${character}' is not a valid character in Scribble`, "Take it out");
}

/**
 * Returns a function that converts an offset to a line and column. Its offsets must not decrease
 * from call to call.
 */
function placesIn(text: string, file: string): (at: number) => SourceLocation {
  const lineStarts = [0, ...[...text.matchAll(/\n/g)].map((match) => match.index + 1)];
  let line = 1;
  return (at) => {
    while ((lineStarts[line] ?? Number.POSITIVE_INFINITY) <= at) line += 1;
    return { file, line, column: at - (lineStarts[line - 1] ?? 0) + 1 };
  };
}

export interface Cursor {
  /**
   * Returns the token `ahead` positions after the next one, without consuming it. Past the end it
   * returns the `end` token.
   */
  peek(ahead?: number): ScribbleToken;
  /** Returns whether the token at `peek(ahead)` is the symbol or word `text`. */
  sees(text: string, ahead?: number): boolean;
  /** Consumes the symbol or word `text` if it is next, and returns whether it was. */
  skips(text: string): boolean;
  /** Consumes the symbol or word `text`, and throws if another token is next. */
  take(text: string): SourceLocation;
  /** Consumes a name. `what` describes it in the error if there is none. */
  name(what: string): Name;
  /** Consumes a quoted string. `what` describes it in the error if there is none. */
  text(what: string): string;
  /** Returns the error for a next token that is not the `expected` one. */
  unexpected(expected: string): Error;
}

export function cursorOver(tokens: readonly ScribbleToken[], file: string): Cursor {
  const end: ScribbleToken = { kind: "end", text: "", place: { file, line: 1, column: 1 } };
  const last = tokens.at(-1) ?? end;
  let at = 0;
  const peek = (ahead = 0) => tokens[at + ahead] ?? last;
  const sees = (text: string, ahead = 0) => {
    const token = peek(ahead);
    return (token.kind === "symbol" || token.kind === "name") && token.text === text;
  };
  const unexpected = (expected: string) =>
    refuseAt(
      peek().place,
      `found ${shown(peek())} where ${expected} is expected`,
      "Correct the Scribble source",
    );
  const advance = () => {
    const token = peek();
    at += 1;
    return token;
  };
  const ofKind = (kind: ScribbleToken["kind"], what: string) => {
    if (peek().kind !== kind) throw unexpected(what);
    return advance();
  };
  return {
    peek,
    sees,
    unexpected,
    skips: (text) => {
      const found = sees(text);
      if (found) at += 1;
      return found;
    },
    take: (text) => {
      if (!sees(text)) throw unexpected(`'${text}'`);
      return advance().place;
    },
    name: (what) => {
      const { text, place } = ofKind("name", what);
      return { text, place };
    },
    text: (what) => ofKind("text", what).text,
  };
}

function shown(token: ScribbleToken): string {
  if (token.kind === "end") return "the end of the file";
  return token.kind === "text" ? `"${token.text}"` : `'${token.text}'`;
}

/** Parses a comma-separated list, `item (, item)*`. */
export function separated<T>(cursor: Cursor, item: () => T): readonly T[] {
  const items = [item()];
  while (cursor.skips(",")) items.push(item());
  return items;
}

/** Parses a dotted name such as `a.b.C` as one name. */
export function qualified(cursor: Cursor, what: string): Name {
  const first = cursor.name(what);
  let text = first.text;
  while (cursor.skips(".")) text = `${text}.${cursor.name("the rest of the name").text}`;
  return { text, place: first.place };
}
