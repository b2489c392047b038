/**
 * A choreography states its protocol twice: as a session type, an outline in text such as
 * `"Ask . { Accept | Reject }"`, and as a chain of builder calls (verbs such as `send` and
 * `choice`) with the details of each step. This file checks that the steps of the chain match the
 * session type, in order and in form.
 */
import { canBeMissing, isEventStep } from "../model/global.ts";
import type { Branch, Choice, GlobalStep, Parallel, Steps } from "../model/global.ts";
import { wrongVerb } from "../session/faults.ts";
import type { SessionBranch, SessionItem, SessionStep, SessionTree } from "../session/tree.ts";
import { mayBeOptional } from "./commits.ts";
import { longFormFaults } from "./long-form.ts";
import { nearest, problemAt } from "./problem.ts";
import type { Fault, Part, Problem } from "./problem.ts";
import { arbiterFault } from "./races.ts";

export const orderRules = Object.freeze({
  AURA1001: {
    rule: "order",
    title: "Steps follow the order of the session type.",
    explanation:
      "Every script relies on the order declared in session. Move the step, or change the " +
      "session type. Later steps in the same block are not checked until this is fixed.",
  },
  AURA1002: {
    rule: "order",
    title: "Every step of the session type is implemented.",
    explanation:
      "The chain, a branch or a block ends too early. Add the missing step, or remove it from " +
      "the session type.",
  },
  AURA1003: {
    rule: "order",
    title: "No step follows the end of the session type.",
    explanation: "Remove the step, or add it to the session type.",
  },
  AURA1004: {
    rule: "order",
    title: "A step marked '*' is sent by every member of a family.",
    explanation:
      "Each member writes its own event, and the wait counts distinct authors. Use collect, " +
      "or distribute for a separate payload per receiver. If only one role sends, remove the " +
      "'*'.",
  },
  AURA1005: {
    rule: "order",
    title: "A step sent by a whole family is marked '*'.",
    explanation:
      "The session type shows where one label stands for several events. Write 'Label*', or " +
      "use a single-sender verb.",
  },
  AURA1006: {
    rule: "order",
    title: "An optional step is marked '?'.",
    explanation:
      'With onTimeout or onAbort set to "absent", the step can end without a value, and later ' +
      "steps must handle that. Write 'Label?', or 'Label*?' for a family.",
  },
  AURA1007: {
    rule: "order",
    title: "A step marked '?' is optional.",
    explanation:
      "The session type says that the protocol can continue without this step, but the step " +
      "is required. Add onTimeout: \"absent\" (onAbort for a call), or remove the '?'. A step " +
      "without an event cannot be optional.",
  },
  AURA1010: {
    rule: "order",
    title: "Control flow uses the matching verb.",
    explanation:
      "The label is right, but the session type has a different construct here. Use choice " +
      "for { | }, rec for rec, again for a recursion's name, parallel for ( || ) and abort " +
      "for abort.",
  },
  AURA1020: {
    rule: "order",
    title: "A step has its required options and no unknown ones.",
    explanation:
      "A misspelt option would be ignored. Add the missing options, and correct or remove the " +
      "unknown ones.",
  },
} as const);

/** The result of comparing a chain with its session type. */
export interface Order<Code> {
  readonly problems: readonly Problem<Code>[];
  /** The steps whose position and verb match the session type. The other rules check only these. */
  readonly judged: ReadonlySet<GlobalStep<Code>>;
  /** True if the top-level steps match the session type through to its end. */
  readonly complete: boolean;
}

export function checkOrder<Code>(steps: Steps<Code>, session: SessionTree): Order<Code> {
  const walk = new OrderWalk<Code>();
  const complete = walk.sequence(steps, session, "end");
  return { problems: walk.problems, judged: walk.judged, complete };
}

class OrderWalk<Code> {
  readonly problems: Problem<Code>[] = [];
  readonly judged = new Set<GlobalStep<Code>>();
  #enclosingLoops: readonly string[] = [];

  /**
   * Compares `steps` with the session type's `items`, and returns whether their labels and verbs
   * match. It stops at the first mismatch, so that one mistake gives one problem. A missing step is
   * reported at `end`.
   */
  sequence(steps: Steps<Code>, items: SessionTree, end: Part<Code>): boolean {
    for (const [index, step] of steps.entries()) {
      const fault = this.#placeFault(step, items[index], steps[index - 1]);
      if (fault !== undefined) {
        this.problems.push(problemAt(step, fault));
        return false;
      }
      const item = items[index];
      if (item !== undefined) this.#checkMatchedStep(step, item);
    }
    const missing = items[steps.length];
    if (missing === undefined) return true;
    const before = end === "end" ? "returns" : "the end of its block";
    this.problems.push(
      problemAt(end, {
        code: "AURA1002",
        what: `the session still expects the step '${missing.label}'`,
        todo:
          missing.kind === "again"
            ? `End its block with .again("${missing.label}")`
            : `Add the step before ${before}`,
      }),
    );
    return false;
  }

  /**
   * Returns an error unless `step` has the label and the kind of verb that the session type's
   * `item` expects at this position.
   */
  #placeFault(
    step: GlobalStep<Code>,
    item: SessionItem | undefined,
    before: GlobalStep<Code> | undefined,
  ): Fault<Code> | undefined {
    if (step.verb === "again" && !this.#enclosingLoops.includes(step.label))
      return unboundLoopFault(step.label);
    if (item === undefined) return extraStepFault(step, before);
    if (step.label !== item.label) {
      return {
        code: "AURA1001",
        what: `the session expects the step '${item.label}' here, not '${step.label}'`,
        todo: "Put the steps in the session's order",
      };
    }
    return item.kind === "step" ? verbFault(step, item) : kindFault(step, item);
  }

  /**
   * Checks the `?` mark, the long form (`Ask{app → server}`) and the nested steps of a step whose
   * position and verb are right.
   */
  #checkMatchedStep(step: GlobalStep<Code>, item: SessionItem): void {
    this.judged.add(step);
    if (item.kind === "step") {
      const faults = [...markFault(step, item), ...longFormFaults(step, item)];
      this.problems.push(...faults.map((fault) => problemAt(step, fault)));
    } else if (step.verb === "abort" && item.kind === "abort") {
      const faults = longFormFaults(step, item);
      this.problems.push(...faults.map((fault) => problemAt(step, fault)));
    } else if (step.verb === "choice" && item.kind === "choice") {
      this.#checkParts(step, step.branches, item.branches);
    } else if (step.verb === "rec" && item.kind === "rec") {
      const outer = this.#enclosingLoops;
      this.#enclosingLoops = [...outer, step.label];
      this.sequence(step.steps, item.items, step);
      this.#enclosingLoops = outer;
    } else if (step.verb === "parallel" && item.kind === "parallel") {
      this.#checkParts(step, step.blocks, item.blocks);
    }
  }

  /**
   * Matches the branches or blocks of `step` with the `expected` ones by label, and reports unknown
   * and missing ones.
   */
  #checkParts(
    step: Choice<Code> | Parallel<Code>,
    parts: readonly Branch<Code>[],
    expected: readonly SessionBranch[],
  ): void {
    const word = step.verb === "choice" ? "branch" : "block";
    const names = expected.map(({ label }) => label);
    for (const part of parts) {
      const wanted = expected.find(({ label }) => label === part.label);
      if (wanted !== undefined) this.sequence(part.steps, wanted.items, part);
      else {
        const unused = names.filter((name) => !parts.some(({ label }) => label === name));
        this.problems.push(problemAt(part, unknownPartFault(part.label, step, word, unused)));
      }
    }
    const unknownCount = parts.filter(({ label }) => !names.includes(label)).length;
    const missing = names.filter((name) => !parts.some(({ label }) => label === name));
    // A misspelt branch was reported above as unknown, so do not also report it as missing.
    for (const name of missing.slice(unknownCount)) {
      this.problems.push(
        problemAt(step, {
          code: "AURA1301",
          what: `there is no ${word} '${name}'`,
          todo: `Add it to the ${step.verb}, or remove it from the session`,
        }),
      );
    }
  }
}

function unknownPartFault<Code>(
  label: string,
  step: Choice<Code> | Parallel<Code>,
  word: string,
  unused: readonly string[],
): Fault<Code> {
  const meant = nearest(label, unused) ?? unused[0];
  return {
    code: "AURA1302",
    what: `the session has no ${word} '${label}' here`,
    todo:
      meant === undefined
        ? `Remove the ${word}, or add it to the session`
        : `Name it by its first label in the session: '${meant}'`,
  };
}

function unboundLoopFault<Code>(label: string): Fault<Code> {
  return {
    code: "AURA1401",
    what: `again names '${label}', which is not an enclosing recursion`,
    todo: "Name an enclosing loop",
  };
}

function extraStepFault<Code>(
  step: GlobalStep<Code>,
  before: GlobalStep<Code> | undefined,
): Fault<Code> {
  if (before?.verb === "again" || before?.verb === "abort") {
    const ends = before.verb === "again" ? `repeats '${before.label}'` : "aborts";
    return {
      code: "AURA1403",
      what: `the step '${step.label}' comes after its block ${ends}`,
      todo: "Remove the step, or move it earlier",
      also: [before],
    };
  }
  return {
    code: "AURA1003",
    what: `the step '${step.label}' comes after the session's end`,
    todo: "Remove the step, or name it in the session",
  };
}

const controlFlowVerbs: ReadonlySet<string> = new Set([
  "choice",
  "rec",
  "again",
  "parallel",
  "abort",
]);

/**
 * Checks the verb of a step where the session type has a plain label. It must not be control flow,
 * and must be sent by a whole family exactly if the label has `*`.
 */
function verbFault<Code>(step: GlobalStep<Code>, item: SessionStep): Fault<Code> | undefined {
  if (controlFlowVerbs.has(step.verb)) {
    return {
      code: "AURA1010",
      what: `'${item.label}' is a single step in the session, but ${step.verb} is control flow`,
      todo: "Write it with a verb such as broadcast, send or local, or change the session",
    };
  }
  const isByWholeFamily = step.verb === "collect" || step.verb === "distribute" || "each" in step;
  if (item.star && !isByWholeFamily) {
    const each = `Add each with the family's name, atLeast and within, for a session with each member`;
    const fault = { code: "AURA1004", ...wrongVerb("star", step.label) } as const;
    return step.verb === "call" ? { ...fault, todo: each } : fault;
  }
  if (item.star || !isByWholeFamily) return undefined;
  const fault = { code: "AURA1005", ...wrongVerb("step", step.label) } as const;
  return step.verb === "call" ? { ...fault, todo: `Write '${step.label}*' in the session` } : fault;
}

/**
 * Checks the verb of a step where the session type has control flow: a choice, loop, jump, parallel
 * or abort.
 */
function kindFault<Code>(
  step: GlobalStep<Code>,
  item: Exclude<SessionItem, SessionStep>,
): Fault<Code> | undefined {
  const isRace = item.kind === "parallel" && item.isRace === true;
  if (step.verb === item.kind)
    return step.verb === "parallel" ? arbiterFault(step, isRace) : undefined;
  return { code: "AURA1010", ...wrongVerb(isRace ? "race" : item.kind, item.label) };
}

/** Checks that a step is optional exactly when the session type marks it with `?`. */
function markFault<Code>(step: GlobalStep<Code>, item: SessionStep): readonly Fault<Code>[] {
  const isOptional = canBeMissing(step);
  if (isOptional === item.optional) return [];
  const marked = `${item.label}${item.star ? "*" : ""}`;
  if (isOptional) {
    return [
      {
        code: "AURA1006",
        what: `'${item.label}' is required in the session type`,
        todo: `Write '${marked}?' in the session`,
      },
    ];
  }
  const option = step.verb === "call" && step.each === undefined ? "onAbort" : "onTimeout";
  const canBeOptional = step.verb === "call" || isEventStep(step);
  return [
    {
      code: "AURA1007",
      what: `'${marked}?' is optional${canBeOptional ? "" : `, but ${step.verb} always completes`}`,
      todo: mayBeOptional(step)
        ? `Add ${option}: "absent", or write '${marked}' in the session`
        : `Write '${marked}' in the session`,
    },
  ];
}
