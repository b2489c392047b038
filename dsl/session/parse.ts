/**
 * A recursive-descent parser for session types such as `"Ask . { Accept | Reject }"`.
 * `ParseSession` parses the same notation in the type system, and both report the same first error.
 */
import { exitsOfItem } from "./exits.ts";
import { NotationError, mistakenKeywords } from "./faults.ts";
import { SeenLabels, checkFirstLabels, checkStep, checkLoopName, firstLeaf } from "./labels.ts";
import type { LabelPath } from "./labels.ts";
import type {
  SessionAbort,
  SessionBranch,
  SessionItem,
  SessionRec,
  SessionStep,
  SessionTree,
} from "./tree.ts";
import { eventAt, readLongForm, tokenAt, upToBrace } from "./words.ts";
import type { NotationToken } from "./words.ts";

/**
 * The maximum length of a session type, in characters. The message in `faults.ts` repeats the
 * number.
 */
const maxNotationLength = 65_536;

/** The maximum nesting depth of brackets. The message in `faults.ts` repeats the number. */
const maxDepth = 64;

/**
 * Parses a session type into a tree.
 * @returns the expected items in order, frozen
 * @throws ProtocolError `InvalidDeclaration` with the sentence that the compiler prints
 */
export function parseSession(notation: string): SessionTree {
  if (notation.length > maxNotationLength) {
    throw new NotationError("long", String(notation.length));
  }
  const input: Input = { notation, token: tokenAt(notation, 0) };
  return parseSequence(input, { kind: "top", depth: 0, seen: new SeenLabels(), bound: new Map() });
}

/** The parser's input, with one token of lookahead. */
interface Input {
  readonly notation: string;
  token: NotationToken;
}

function advance(input: Input): void {
  input.token = tokenAt(input.notation, input.token.after);
}

/** The kind and depth of the innermost open bracket, and the labels in scope there. */
interface Frame extends LabelPath {
  readonly kind: "top" | "choice" | "parallel" | "rec";
  readonly depth: number;
  readonly isRace?: boolean;
}

/** Parses items separated by dots. It does not consume the token that ends the sequence. */
function parseSequence(input: Input, frame: Frame): SessionTree {
  if (frame.depth > maxDepth) throw new NotationError("deep");
  const items: SessionItem[] = [];
  for (;;) {
    const item = parseItem(input, frame);
    items.push(item);
    if (endsSequence(input, frame)) return Object.freeze(items);
    if (!exitsOfItem(item).has("")) {
      const isJump = item.kind === "again" || item.kind === "abort";
      throw new NotationError(isJump ? "unreached" : "dead", item.label);
    }
    if (input.token.kind !== ".") throw noDotBefore(input.token.text);
    advance(input);
  }
}

/**
 * Returns whether the next token ends the current sequence. Throws if the token does not match the
 * open bracket.
 */
function endsSequence({ token }: Input, frame: Frame): boolean {
  const { kind } = frame;
  switch (token.kind) {
    case "|":
      if (kind !== "choice") throw new NotationError(barFault(frame));
      return true;
    case "||":
      if (kind !== "parallel") throw new NotationError("strayBars");
      return true;
    case "}":
      if (kind !== "choice" && kind !== "rec") throw new NotationError("unopened", "}");
      return true;
    case ")":
      if (kind !== "parallel") throw new NotationError("unopened", ")");
      return true;
    case "end":
      if (kind !== "top") throw unclosed(kind);
      return true;
    default:
      return false;
  }
}

function noDotBefore(text: string): Error {
  return new NotationError(text === "(" ? "noDotBeforeBlocks" : "noDot", text);
}

function barFault({ kind, isRace }: Frame): "strayBar" | "barInRace" | "barInParallel" {
  if (kind !== "parallel") return "strayBar";
  return isRace === true ? "barInRace" : "barInParallel";
}

function unclosed(kind: "choice" | "parallel" | "rec"): Error {
  return new NotationError("unclosed", kind === "parallel" ? "(" : "{");
}

function parseItem(input: Input, frame: Frame): SessionItem {
  const { kind, text } = input.token;
  switch (kind) {
    case "word":
      advance(input);
      return parseWord(text, input, frame);
    case "{":
      return parseChoice(input, frame);
    case "(":
      return parseParallel(input, frame);
    case "|":
    case "||":
    case "}":
    case ")":
      throw new NotationError("noStep", text);
    case "end":
      if (frame.kind !== "top") throw unclosed(frame.kind);
      throw new NotationError("empty");
    default:
      throw new NotationError("empty");
  }
}

function parseWord(word: string, input: Input, frame: Frame): SessionItem {
  const state = frame.bound.get(word);
  if (state === "guarded") return Object.freeze({ kind: "again", label: word });
  if (state === "unguarded") throw new NotationError("unguarded", word);
  if (state === "blocked") throw new NotationError("outOfParallel", word);
  if (word === "rec") return parseRec(input, frame);
  if (word === "abort") return parseAbort(input);
  if (word === "first") return parseRace(input, frame);
  if (mistakenKeywords.some((each) => each === word)) throw new NotationError("keyword", word);
  const label = withoutMarks(word);
  checkStep(word, label, frame);
  const marks = word.slice(label.length);
  const step = {
    kind: "step",
    label,
    star: marks.startsWith("*"),
    optional: marks.endsWith("?"),
  } as const;
  return parseSuffixes(step, input);
}

/** Strips a trailing `*`, `?` or `*?` from a word. */
function withoutMarks(word: string): string {
  if (word.endsWith("*")) return word.slice(0, -1);
  if (!word.endsWith("?")) return word;
  return word.endsWith("*?") ? word.slice(0, -2) : word.slice(0, -1);
}

/** Parses a step's suffixes: a detached `*` or `?`, `{roles}` and `(Event)`. */
function parseSuffixes(step: SessionStep, input: Input): SessionStep {
  const { kind, text, after } = input.token;
  if (kind === "*" || kind === "?") {
    const isMisplacedMark = step.optional || (kind === "*" && step.star);
    if (isMisplacedMark) throw new NotationError("unreadable", `${step.label} ${text}`);
    advance(input);
    const marked = kind === "*" ? { ...step, star: true } : { ...step, optional: true };
    return parseSuffixes(marked, input);
  }
  if (kind === "{") return parseSuffixes(withRoles(step, input, after), input);
  if (kind === "(") return parseSuffixes(withEvent(step, input, after), input);
  return Object.freeze(step);
}

/** Parses the roles of the long form `Label{…}`. */
function withRoles(step: SessionStep, input: Input, at: number): SessionStep {
  const hasRolesAlready = step.role !== undefined || step.roles !== undefined;
  const found = hasRolesAlready ? undefined : upToBrace(input.notation, at);
  const read = found === undefined ? undefined : readLongForm(found.text);
  if (found === undefined || read === undefined) throw new NotationError("noDot", "{");
  input.token = tokenAt(input.notation, found.after);
  return { ...step, ...read.long, star: step.star || read.isFamily };
}

/** Parses the event of the long form `Label(Event)`. */
function withEvent(step: SessionStep, input: Input, at: number): SessionStep {
  const found = step.event === undefined ? eventAt(input.notation, at) : undefined;
  if (found === undefined) throw new NotationError("noDotBeforeBlocks");
  input.token = tokenAt(input.notation, found.after);
  return { ...step, event: found.name };
}

/** Parses the optional `{role}` after `abort`. */
function parseAbort(input: Input): SessionAbort {
  const found = input.token.kind === "{" ? upToBrace(input.notation, input.token.after) : undefined;
  const read = found === undefined ? undefined : readLongForm(found.text);
  const { role, to } = read?.long ?? {};
  if (found === undefined || read?.isFamily === true || role === undefined || to !== undefined) {
    return Object.freeze({ kind: "abort", label: "abort" });
  }
  input.token = tokenAt(input.notation, found.after);
  return Object.freeze({ kind: "abort", label: "abort", role });
}

function parseRec(input: Input, frame: Frame): SessionRec {
  const { kind, text: label } = input.token;
  if (kind !== "word") throw new NotationError("recursion", "rec");
  checkLoopName(label, frame);
  advance(input);
  if (input.token.kind !== "{") throw new NotationError("recursion", `rec ${label}`);
  advance(input);
  const bound = new Map(frame.bound).set(label, "unguarded");
  const items = parseSequence(input, nestedFrame(frame, "rec", { bound }));
  advance(input);
  markLoopsGuarded(frame);
  return Object.freeze({ kind: "rec", label, items });
}

function parseChoice(input: Input, frame: Frame): SessionItem {
  const start = input.token.after;
  const branches: SessionBranch[] = [];
  const seen: SeenLabels[] = [];
  do {
    advance(input);
    const own = nestedFrame(frame, "choice", { seen: new SeenLabels(frame.seen) });
    branches.push(branchOf(parseSequence(input, own)));
    seen.push(own.seen);
  } while (input.token.kind === "|");
  for (const branch of seen) frame.seen.addAllOf(branch);
  const label = branches.map((branch) => branch.label).join(" | ");
  if (branches.length < 2) throw new NotationError("oneBranch", label);
  checkFirstLabels(branches, input.notation.slice(start, input.token.after - 1));
  advance(input);
  markLoopsGuarded(frame);
  return Object.freeze({ kind: "choice", label, branches: Object.freeze(branches) });
}

function parseRace(input: Input, frame: Frame): SessionItem {
  if (input.token.kind !== "(") throw new NotationError("race");
  return Object.freeze({ ...parseParallel(input, frame, true), isRace: true });
}

function parseParallel(
  input: Input,
  frame: Frame,
  isRace = false,
): Extract<SessionItem, { kind: "parallel" }> {
  const blocks: SessionBranch[] = [];
  do {
    advance(input);
    const bound = new Map([...frame.bound.keys()].map((label) => [label, "blocked" as const]));
    blocks.push(
      branchOf(parseSequence(input, { ...nestedFrame(frame, "parallel", { bound }), isRace })),
    );
  } while (input.token.kind === "||");
  const label = blocks.map((block) => block.label).join(" || ");
  if (blocks.length < 2) throw new NotationError("oneBlock", label);
  advance(input);
  markLoopsGuarded(frame);
  return Object.freeze({ kind: "parallel", label, blocks: Object.freeze(blocks) });
}

/**
 * Returns the frame for a nested bracket. It shares the parent's seen labels unless `own` overrides
 * them.
 */
function nestedFrame(frame: Frame, kind: Frame["kind"], own: Partial<LabelPath>): Frame {
  const { seen, depth } = frame;
  return { seen, bound: new Map(frame.bound), ...own, kind, depth: depth + 1 };
}

function branchOf(items: SessionTree): SessionBranch {
  return Object.freeze({ label: firstLeaf(items)?.label ?? "", items });
}

/** Marks the enclosing loops as guarded: a step has occurred in them, so a jump back is allowed. */
function markLoopsGuarded({ bound }: LabelPath): void {
  for (const [label, state] of bound) if (state === "unguarded") bound.set(label, "guarded");
}
