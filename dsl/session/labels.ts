/**
 * The session parser's checks of labels: each must be well formed and unique on its path, and the
 * branches of a choice must start differently.
 */
import { leftFactoredNotation } from "./beginnings.ts";
import { NotationError } from "./faults.ts";
import type {
  SessionAbort,
  SessionAgain,
  SessionBranch,
  SessionStep,
  SessionTree,
} from "./tree.ts";

/** The labels seen in the current branch, chained to those seen before the branch. */
export class SeenLabels {
  readonly #before: SeenLabels | undefined;
  readonly #own = new Set<string>();

  constructor(before?: SeenLabels) {
    this.#before = before;
  }

  has(label: string): boolean {
    return this.#own.has(label) || this.#before?.has(label) === true;
  }

  add(label: string): void {
    this.#own.add(label);
  }

  /** Adds the labels of a finished branch, so that steps after the choice cannot reuse them. */
  addAllOf(branch: SeenLabels): void {
    for (const label of branch.#own) this.#own.add(label);
  }
}

/** The labels and loops in scope at one position of a session type. */
export interface LabelPath {
  /** The labels of the steps and loops before this position. */
  readonly seen: SeenLabels;
  /**
   * The enclosing loops, by label. A loop is `unguarded` before its first step, `blocked` inside a
   * parallel block in its body, and otherwise `guarded`. Only a guarded loop may be jumped to.
   */
  readonly bound: Map<string, "unguarded" | "guarded" | "blocked">;
}

/**
 * Validates a step's label and records it as seen. The step also makes the enclosing loops guarded.
 */
export function checkStep(word: string, label: string, { seen, bound }: LabelPath): void {
  if (seen.has(label)) throw new NotationError("twice", label);
  if (seen.has(loopKey(label))) throw new NotationError("loopAsStep", label);
  if (label === "") throw new NotationError("empty");
  if (/[*?]/.test(label)) throw new NotationError("unreadable", word);
  const first = label.charAt(0);
  if (first === first.toLowerCase()) throw new NotationError("small", label);
  // A label becomes a step name on the ledger, which allows only these characters.
  if (!/^[A-Z]\w*$/.test(label)) throw new NotationError("unreadable", word);
  seen.add(label);
  for (const [name, state] of bound) if (state === "unguarded") bound.set(name, "guarded");
}

/** Validates a loop's name and records it as seen. */
export function checkLoopName(name: string, { seen, bound }: LabelPath): void {
  if (bound.has(name)) throw new NotationError("shadowed", name);
  if (seen.has(loopKey(name))) throw new NotationError("twice", name);
  if (seen.has(name)) throw new NotationError("loopAsStep", name);
  if (!/^[A-Z]\w*$/.test(name)) throw new NotationError("recursion", `rec ${name}`);
  seen.add(loopKey(name));
}

/** Returns a loop's key in `SeenLabels`. The space keeps it distinct from any step's label. */
function loopKey(name: string): string {
  return `rec ${name}`;
}

/**
 * Checks that the branches start with distinct labels, and not with a jump. It goes from last to
 * first, to report the same error as the type-level parser.
 * @param text the text between the braces of the choice
 */
export function checkFirstLabels(branches: readonly SessionBranch[], text: string): void {
  const later = new Set<string>();
  for (const { label, items } of branches.toReversed()) {
    if (later.has(label)) {
      const better = leftFactoredNotation(text);
      const todo = better === undefined ? [] : [`Write what they have in common once: '${better}'`];
      throw new NotationError("sameFirst", label, ...todo);
    }
    if (firstLeaf(items)?.kind === "again") throw new NotationError("startsAgain", label);
    later.add(label);
  }
}

/** Returns the first step, jump or abort of a sequence, looking inside brackets. */
export function firstLeaf([first]: SessionTree):
  | SessionStep
  | SessionAgain
  | SessionAbort
  | undefined {
  switch (first?.kind) {
    case "choice":
      return firstLeaf(first.branches[0]?.items ?? []);
    case "rec":
      return firstLeaf(first.items);
    case "parallel":
      return firstLeaf(first.blocks[0]?.items ?? []);
    default:
      return first;
  }
}
