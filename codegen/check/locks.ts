/**
 * Finds locks that pass the rules but exclude nobody, block their own session, or expire while
 * they are held (AURA1530 to AURA1533).
 * An `acquire` or `release` step names a lock for the static checks, and calls a choreography that
 * does the work. At run time the real lock is identified by the `operation` in that call's params,
 * and expires after its `lease`.
 */
import { sameCode } from "../../dsl/model/code.ts";
import { allSteps, calleesIn, partsOf } from "../../dsl/model/global.ts";
import type { Acquire, Callee, GlobalStep, Steps } from "../../dsl/model/global.ts";
import { isUnbounded, lengthOf } from "../../dsl/model/length.ts";
import { stepsWithin } from "../../dsl/model/nested-steps.ts";
import { constantOf } from "./durations.ts";
import { fieldOf, operationOf } from "./operations.ts";
import { expressionOf } from "../read/source.ts";
import { raceAround } from "../../dsl/model/races.ts";
import type { Risk } from "./risks.ts";
import { isCode } from "../read/option-text.ts";

type Step = GlobalStep<unknown>;
type AcquireStep = Acquire<unknown>;

/** The name of the built-in protocol that acquires an account's lock. */
const TAKE_LOCK = "take-lock";
const GIVE_LOCK = "give-lock";

/** Returns all lock errors for the choreography `global`. */
export function lockRisks(global: Callee): readonly Risk[] {
  return [
    releasesThatAcquire,
    aliasedLocks,
    plainCallsThatLock,
    releasedEarly,
    shortLeases,
  ].flatMap((find) => find(global));
}

function acquiresIn(steps: Steps<unknown>): readonly AcquireStep[] {
  return allSteps(steps).filter((step) => step.verb === "acquire");
}

/**
 * Finds a `release` that runs the choreography which acquires the lock. One choreography may do
 * both if its params differ.
 */
function releasesThatAcquire({ steps }: Callee): readonly Risk[] {
  return allSteps(steps).flatMap((step) => {
    if (step.verb !== "release") return [];
    const { name } = step.callee;
    const isSame = ({ lock, callee, params }: AcquireStep): boolean =>
      lock === step.lock && callee.name === name && sameCode(params, step.params);
    if (name !== TAKE_LOCK && !acquiresIn(steps).some(isSame)) return [];
    return {
      code: "AURA1530",
      step,
      what: `this release runs '${name}', which takes the lock '${step.lock}' again instead of releasing it`,
      todo: `Name the choreography that releases it${name === TAKE_LOCK ? ": giveLock" : ""}`,
    };
  });
}

/**
 * Finds an `acquire`, or a call that contains one, which takes the same lock as an earlier step
 * under another name. The deadlock rules compare names, and would miss it.
 */
function aliasedLocks({ steps }: Callee): readonly Risk[] {
  // The rules against deadlock compare nothing unless two locks can be held at once.
  if (!canHoldTwo(steps)) return [];
  const all = allSteps(steps);
  const takenIn = (step: Step): readonly AcquireStep[] => {
    if (step.verb === "acquire") return [step];
    if (step.verb !== "call") return [];
    return [step.callee, ...calleesIn(step.callee.steps)].flatMap((each) => acquiresIn(each.steps));
  };
  return all.flatMap((step, index) =>
    all
      .slice(0, index)
      .flatMap((earlier) =>
        takenIn(earlier).flatMap((first) =>
          takenIn(step).flatMap((second): readonly Risk[] => {
            const inSameChoreography = first === earlier && second === step;
            if (first.lock === second.lock || !isSameLock(first, second, inSameChoreography))
              return [];
            const what = `'${second.lock}' and '${first.lock}' name the same lock, so the rules against deadlock miss that it is taken twice`;
            return [
              {
                code: "AURA1531",
                step,
                what,
                todo: "Take it under one name, and only while it is not held",
              },
            ];
          }),
        ),
      )
      .slice(0, 1),
  );
}

function canHoldTwo(steps: Steps<unknown>): boolean {
  const takesLock = (some: Steps<unknown>): boolean =>
    stepsWithin(some).some(({ verb }) => verb === "acquire");
  return allSteps(steps).some((step) => {
    if (step.verb === "parallel")
      return step.blocks.filter((block) => takesLock(block.steps)).length > 1;
    if (step.verb === "call") return canHoldTwo(step.callee.steps);
    if (step.verb !== "acquire") return false;
    const held = stepsWhileHeld(stepsAfter(step, steps) ?? [], step.lock);
    return takesLock(held.filter((each) => "callee" in each));
  });
}

/**
 * Returns whether two `acquire` steps certainly take the same real lock: they call the same
 * choreography for the same operation, and with the same roles unless it is the built-in account
 * lock.
 * @param inSameChoreography whether both are steps of one choreography, so that equal role names
 * and equal code mean the same
 */
function isSameLock(first: AcquireStep, second: AcquireStep, inSameChoreography: boolean): boolean {
  if (first.callee.name !== second.callee.name) return false;
  const hasSameRoles =
    inSameChoreography &&
    Object.entries(first.roles).every(([name, role]) => second.roles[name] === role);
  if (first.callee.name !== TAKE_LOCK && !hasSameRoles) return false;
  const [one, other] = [first, second].map(({ params }) => operationIn(params));
  return one === undefined
    ? inSameChoreography && sameCode(first.params, second.params)
    : one === other;
}

/**
 * Finds a `call` that takes a lock without `acquire`, so that no rule checks its release. A call
 * whose value the choreography returns is exempt: that choreography is a wrapper, to be used in an
 * `acquire`.
 */
function plainCallsThatLock({ steps, result }: Callee): readonly Risk[] {
  const acquiringProtocols = new Set([
    TAKE_LOCK,
    ...acquiresIn(steps).map(({ callee }) => callee.name),
  ]);
  return allSteps(steps).flatMap((step) => {
    if (step.verb !== "call" || !acquiringProtocols.has(step.callee.name) || step.label === result)
      return [];
    return {
      code: "AURA1532",
      step,
      what: `this call takes a lock with '${step.callee.name}', and nothing checks that it is released or that other roles wait for it`,
      todo:
        raceAround(step, steps) === undefined
          ? "Use acquire and release"
          : "Use acquire before the race, and release after it",
    };
  });
}

/**
 * Finds a plain `call`, between an `acquire` and its `release`, that runs the choreography which
 * releases that lock.
 */
function releasedEarly({ steps }: Callee): readonly Risk[] {
  return acquiresIn(steps).flatMap((acquire) => {
    const { lock } = acquire;
    const releasingProtocols = new Set(
      allSteps(steps).flatMap((step) =>
        step.verb === "release" && step.lock === lock ? step.callee.name : [],
      ),
    );
    if (acquire.callee.name === TAKE_LOCK) releasingProtocols.add(GIVE_LOCK);
    // `plainCallsThatLock` already reports a call to the choreography that takes the lock.
    releasingProtocols.delete(acquire.callee.name);
    const held = operationIn(acquire.params);
    const mayRelease = (step: Step): boolean => {
      if (step.verb !== "call") return false;
      if (!releasingProtocols.has(step.callee.name))
        return allSteps(step.callee.steps).some(mayRelease);
      const calledOperation = operationIn(step.params);
      return held === undefined || calledOperation === undefined || calledOperation === held;
    };
    return stepsWhileHeld(stepsAfter(acquire, steps) ?? [], lock)
      .filter(mayRelease)
      .map((step): Risk => ({
        code: "AURA1532",
        step,
        what: `this call can release the lock '${lock}', and the steps after it still count on holding it`,
        todo: "Remove the call, or make it the lock's only release on this path",
      }));
  });
}

/**
 * Returns the `operation` in a call's params, which identifies the lock, if the source determines
 * it.
 */
function operationIn(params: unknown): string | undefined {
  return isCode(params) ? operationOf(params) : undefined;
}

/** Returns the steps, including nested ones, that precede the release of `lock` on their path. */
function stepsWhileHeld(steps: Steps<unknown>, lock: string): readonly Step[] {
  const endsHold = (step: Step): boolean => {
    if (step.verb === "release") return step.lock === lock;
    const ends = partsOf(step).map((part) => part.steps.some(endsHold));
    return (
      step.verb === "again" || (step.verb === "choice" ? ends.every(Boolean) : ends.includes(true))
    );
  };
  const last = steps.findIndex(endsHold);
  return (last < 0 ? steps : steps.slice(0, last + 1)).flatMap((step) => [
    step,
    ...partsOf(step).flatMap((part) => stepsWhileHeld(part.steps, lock)),
  ]);
}

/**
 * Finds an `acquire` whose constant `lease` is shorter than the longest time that the steps before
 * its `release` can take.
 */
function shortLeases({ steps }: Callee): readonly Risk[] {
  return acquiresIn(steps).flatMap((step) => {
    const { params } = step;
    const lease = isCode(params) ? constantOf(params, fieldOf(params, "lease")) : Number.NaN;
    const held = untilRelease(stepsAfter(step, steps) ?? [], step.lock);
    // Read only the formula's constant term. The terms that depend on parameters can only add to
    // it.
    const epochs = Number(/^\d+(?= \+|$)/.exec(lengthOf({ roles: {}, steps: held }))?.[0] ?? 0);
    if (!(epochs > lease)) return [];
    if (isUnbounded(String(epochs)))
      return {
        code: "AURA1533",
        step,
        what: `the lease of '${step.lock}' is ${lease} epochs, and a stream before its release can outlast any lease`,
        todo: "Acquire and release the lock in each iteration, or give the loop an atMost",
      };
    return {
      code: "AURA1533",
      step,
      what: `the lease of '${step.lock}' is ${lease} epochs, and the waits before its release can take ${epochs}`,
      todo: `Give a lease above ${epochs}, with time to acquire the lock, or shorten those waits`,
    };
  });
}

/** Returns the steps that follow `target` in its own list and in each enclosing list. */
function stepsAfter(target: Step, steps: Steps<unknown>): Steps<unknown> | undefined {
  for (const [index, step] of steps.entries()) {
    const inner =
      step === target
        ? []
        : partsOf(step)
            .map((part) => stepsAfter(target, part.steps))
            .find(Boolean);
    if (inner !== undefined) return [...inner, ...steps.slice(index + 1)];
  }
  return undefined;
}

/**
 * Returns a copy of `steps` whose worst-case duration is the time for which `lock` is held. Each
 * release becomes an abort, which ends its path, and constant timeouts and counts become numbers.
 */
function untilRelease(steps: Steps<unknown>, lock: string): Steps<unknown> {
  const withReleasesAsAborts = <Part extends { readonly steps: Steps<unknown> }>(
    part: Part,
  ): Part => ({
    ...part,
    steps: untilRelease(part.steps, lock),
  });
  return steps.map((step): Step => {
    if (step.verb === "release" && step.lock === lock)
      return { verb: "abort", label: "abort", by: "", reason: "", within: 0 };
    if (step.verb === "choice")
      return { ...step, branches: step.branches.map(withReleasesAsAborts) };
    if (step.verb === "parallel") return { ...step, blocks: step.blocks.map(withReleasesAsAborts) };
    if (step.verb === "rec")
      return { ...withReleasesAsAborts(step), atMost: constantOrCode(step.atMost) };
    if (step.verb === "wait") return { ...step, epochs: constantOrCode(step.epochs) };
    if ("callee" in step) return { ...step, callee: withReleasesAsAborts(step.callee) };
    return "within" in step ? { ...step, within: constantOrCode(step.within) } : step;
  });
}

function constantOrCode(amount: unknown): unknown {
  if (!isCode(amount)) return amount;
  const number = constantOf(amount, expressionOf(amount)?.compilerNode);
  return Number.isFinite(number) ? number : amount;
}
