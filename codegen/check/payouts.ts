/**
 * Finds steps whose timeout would end a session after a commit point but before a later side
 * effect (AURA1432). A commit point is a message with `commits: true`, after which earlier side
 * effects are never undone.
 * For example, a shop charges a card, commits, waits for the customer's message, and then refunds a
 * deposit. If that wait times out, the charge stays and the refund never runs. The check walks the
 * steps once for each role.
 */
import { isCommitPoint, mayBeOptional } from "../../dsl/check/commits.ts";
import { labelsReadBy } from "../../dsl/check/races.ts";
import { isDated } from "../../dsl/model/dates.ts";
import {
  allSteps,
  canBeMissing,
  goesOn,
  isEventStep,
  ownerOf,
  partsOf,
} from "../../dsl/model/global.ts";
import type { GlobalStep, GlobalType, Steps } from "../../dsl/model/global.ts";
import { isInterrupting, isRace, openingSteps } from "../../dsl/model/races.ts";
import { readsOf } from "../read/reads.ts";
import type { SourceCode } from "../read/source.ts";
import { commonCode } from "./actions.ts";
import { hasEffect } from "./flow.ts";
import type { Risk } from "./risks.ts";

type Step = GlobalStep<unknown>;

/**
 * The state of the walk for one role: its commit point before, and its side effect after, the steps
 * being checked. If both exist, a timeout of those steps is a risk.
 */
interface Surroundings {
  readonly role: string;
  /** A commit point of the role that can precede the steps being checked. */
  readonly commit?: Step | undefined;
  /** A side effect of the role that can follow the sequence of steps being checked. */
  readonly effect?: Step | undefined;
  /**
   * The first steps of the branches of all choices. They cannot be made optional, so their error
   * gives other advice.
   */
  readonly firsts: ReadonlySet<Step>;
  /** The labels of the steps that later steps or the result cannot do without. */
  readonly needed: ReadonlySet<string | undefined>;
}

/**
 * Returns one error for each step that can time out between a role's commit point and a later
 * side effect of that role.
 */
export function payoutRisks(global: GlobalType<SourceCode>): readonly Risk[] {
  const { roles, steps } = global;
  const needed = neededLabels(global);
  const firsts = new Set(
    allSteps(steps).flatMap((step) =>
      step.verb === "choice" ? step.branches.flatMap(openingSteps) : [],
    ),
  );
  const risks = Object.keys(roles).flatMap((role) => risksIn(steps, { role, firsts, needed }));
  return risks.filter((risk) => risk === risks.find(({ step }) => step === risk.step));
}

/**
 * Checks each step of a sequence, between the role's nearest commit point before it and next side
 * effect after it. If the sequence has none, those of the enclosing steps (`outer`) apply.
 */
function risksIn(steps: Steps<unknown>, outer: Surroundings): readonly Risk[] {
  const { role } = outer;
  return steps.flatMap((step, at) => {
    const before = steps.slice(0, at);
    const after = steps.slice(at + 1);
    const commit = stepsPerformedBy(role, before).findLast(isCommitPoint) ?? outer.commit;
    // A side effect after the sequence counts only if the sequence can reach its end or repeat.
    const continues = allSteps(after).some(({ verb }) => verb === "again") || after.every(goesOn);
    const effect =
      stepsPerformedBy(role, after).find(hasEffect) ?? (continues ? outer.effect : undefined);
    return risksAt(step, { ...outer, commit, effect });
  });
}

/**
 * Returns the error for a single step, or the errors for the steps inside a loop, choice, race
 * or parallel step.
 */
function risksAt(step: Step, context: Surroundings): readonly Risk[] {
  const { role, commit, effect } = context;
  if (step.verb === "rec") {
    // A commit point in a loop also precedes the steps of later iterations. Count it only if a side
    // effect follows the loop. Otherwise each iteration has run its own side effects before the
    // next one can time out.
    const commitInLoop = effect && stepsPerformedBy(role, step.steps).find(isCommitPoint);
    return risksIn(step.steps, { ...context, commit: commit ?? commitInLoop });
  }
  // A timeout in one block of a race is harmless if another block is sure to finish.
  if (partsOf(step).length > 0)
    return isRace(step) && !canTimeOut(step, role)
      ? []
      : partsOf(step).flatMap((part) => risksIn(part.steps, context));
  // The step may itself have a side effect that its timeout skips, as a call can.
  const skippedEffect = effect ?? stepsPerformedBy(role, [step]).find(hasEffect);
  if (commit === undefined || skippedEffect === undefined || !canTimeOut(step, role)) return [];
  const skipped = skippedEffect === step ? "its side effect" : `'${skippedEffect.label}'`;
  const what = `its timeout ends the session without ${skipped}, and undoes nothing before the commit point '${commit.label}'`;
  return [{ code: "AURA1432", step, what, todo: adviceFor(step, context, skipped) }];
}

function adviceFor(step: Step, { role, firsts, needed }: Surroundings, skipped: string): string {
  if (ownerOf(step) === role) return "Remove its until, so that it runs however late it is reached";
  if (firsts.has(step) && !isCommitPoint(step)) return `Race its choice with a wait at '${role}'`;
  if (!mayBeOptional(step) || needed.has(step.label))
    return `It cannot be optional, so commit only after it, or move ${skipped} before it`;
  const cost = `${skipped} can then run without it, and must check for that`;
  return "callee" in step
    ? `Make the steps of other roles in it optional, or give it onAbort: "absent"; ${cost}`
    : `Make it optional, or race it with a wait at '${role}'; ${cost}`;
}

/** Returns the labels that must have an Agreed value, or whose events a later step reads. */
function neededLabels({ steps, result }: GlobalType<SourceCode>): ReadonlySet<string | undefined> {
  const read = allSteps(steps).flatMap((step) => [
    ...labelsReadBy(step),
    ...commonCode(step).flatMap((code) => [...readsOf(code).names.keys()]),
  ]);
  return new Set([result, ...read]);
}

/**
 * Returns whether a timeout of `step` can end the session for `role`. The role's own message is
 * sent whenever the role reaches it, so it can time out only if it has a date (`until`). A race
 * times out only if all of its blocks can, apart from those that begin with an interrupt, which may
 * never be sent.
 */
function canTimeOut(step: Step, role: string | undefined): boolean {
  const anyCanTimeOut = (steps: Steps<unknown>, player = role): boolean =>
    steps.some((each) => canTimeOut(each, player));
  // The session continues without an optional step, and an interrupt has no deadline of its own.
  if (canBeMissing(step) || "interrupts" in step) return false;
  // If the role takes no part in the callee, "" matches no sender, so all messages count as another
  // role's.
  if ("callee" in step)
    return anyCanTimeOut(step.callee.steps, calleeRoleOf(step.roles, role) ?? "");
  if (isEventStep(step)) return step.by !== role || isDated(step);
  return isRace(step)
    ? step.blocks.every((block) => isInterrupting(block) || anyCanTimeOut(block.steps))
    : partsOf(step).some((part) => anyCanTimeOut(part.steps));
}

/** Returns the steps that `role` performs, including nested steps and those in callees. */
function stepsPerformedBy(role: string | undefined, steps: Steps<unknown>): Steps<unknown> {
  if (role === undefined) return [];
  return allSteps(steps).flatMap((step) => {
    if ("callee" in step)
      return stepsPerformedBy(calleeRoleOf(step.roles, role), step.callee.steps);
    return ownerOf(step) === role ? [step] : [];
  });
}

/**
 * Returns the callee's role that the caller's `role` plays, if any. `roles` maps the callee's roles
 * to the caller's.
 */
function calleeRoleOf(
  roles: Readonly<Record<string, string>>,
  role: string | undefined,
): string | undefined {
  return Object.keys(roles).find((name) => roles[name] === role);
}
