/**
 * Finds a stream (an unbounded loop) whose side effects are never committed (AURA1431). When a
 * session is cancelled, its side effects are undone or, if they have no `undo`, reported. A commit
 * point, a message with `commits: true`, exempts the side effects in its causal past. Without one,
 * a cancellation affects every earlier iteration too.
 */
import { commitFaults, isCommitPoint } from "../../dsl/check/commits.ts";
import {
  allSteps,
  calleesIn,
  canBeMissing,
  goesOn,
  isEventStep,
  partsOf,
  roleKind,
} from "../../dsl/model/global.ts";
import type { GlobalStep, GlobalType, RolesOf, Steps } from "../../dsl/model/global.ts";
import { stepsWithin } from "../../dsl/model/nested-steps.ts";
import { isRace, raceAround, raceInsideAdvice } from "../../dsl/model/races.ts";
import { UNTIL_CANCELLED } from "../../dsl/model/stream.ts";
import type { SourceCode } from "../read/source.ts";
import { allMoves, hasEffect, isCall, movesOf } from "./flow.ts";
import type { Move } from "./flow.ts";
import type { Risk } from "./risks.ts";

/**
 * A step with the role that performs it and the roles that receive its message. Roles inside
 * callees are named as in the stream's own choreography.
 */
interface RoleStep {
  readonly step: GlobalStep<unknown>;
  readonly role: string;
  readonly receivers: readonly string[];
}

/**
 * Returns an error for each stream that repeats a side effect (a step with `once` or `undo`) from
 * which no chain of messages leads to a commit point.
 * @param project the choreographies of the same file, which may call it
 */
export function commitRisks(
  global: GlobalType<SourceCode>,
  project: readonly GlobalType<SourceCode>[],
): readonly Risk[] {
  return allSteps(global.steps).flatMap((step): readonly Risk[] => {
    if (step.verb !== "rec" || step.atMost !== UNTIL_CANCELLED) return [];
    const repeated = stepsBeforeAgain(step.steps, [step.label], false);
    const inside = movesAmong(repeated, movesOf(global)).flatMap(({ roles, ...move }) =>
      roles.map((role) => ({ ...move, role })),
    );
    const reaching = rolesReachingCommit(inside);
    const effect = inside.find(
      (each) => hasEffect(each.step) && !reachesCommitPoint(each, inside, reaching),
    );
    if (effect === undefined) return [];
    const [committer] = reaching;
    const [cause, advice] = causeAndAdvice(effect.role, committer, global);
    const todo =
      committer === undefined
        ? (placeAdvice(step, global, project) ?? messageAdvice(repeated, global) ?? advice)
        : advice;
    const what = `${cause}, so a cancellation or failure undoes or reports '${effect.step.label}' of earlier iterations too`;
    return [{ code: "AURA1431", step, what, todo }];
  });
}

/**
 * Returns the error's cause and advice for an uncommitted side effect of `role`. `committer` is a
 * role that sends a commit point, if the loop has any.
 */
function causeAndAdvice(
  role: string,
  committer: string | undefined,
  global: RolesOf,
): readonly [cause: string, todo: string] {
  if (committer === undefined)
    return [
      "the stream repeats without a commit point",
      "Give the message that completes an iteration commits: true",
    ];
  const [sender, message] =
    roleKind(role, global) === "many"
      ? [`each member of '${role}'`, `a collect by '${role}'`]
      : [`'${role}'`, `a message from '${role}' to '${committer}'`];
  return [
    `no message leads from ${sender} to a commit point`,
    `Put ${message} between that step and the commit point`,
  ];
}

/** Where to commit. If a wait came first, a cancellation during it would undo the side effects. */
const COMMIT_AT_ONCE = "right after an iteration's side effects, before any wait";

/** Returns other advice if the stream is in a place where nothing may commit. */
function placeAdvice(
  stream: GlobalStep<unknown>,
  global: GlobalType<unknown>,
  project: readonly GlobalType<unknown>[],
): string | undefined {
  if (raceAround(stream, global.steps) !== undefined)
    return `A race's block cannot commit. ${raceInsideAdvice(stream)}. Outside that race, commit ${COMMIT_AT_ONCE}`;
  for (const caller of project) {
    const call = allSteps(caller.steps).find(
      (step) =>
        calleesIn([step]).some(({ name }) => name === global.name) &&
        "callee" in step &&
        (canBeMissing(step) || "each" in step || raceAround(step, caller.steps) !== undefined),
    );
    if (call !== undefined)
      return `${caller.name} can continue without its call '${call.label}', which therefore cannot commit. Move the loop and any wait to ${caller.name}, call one iteration at a time outside any race, and commit right after that call`;
  }
  return undefined;
}

/**
 * Returns other advice if the last message of an iteration cannot commit, or if a wait or a race
 * separates it from a side effect.
 * @param repeated the steps of the stream that another iteration can follow
 */
function messageAdvice(repeated: Steps<unknown>, global: GlobalType<unknown>): string | undefined {
  if (!Object.keys(global.roles).some((role) => roleKind(role, global) === "one"))
    return `A family cannot commit, so declare a single-device role, and let it broadcast with commits: true ${COMMIT_AT_ONCE}`;
  const steps = repeated.flatMap((step) => ("callee" in step ? stepsWithin([step]) : step));
  const last = repeated.findLast((step) => isEventStep(step) || "callee" in step);
  const canCommit =
    last !== undefined &&
    isEventStep(last) &&
    commitFaults({ ...last, commits: true }, global).length === 0 &&
    raceAround(last, global.steps) === undefined &&
    !steps
      .slice(steps.findIndex(hasEffect), steps.indexOf(last))
      .some((step) => step.verb === "wait" || isRace(step));
  return canCommit
    ? undefined
    : `Commit ${COMMIT_AT_ONCE}, with a required message of a single-device role outside any race`;
}

/**
 * Returns the steps of a loop's body that another iteration can follow: those, at any depth, from
 * which an `again` (a jump to a loop's start) of one of `loops` can be reached.
 * @param loops the labels of the loop, and of the loops inside it that enclose `steps`
 * @param repeatsAfter whether such an `again` can be reached after the last of `steps`
 */
export function stepsBeforeAgain(
  steps: Steps<unknown>,
  loops: readonly string[],
  repeatsAfter: boolean,
): Steps<unknown> {
  const isAgain = ({ verb, label }: GlobalStep<unknown>): boolean =>
    verb === "again" && loops.includes(label);
  return steps.reduceRight<Steps<unknown>>((later, step, at) => {
    const repeats = goesOn(step) && (at === steps.length - 1 ? repeatsAfter : later.length > 0);
    if (!repeats && !allSteps([step]).some(isAgain)) return [];
    const enclosingLoops = step.verb === "rec" ? [...loops, step.label] : loops;
    return [
      step,
      ...partsOf(step).flatMap((part) => stepsBeforeAgain(part.steps, enclosingLoops, repeats)),
      ...later,
    ];
  }, []);
}

/**
 * Returns the senders of commit points, followed by the roles from which a chain of messages leads
 * to one. The order of the steps does not matter, because a chain can continue in the next
 * iteration.
 */
function rolesReachingCommit(steps: readonly RoleStep[]): ReadonlySet<string> {
  const reaching = new Set(steps.filter(({ step }) => isCommitPoint(step)).map(({ role }) => role));
  for (const receiver of reaching)
    for (const { role, receivers } of steps) if (receivers.includes(receiver)) reaching.add(role);
  return reaching;
}

/**
 * Returns whether a commit point can follow `effect`: its role sends one, or sends a message to a
 * role in `reaching`. If every member of a role performs the effect, a message from one selected
 * member (`only`) does not count, because it follows only that member's effect.
 */
function reachesCommitPoint(
  effect: RoleStep,
  steps: readonly RoleStep[],
  reaching: ReadonlySet<string>,
): boolean {
  return steps
    .filter(
      ({ step, role }) => role === effect.role && ("only" in effect.step || !("only" in step)),
    )
    .some(
      ({ step, receivers }) => isCommitPoint(step) || receivers.some((role) => reaching.has(role)),
    );
}

/** Returns the moves of `steps`, with those of their callees. */
export function movesAmong(steps: Steps<unknown>, moves: readonly Move[]): readonly Move[] {
  return allMoves(moves).filter(({ step, within }) => steps.includes(within.find(isCall) ?? step));
}
