/**
 * The rules of choices: the decider sends first in each branch, a label shared by branches means
 * the same event, and every other role can follow the choice. A role can follow if its behaviours
 * in the branches merge into one, which differs only after a message has revealed the branch.
 */
import { amountText, sameEvent } from "../model/code.ts";
import { allSteps, isEventStep, ownerOf } from "../model/global.ts";
import type { Branch, Choice, GlobalStep, GlobalType, Steps } from "../model/global.ts";
import type { ConflictReason } from "../projection/conflict.ts";
import { localText } from "../projection/local.ts";
import { projection } from "../projection/project.ts";
import type { Projection } from "../projection/unfold.ts";
import { everyone } from "../model/role.ts";
import type { DiagnosticCode } from "./diagnostics.ts";
import { problemAt } from "./problem.ts";
import type { Fault, Problem } from "./problem.ts";
import { abortThatInvolves } from "./races.ts";

export const branchRules = Object.freeze({
  AURA1301: {
    rule: "C2",
    title: "A choice implements every branch of the session type.",
    explanation:
      "The deciding role may take any branch. Add the missing one under its first label, or " +
      "remove it from the session type.",
  },
  AURA1302: {
    rule: "C2",
    title: "A branch is named after its first label.",
    explanation: "Correct the name, or add the branch to the session type.",
  },
  AURA1303: {
    rule: "C2",
    title: "The deciding role sends first in each branch.",
    explanation:
      "The other roles learn the decision from the branch's first event, and would otherwise " +
      "keep waiting. Start each branch with a broadcast or send by the deciding role, or " +
      "decide at everyone from Agreed values. If one member of a family decides, start each " +
      "branch with a broadcast that has the same only as the choice.",
  },
  AURA1304: {
    rule: "C2",
    title: "A role whose behaviour depends on a choice learns the branch.",
    explanation:
      "The role acts differently in two branches, but no event shows it which was taken. Send " +
      "it an empty message in both branches before they differ. A broadcast works too, but " +
      "shows its payload to every role.",
  },
  AURA1305: {
    rule: "C3",
    title: "A role never has to guess whether to send or receive.",
    explanation:
      "The role sends in one branch and receives in another, without knowing which was taken " +
      "(mixed choice). Send it an event in each branch first.",
  },
  AURA1306: {
    rule: "C4",
    title: "A role learns of a choice from one sender.",
    explanation:
      "The role's first event has a different sender in each branch. Events of different " +
      "authors are unordered, so it could mistake a late event for the decision. Let one " +
      "role, preferably the deciding one, inform it in both.",
  },
  AURA1307: {
    rule: "C1",
    title: "A label shared by branches has one event and one author.",
    explanation:
      "A receiver identifies an event's author and type by its label. Use the same verb, role " +
      "and event in both branches, or rename one step.",
  },
  AURA1308: {
    rule: "C4",
    title: "A label shared by branches is awaited in the same way.",
    explanation:
      "The event, deadline or accept check differs between branches, but the receiver does " +
      "not yet know the branch. Make the steps identical, or rename one.",
  },
  AURA1309: {
    rule: "C2",
    title: "A role's branches can be merged.",
    explanation:
      "Until a role learns the decision, it must behave the same in every branch. Send it the " +
      "decision first, or make its steps identical.",
  },
  AURA1310: {
    rule: "C13",
    title: "A role learns of an aborting branch before it acts or returns.",
    explanation:
      "An abort interrupts a role that is waiting to receive. A role that would send, " +
      "compute, sleep, check, call or return could do so before the abort arrives. Send it " +
      "the decision first.",
  },
} as const);

/**
 * Checks that each choice's decider sends first, and that shared labels agree. `checkMerges` checks
 * whether the other roles can follow.
 */
export function checkBranches<Code>(steps: Steps<Code>): readonly Problem<Code>[] {
  const all = allSteps(steps);
  const choices = all.filter((step) => step.verb === "choice");
  return [...choices.flatMap(checkDeciderSendsFirst), ...checkSharedLabels(all)];
}

/**
 * Checks that each branch opens with an event of the decider, since that is how the other roles
 * learn the decision (AURA1303).
 */
function checkDeciderSendsFirst<Code>(choice: Choice<Code>): readonly Problem<Code>[] {
  if (choice.by === everyone) return [];
  if (choice.only !== undefined)
    return choice.branches.flatMap((each) => checkMemberBroadcastsFirst(choice, each));
  return choice.branches.flatMap((branch) => {
    const first = firstStep(branch.steps);
    if (first === undefined || revealsDecision(first, choice.by)) return [];
    const owner = ownerOf(first);
    const begins = owner === undefined ? first.verb : `${first.verb} by '${owner}'`;
    const fault: Fault<Code> = {
      code: "AURA1303",
      what: `the branch '${branch.label}' begins with ${begins}, but '${choice.by}' decides`,
      todo: `Begin the branch with a broadcast or send by '${choice.by}'`,
      role: choice.by,
      also: [choice],
    };
    return [problemAt(first, fault)];
  });
}

/**
 * Checks a branch of a choice that one family member decides. That member must broadcast first,
 * because the rest of its family has to learn the decision too.
 */
function checkMemberBroadcastsFirst<Code>(
  choice: Choice<Code>,
  { label, steps: [first] }: Branch<Code>,
): readonly Problem<Code>[] {
  const { by, only } = choice;
  if (first === undefined) return [];
  const isRequiredBroadcast =
    first.verb === "broadcast" && first.by === by && first.onTimeout === undefined;
  // At run time `only` is a function without source text, so any two count as equal here. That is
  // safe, since the interpreter lets the decider send this step in any case.
  if (isRequiredBroadcast && amountText(first.only) === amountText(only)) return [];
  // AURA1105 reports a family's broadcast that has no `only` at all.
  if (isRequiredBroadcast && first.only === undefined) return [];
  const fault: Fault<Code> = {
    code: "AURA1303",
    what: isRequiredBroadcast
      ? `'${label}' and its choice have different only functions, so a member that did not decide could send it`
      : `one member of '${by}' decides, and the branch '${label}' does not begin with its broadcast`,
    todo: `Begin the branch with a required broadcast by '${by}' that has the same only as the choice`,
    role: by,
    also: [choice],
  };
  return [problemAt(first, fault)];
}

/** Returns the first step of `steps`, looking inside a loop that opens them. */
function firstStep<Code>(steps: Steps<Code>): GlobalStep<Code> | undefined {
  const [first] = steps;
  return first?.verb === "rec" ? firstStep(first.steps) : first;
}

function revealsDecision<Code>(step: GlobalStep<Code>, decider: string): boolean {
  switch (step.verb) {
    case "broadcast":
    case "send":
    case "abort":
    case "choice":
      // If the first step is itself a choice, its branches are checked separately.
      return step.by === decider;
    default:
      return false;
  }
}

/**
 * Checks that a label which occurs in several branches has the same verb, author and event in each
 * (C1, AURA1307).
 */
function checkSharedLabels<Code>(all: readonly GlobalStep<Code>[]): readonly Problem<Code>[] {
  const first = new Map<string, GlobalStep<Code>>();
  return all.flatMap((step) => {
    if (step.verb === "again" || step.verb === "abort") return [];
    const earlier = first.get(step.label);
    if (earlier === undefined) {
      first.set(step.label, step);
      return [];
    }
    const difference = describeDifference(earlier, step);
    if (difference === undefined) return [];
    const fault: Fault<Code> = {
      code: "AURA1307",
      what: `'${step.label}' is in two branches ${difference}`,
      todo: "Rename one of the steps, or make them identical",
      also: [earlier],
    };
    return [problemAt(step, fault)];
  });
}

/**
 * Returns a phrase that says how two steps with the same label differ, or `undefined` if their
 * verb, role and event agree.
 */
function describeDifference<Code>(a: GlobalStep<Code>, b: GlobalStep<Code>): string | undefined {
  if (a.verb !== b.verb) return `with different verbs, ${a.verb} and ${b.verb}`;
  const ofA = ownerOf(a);
  const ofB = ownerOf(b);
  if (ofA !== undefined && ofA !== ofB) return `with different roles, '${ofA}' and '${ofB}'`;
  if (!isEventStep(a) || !isEventStep(b)) return undefined;
  return sameEvent(a.event, b.event) ? undefined : "with different events";
}

const codeByReason: Readonly<Record<ConflictReason, DiagnosticCode>> = {
  payload: "AURA1308",
  senders: "AURA1306",
  mixed: "AURA1305",
  ending: "AURA1304",
  acting: "AURA1304",
  abort: "AURA1310",
  untold: "AURA1309",
};

export type ProjectRole<Code> = (role: string) => Projection<Code>;

/**
 * Projects the choreography onto each role, and reports the first choice that the role cannot
 * follow, with its local type in both branches.
 */
export function checkMerges<Code>(
  global: GlobalType<Code>,
  projectRole: ProjectRole<Code>,
): readonly Problem<Code>[] {
  return Object.keys(global.roles).flatMap((role) => {
    const projected = projectRole(role);
    if (projected.conflict === undefined) return [];
    const { choice, branches, reason, what, todo } = projected.conflict;
    const locals = Object.fromEntries(
      branches.map((branch) => [branch.label, branchTypeText(branch, role, global)]),
    );
    const fault = { code: codeByReason[reason], what, todo, role, also: branches, locals };
    const cause = abortThatInvolves(projected.conflict, global.steps);
    if (cause === undefined) return [problemAt(choice, fault)];
    const why = `'${role}' takes part only because the race '${cause.race.label}' has an abort, which involves every role`;
    return [
      problemAt(choice, { ...fault, what: `${what}. ${why}`, also: [cause.abort, ...branches] }),
    ];
  });
}

/** Returns the text of `role`'s local type for one branch alone, to show in a merge error. */
function branchTypeText<Code>(
  { steps }: Branch<Code>,
  role: string,
  global: GlobalType<Code>,
): string {
  const { body } = projection({ ...global, steps }, role);
  if (body === undefined) return "…";
  return localText(body.at(-1)?.instruction === "Return" ? body.slice(0, -1) : body);
}
