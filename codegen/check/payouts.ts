/**
 * Warns of steps whose timeout would end a session after a commit point but before a later side
 * effect (AURA1432). A commit point (`commits: true`) makes earlier side effects permanent, so such
 * a timeout could keep a charge and skip the payout or refund that should follow.
 */
import { isCommitPoint } from "../../dsl/check/commits.ts";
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
import type { Risk } from "./risks.ts";

type Step = GlobalStep<unknown>;

/**
 * The commit point and the side effect that surround a sequence of steps, for one role. A timeout
 * between the two is the risk.
 */
interface Around {
  readonly role: string;
  /** A commit point of the role that can precede the steps being checked. */
  readonly commit?: Step | undefined;
  /** A side effect of the role that can follow the sequence of steps being checked. */
  readonly effect?: Step | undefined;
  /** The first messages of all branches, which cannot be made optional. */
  readonly firsts: ReadonlySet<Step>;
}

/**
 * Returns one warning for each step that can time out between a role's commit point and a later
 * side effect of that role.
 */
export function payoutRisks({ roles, steps }: GlobalType<unknown>): readonly Risk[] {
  const firsts = new Set(
    allSteps(steps).flatMap((step) =>
      step.verb === "choice" ? step.branches.flatMap(openingSteps) : [],
    ),
  );
  const risks = Object.keys(roles).flatMap((role) => risksIn(steps, { role, firsts }));
  return risks.filter((risk) => risk === risks.find(({ step }) => step === risk.step));
}

function risksIn(steps: Steps<unknown>, outer: Around): readonly Risk[] {
  const { role } = outer;
  return steps.flatMap((step, at) => {
    const before = steps.slice(0, at);
    const after = steps.slice(at + 1);
    const commit = stepsPerformedBy(role, before).findLast(isCommitPoint) ?? outer.commit;
    const continues = allSteps(after).some(({ verb }) => verb === "again") || after.every(goesOn);
    const effect =
      stepsPerformedBy(role, after).find(hasEffect) ?? (continues ? outer.effect : undefined);
    return risksAt(step, { ...outer, commit, effect });
  });
}

function risksAt(step: Step, context: Around): readonly Risk[] {
  const { role, commit, effect } = context;
  if (step.verb === "rec") {
    // A loop's commit point precedes the steps of later iterations. Count it only if a side effect
    // follows the loop: otherwise a timeout in a later iteration skips nothing that the earlier one
    // owes.
    const commitInLoop = effect && stepsPerformedBy(role, step.steps).find(isCommitPoint);
    return risksIn(step.steps, { ...context, commit: commit ?? commitInLoop });
  }
  if (partsOf(step).length > 0)
    return isRace(step) && !canTimeOut(step, role)
      ? []
      : partsOf(step).flatMap((part) => risksIn(part.steps, context));
  const skippedEffect = effect ?? stepsPerformedBy(role, [step]).find(hasEffect);
  if (commit === undefined || skippedEffect === undefined || !canTimeOut(step, role)) return [];
  const skipped = skippedEffect === step ? "its side effect" : `'${skippedEffect.label}'`;
  const what = `its timeout ends the session without ${skipped}, and undoes nothing before the commit point '${commit.label}'`;
  return [{ code: "AURA1432", step, what, todo: adviceFor(step, context) }];
}

function adviceFor(step: Step, { role, firsts }: Around): string {
  if ("callee" in step)
    return 'Make the steps of other roles in it optional, or give it onAbort: "absent"';
  if (ownerOf(step) === role) return "Remove its until, so that it runs however late it is reached";
  return firsts.has(step)
    ? `Race its choice with a wait at '${role}'`
    : `Make it optional, or race it with a wait at '${role}'`;
}

/**
 * Returns whether a timeout of `step` can end the session for `role`. The role's own message is
 * sent whenever the role reaches it, so it can time out only if it has a date.
 */
function canTimeOut(step: Step, role: string | undefined): boolean {
  const anyCanTimeOut = (steps: Steps<unknown>, player = role): boolean =>
    steps.some((each) => canTimeOut(each, player));
  if (canBeMissing(step) || "interrupts" in step) return false;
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

function calleeRoleOf(
  roles: Readonly<Record<string, string>>,
  role: string | undefined,
): string | undefined {
  return Object.keys(roles).find((name) => roles[name] === role);
}

/** Returns whether the step declares a side effect, with `once` or `undo`. */
function hasEffect(step: Step): boolean {
  return "once" in step || "undo" in step;
}
