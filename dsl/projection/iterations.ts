/**
 * Works out how a role counts the iterations of a choreography's loop. The role cannot simply count
 * the passes through its script's `Loop`, which can have another shape: if the role learns late
 * that the loop has ended, its first iteration is placed before the `Loop`. So it counts by its own
 * steps. A new iteration begins when a step that can be its first in an iteration follows a step
 * that can be its last.
 *
 * In `rec X { Ask . { More . X | Stop } }`, a role that takes part in every step starts a new
 * iteration whenever `Ask` follows `More`. The script (the role's generated program) records that
 * in a `Recursion`, as `begins: ["Ask"]` and `ends: ["More"]`. A role that can sit out a whole
 * iteration cannot count, and its `Recursion` has no `atMost`.
 */
import { sameCode } from "../model/code.ts";
import { allSteps } from "../model/global.ts";
import type { AmountCode, GlobalStep, GlobalType, Rec, Steps } from "../model/global.ts";
import { agreedBy, knowledgeIn } from "../model/knowledge.ts";
import { allNodes } from "./script.ts";
import type { Recursion } from "./script.ts";

/** The fields of a script instruction that this analysis reads. */
interface AnyNode {
  readonly instruction: string;
  readonly label?: string;
  /** On a `Branch` instruction, the other role that decides which branch is taken. */
  readonly from?: string;
  /** On a `Branch`, the selector of the family member that decides. Every role evaluates it. */
  readonly only?: unknown;
}

/**
 * Returns a `Recursion` for each loop of `global` in which the role with the script `body` has a
 * step, outermost first.
 */
export function recursionsOf<Code>(
  global: Pick<GlobalType<Code>, "roles" | "steps">,
  body: readonly AnyNode[],
): readonly Recursion<AmountCode<Code>>[] {
  return analyseLoops(global, body).map(({ rec, recursion }) => ({
    ...recursion,
    ...carriedLabels(global, rec),
  }));
}

/**
 * Returns the loops after which a role's values may not be those of the final iteration, because it
 * does not observe the start of every iteration or has no step in the last one.
 */
export function unobservedLoops<Code>(
  global: Pick<GlobalType<Code>, "steps">,
  body: readonly AnyNode[],
): readonly Pick<Recursion, "label" | "steps">[] {
  return analyseLoops(global, body).flatMap(({ recursion, isLastTold }) =>
    recursion.atMost !== undefined && isLastTold ? [] : recursion,
  );
}

/**
 * Runs an `IterationWalk` for each distinct loop, and keeps the loops in which the role has a step.
 */
function analyseLoops<Code>({ steps }: Pick<GlobalType<Code>, "steps">, body: readonly AnyNode[]) {
  const own = allNodes(body).filter(isStep);
  const ownLabels = new Set(own.flatMap(({ label }) => label ?? []));
  return allSteps(steps)
    .filter((step) => step.verb === "rec")
    .filter((rec, index, all) => all.findIndex((other) => isCopy(other, rec)) === index)
    .map((rec) => ({ rec, ...new IterationWalk(rec, ownLabels).through(steps) }))
    .filter(({ recursion }) => recursion.steps.length > 0);
}

/**
 * Returns whether two loops are copies in different branches. They count as one loop, since their
 * steps cannot tell them apart.
 */
function isCopy<Code>(one: Rec<Code>, other: Rec<Code>): boolean {
  if (one === other) return true;
  const outline = (rec: Rec<Code>): string =>
    JSON.stringify(rec, ["verb", "label", "last", "steps", "branches", "blocks"]);
  return (
    one.label === other.label &&
    sameCode(one.atMost, other.atMost) &&
    outline(one) === outline(other)
  );
}

/**
 * Returns the labels that carry over to the next iteration (`last`), and the subset that everyone
 * agrees on.
 */
function carriedLabels<Code>(
  global: Pick<GlobalType<Code>, "roles" | "steps">,
  { last }: Rec<Code>,
): Pick<Recursion, "last" | "agreed"> {
  if (last === undefined) return {};
  const roles = Object.keys(global.roles);
  const known = [...knowledgeIn(global).before.values()];
  const common = new Set(known.flatMap((facts) => agreedBy(roles, facts)));
  return { last, agreed: last.filter((label) => common.has(label)) };
}

const controlInstructions: ReadonlySet<string> = new Set([
  "Loop",
  "Again",
  "Abort",
  "AwaitAbort",
  "Return",
]);

/**
 * Returns whether an instruction performs a step of the choreography, as opposed to pure control
 * flow. An external choice is control flow, since the wait that reveals its branch is an
 * instruction of its own.
 */
export function isStep({ instruction, from, only }: AnyNode): boolean {
  const isExternalChoice = instruction === "Branch" && from !== undefined && only === undefined;
  return !isExternalChoice && !controlInstructions.has(instruction);
}

/**
 * The loop's progress since the role's last step: still the `same` iteration, the `next` iteration,
 * or the loop was `entered`.
 */
type LoopProgress = "same" | "next" | "entered";

/**
 * The abstract state of `IterationWalk`: each step that the role may have taken last, prefixed by
 * the loop's progress since then, as in `"next Ask"`. The label is empty before the role's first
 * step.
 */
type Before = ReadonlySet<string>;

const unreachable: Before = new Set();

/**
 * Walks all paths of one role through a choreography, to find which of its steps begin and end the
 * iterations of one loop.
 */
class IterationWalk<Code> {
  readonly #rec: Rec<Code>;
  /** The labels of the steps in the role's script. */
  readonly #ownLabels: ReadonlySet<string>;
  readonly #labelsInLoop = new Set<string>();
  readonly #labelsOutsideLoop = new Set<string>();
  /** The labels of the steps that can be the role's first in a new iteration. */
  readonly #begins = new Set<string>();
  /** The labels of the steps that can be the role's last before a new iteration. */
  readonly #ends = new Set<string>();
  /**
   * For each pair of consecutive steps of the role, the loop's progress between them. If one pair
   * can occur both within an iteration and across two, the role cannot count.
   */
  readonly #progressBetween = new Map<string, LoopProgress>();
  /** The states that reach the `again` of each enclosing loop, by the loop's label. */
  readonly #statesAtAgain = new Map<string, Set<string>>();
  #canCount = true;
  #seesLastIteration = true;

  constructor(rec: Rec<Code>, ownLabels: ReadonlySet<string>) {
    this.#rec = rec;
    this.#ownLabels = ownLabels;
  }

  /**
   * Analyses the choreography `steps`, and returns how the role counts this loop. `atMost` is left
   * out if it cannot.
   */
  through(steps: Steps<Code>): {
    readonly recursion: Recursion<AmountCode<Code>>;
    /** True if the role always has a step in the loop's final iteration. */
    readonly isLastTold: boolean;
  } {
    this.#walkSteps(steps, new Set(["same "]), false);
    const { label, atMost } = this.#rec;
    // If a label occurs both inside and outside the loop, the role cannot tell from it where it is.
    const canCountIterations =
      this.#canCount && ![...this.#labelsInLoop].some((step) => this.#labelsOutsideLoop.has(step));
    const recursion = {
      label,
      ...(canCountIterations && { atMost }),
      steps: [...this.#labelsInLoop],
      begins: [...this.#begins],
      ends: [...this.#ends],
    };
    return { recursion, isLastTold: this.#seesLastIteration };
  }

  #walkSteps(steps: Steps<Code>, before: Before, isInside: boolean): Before {
    return steps.reduce((now, step) => this.#walkStep(step, now, isInside), before);
  }

  #walkStep(step: GlobalStep<Code>, before: Before, isInside: boolean): Before {
    switch (step.verb) {
      case "choice": {
        const isOwn = this.#ownLabels.has(step.label);
        const decided = this.#stepIfOwn(step.label, before, isInside);
        const ends = step.branches.map(({ label, steps }) => {
          // The decider knows the branch, even if the branch's first step belongs to another role.
          const start = isOwn ? this.#recordStep(label, decided, isInside) : decided;
          return this.#walkSteps(steps, start, isInside);
        });
        return new Set(ends.flatMap((end) => [...end]));
      }
      case "rec":
        return isCopy(step, this.#rec)
          ? this.#noteLoopExit(this.#walkToFixpoint(step, withProgress(before, "entered"), true))
          : this.#walkToFixpoint(step, before, isInside);
      case "again":
        this.#recordJump(step.label, before, isInside);
        return unreachable;
      case "parallel": {
        const forked = this.#stepIfOwn(step.label, before, isInside);
        const isForked = this.#ownLabels.has(step.label);
        // A role that is in one block walks through that block. A role that is in several has a
        // `Fork`, which counts as one step.
        const within = (now: Before, { steps }: (typeof step.blocks)[number]): Before => {
          const end = this.#walkSteps(steps, now, isInside);
          return isForked ? now : end;
        };
        return step.blocks.reduce(within, forked);
      }
      case "abort":
        return unreachable;
      default:
        return this.#stepIfOwn(step.label, before, isInside);
    }
  }

  /**
   * Walks a loop's body until no new state reaches its `again`, and returns the states at its end.
   */
  #walkToFixpoint({ label, steps }: Rec<Code>, before: Before, isInside: boolean): Before {
    for (let start = before; ;) {
      const back = new Set(start);
      this.#statesAtAgain.set(label, back);
      const end = this.#walkSteps(steps, start, isInside);
      if (back.size === start.size) return end;
      start = back;
    }
  }

  /** Notes whether the loop can end in an iteration in which the role has had no step. */
  #noteLoopExit(end: Before): Before {
    if ([...end].some((each) => each.startsWith("next "))) this.#seesLastIteration = false;
    return end;
  }

  #recordJump(label: string, before: Before, isInside: boolean): void {
    const repeatsThisLoop = isInside && label === this.#rec.label;
    // If some path reaches the jump without a step of the role in this iteration, the role would
    // miss that iteration.
    if (repeatsThisLoop && [...before].some((each) => !each.startsWith("same ")))
      this.#canCount = false;
    const back = this.#statesAtAgain.get(label);
    for (const each of repeatsThisLoop ? withProgress(before, "next") : before) back?.add(each);
  }

  /**
   * Advances the role's iteration-counting states over the step `label`, if the role takes part in
   * it.
   */
  #stepIfOwn(label: string, before: Before, isInside: boolean): Before {
    return this.#ownLabels.has(label) ? this.#recordStep(label, before, isInside) : before;
  }

  /**
   * Records that the role takes the step `label` after each state in `before`, and returns the new
   * state.
   */
  #recordStep(label: string, before: Before, isInside: boolean): Before {
    if (before.size === 0) return before;
    (isInside ? this.#labelsInLoop : this.#labelsOutsideLoop).add(label);
    if (isInside) for (const each of before) this.#recordSuccessor(each, label);
    return new Set([`same ${label}`]);
  }

  /**
   * Records that `label` can directly follow the state `before`. If a new iteration lies between
   * them, the earlier step ends one and `label` begins one.
   */
  #recordSuccessor(before: string, label: string): void {
    const [progress, last] = parseState(before);
    const pair = `${last}\n${label}`;
    if ((this.#progressBetween.get(pair) ?? progress) !== progress) this.#canCount = false;
    this.#progressBetween.set(pair, progress);
    if (progress !== "next" || !this.#labelsInLoop.has(last)) return;
    this.#ends.add(last);
    this.#begins.add(label);
  }
}

function withProgress(before: Before, progress: LoopProgress): Before {
  return new Set([...before].map((each) => `${progress} ${parseState(each)[1]}`));
}

function parseState(before: string): readonly [how: LoopProgress, last: string] {
  const at = before.indexOf(" ");
  const progress = before.slice(0, at);
  return [progress === "next" || progress === "entered" ? progress : "same", before.slice(at + 1)];
}
