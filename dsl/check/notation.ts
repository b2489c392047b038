/**
 * The syntax rules of session types. It turns the parser's errors into problems that also point at
 * the offending step.
 */
import { goesOn, partsOf } from "../model/global.ts";
import type { Branch, GlobalStep, GlobalType, Steps } from "../model/global.ts";
import { NotationError } from "../session/faults.ts";
import { parseSession } from "../session/parse.ts";
import type { SessionTree } from "../session/tree.ts";
import { problemAt } from "./problem.ts";
import type { Problem } from "./problem.ts";

export const notationRules = Object.freeze({
  AURA1011: {
    rule: "notation",
    title: "The session type has no empty steps.",
    explanation:
      "Dots, bars and brackets must separate or enclose at least one step. Add a label, or " +
      "remove the punctuation.",
  },
  AURA1012: {
    rule: "notation",
    title: "A label occurs once on each path.",
    explanation:
      "A label identifies its event on the ledger, so a second step would read the first " +
      "one's event. A label can repeat only in different branches of a choice, with the same " +
      "event and role. Rename one of them.",
  },
  AURA1013: {
    rule: "notation",
    title: "The session type has valid syntax.",
    explanation:
      "Join steps with dots, mark family steps with '*' and optional steps with '?'. A label " +
      "is a letter followed by letters, digits and underscores. A recursion is 'rec Name { … " +
      "}'.",
  },
  AURA1014: {
    rule: "notation",
    title: "Labels start with a capital letter.",
    explanation: "This distinguishes them from roles and keywords.",
  },
  AURA1015: {
    rule: "notation",
    title: "The session type fits the compiler's limits.",
    explanation:
      "TypeScript parses the notation at the type level, which limits its size. Move a part " +
      "into its own choreography and call it.",
  },
  AURA1016: {
    rule: "notation",
    title: "Brackets and bars are balanced.",
    explanation:
      "A choice is '{ A | B }', a parallel '( A || B )' and a recursion 'rec Name { … }'. " +
      "Close every bracket, and use bars only inside brackets.",
  },
  AURA1017: {
    rule: "notation",
    title: "A choice or parallel has at least two parts.",
    explanation: "Add another branch or block, or remove the brackets.",
  },
  AURA1018: {
    rule: "notation",
    title: "The branches of a choice start with different labels.",
    explanation:
      "The first label names the branch, and its event tells the other roles which branch was " +
      "taken. Start one branch differently, or move the common step before the choice.",
  },
} as const);

/** Parses a choreography's session type, and returns the tree or the syntax problem. */
export function readSession<Code>({
  session: notation,
  steps,
}: GlobalType<Code>): { readonly session: SessionTree } | { readonly problem: Problem<Code> } {
  try {
    return { session: parseSession(notation) };
  } catch (error) {
    if (!(error instanceof NotationError)) throw error;
    const { rule: code, what, todo } = error;
    const written = findOffendingStep(error, steps);
    const also = written === undefined ? [] : [written];
    return { problem: problemAt<Code>("session", { code, what, todo, also }) };
  }
}

/**
 * Returns the first step or branch in `steps` that has the same mistake as the session type, if
 * there is one.
 */
function findOffendingStep<Code>(
  { rule }: NotationError,
  steps: Steps<Code>,
): GlobalStep<Code> | Branch<Code> | undefined {
  switch (rule) {
    case "AURA1018":
      return findDuplicateBranch(steps);
    case "AURA1402":
      return findUnguardedAgain(steps, new Set());
    case "AURA1403":
    case "AURA1407":
      return findUnreachable(steps);
    default:
      return undefined;
  }
}

/** Finds a branch that has the same first label as an earlier branch of its choice. */
function findDuplicateBranch<Code>(steps: Steps<Code>): Branch<Code> | undefined {
  for (const step of steps) {
    const branches = step.verb === "choice" ? step.branches : [];
    const twin = branches.find(({ label }, index) =>
      branches.slice(0, index).some((earlier) => earlier.label === label),
    );
    const found = twin ?? firstFound(partsOf(step), (part) => findDuplicateBranch(part.steps));
    if (found !== undefined) return found;
  }
  return undefined;
}

/**
 * Finds an `again` that would repeat its loop without any step in between. `emptyLoops` are the
 * enclosing loops in which no step has occurred yet.
 */
function findUnguardedAgain<Code>(
  steps: Steps<Code>,
  emptyLoops: ReadonlySet<string>,
): GlobalStep<Code> | undefined {
  let stillEmpty = emptyLoops;
  for (const step of steps) {
    if (step.verb === "again" && stillEmpty.has(step.label)) return step;
    const inside = step.verb === "rec" ? new Set([...stillEmpty, step.label]) : stillEmpty;
    const found = firstFound(partsOf(step), (part) => findUnguardedAgain(part.steps, inside));
    if (found !== undefined) return found;
    stillEmpty = new Set();
  }
  return undefined;
}

/** Finds an unreachable step: one that follows a step which always jumps or aborts. */
function findUnreachable<Code>(steps: Steps<Code>): GlobalStep<Code> | undefined {
  for (const [index, step] of steps.entries()) {
    const before = steps[index - 1];
    if (before !== undefined && !goesOn(before)) return step;
    const found = firstFound(partsOf(step), (part) => findUnreachable(part.steps));
    if (found !== undefined) return found;
  }
  return undefined;
}

function firstFound<T, Found>(
  all: readonly T[],
  find: (one: T) => Found | undefined,
): Found | undefined {
  for (const one of all) {
    const found = find(one);
    if (found !== undefined) return found;
  }
  return undefined;
}
