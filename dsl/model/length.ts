/**
 * Computes the worst-case duration of a choreography in epochs (the unit of time, one second by
 * default). It counts from when all roles have started, and assumes that every wait lasts until its
 * deadline. Amounts that depend on parameters stay symbolic, as in `5 + 3 × rounds`.
 */
import { amountText, numberOf, sameCode } from "./code.ts";
import type {
  AmountCode,
  Branch,
  EventStep,
  GlobalStep,
  GlobalType,
  Rec,
  Steps,
} from "./global.ts";
import { allSteps, isEventStep, partsOf } from "./global.ts";
import { isInterrupting } from "./races.ts";
import { UNTIL_CANCELLED } from "./stream.ts";

/**
 * A polynomial over named amounts. It maps each product of names to its coefficient, and `""` to
 * the constant term.
 */
type Polynomial = ReadonlyMap<string, number>;

/** The worst-case durations of the paths through some steps, grouped by how the path exits. */
interface PathLengths {
  /**
   * The longest path that completes the steps and continues after them, or `undefined` if none
   * does.
   */
  readonly toNextStep: Polynomial | undefined;
  /** The longest path to an `again` that repeats an enclosing loop, by the loop's label. */
  readonly toAgain: ReadonlyMap<string, Polynomial>;
  /** The longest path on which the session ends within these steps, as by an abort or a timeout. */
  readonly toSessionEnd: Polynomial;
}

const DATE_TERM_PREFIX = "time until";
const zero: Polynomial = new Map();
const noPaths: PathLengths = Object.freeze({
  toNextStep: undefined,
  toAgain: new Map(),
  toSessionEnd: zero,
});

/**
 * Returns the worst-case duration of `global` in epochs, as a formula: `35`, or `5 + 3 × rounds`.
 */
export function lengthOf(global: Pick<GlobalType<unknown>, "roles" | "steps">): string {
  const { toNextStep = zero, toSessionEnd } = lengthsThrough(
    global.steps,
    needsConfirmation(global.roles),
  );
  return sumText(upperBound(toNextStep, toSessionEnd));
}

/**
 * Returns the worst-case epochs until `step` completes, including its own wait, or `undefined` if
 * `global` has no such step.
 */
export function lengthUntil(
  global: Pick<GlobalType<unknown>, "roles" | "steps">,
  step: GlobalStep<unknown>,
): string | undefined {
  const path = pathTo(step, global.steps);
  return path && sumText(lengthsThrough(path, needsConfirmation(global.roles)).toNextStep ?? zero);
}

/**
 * Returns whether the formula `length` includes the iterations of an `until: "cancelled"` loop, and
 * so is not a real bound.
 */
export function isUnbounded(length: string): boolean {
  return length.split(" ").some((term) => Number(term) >= UNTIL_CANCELLED - 1);
}

/**
 * Returns whether `steps` can take longer than the timeout `span`, for some values of the params.
 */
export function canOutlast(steps: Steps<unknown>, span: AmountCode<unknown>): boolean {
  const { toNextStep = zero, toSessionEnd } = lengthsThrough(steps, false);
  const sameAs = (step: GlobalStep<unknown>): boolean =>
    "within" in step && sameCode(step.within, span);
  const label = allSteps(steps).find(sameAs)?.label;
  const limit = amountTerm(span, `within of '${label}'`);
  return [...upperBound(toNextStep, toSessionEnd)].some(
    ([name, count]) => count > (limit.get(name) ?? 0),
  );
}

/**
 * Returns whether the formula `length` includes a wait until a calendar date (a step's `until`).
 */
export function hasDate(length: string): boolean {
  return length.includes(DATE_TERM_PREFIX);
}

/**
 * Returns the steps on the path to `target`. If `target` is in a loop, the path includes all
 * earlier iterations.
 */
function pathTo(target: GlobalStep<unknown>, steps: Steps<unknown>): Steps<unknown> | undefined {
  for (const [at, step] of steps.entries()) {
    if (step === target) return steps.slice(0, at + 1);
    for (const part of partsOf(step)) {
      const inside = pathTo(target, part.steps);
      if (inside === undefined) continue;
      return [
        ...steps.slice(0, at),
        ...(step.verb === "rec" ? [withPartialIteration(step, inside)] : inside),
      ];
    }
  }
  return undefined;
}

/**
 * Rewrites the loop `rec` so that it runs full iterations and can exit only through the partial
 * iteration `inside`.
 */
function withPartialIteration(rec: Rec<unknown>, inside: Steps<unknown>): Rec<unknown> {
  const { label } = rec;
  const deadEnd = { verb: "abort", label: "abort", by: "", reason: "", within: 0 } as const;
  const branches = [[...rec.steps, deadEnd], inside].map((steps) => ({ label, steps }));
  return { ...rec, steps: [{ verb: "choice", label, by: "", decide: "", branches }] };
}

function sumText(sum: Polynomial): string {
  const [[, number] = ["", 0], ...named] = [...sum].toSorted(([a], [b]) => (a < b ? -1 : 1));
  const terms = named.map(([name, coefficient]) =>
    coefficient === 1 ? name : `${coefficient} × ${name}`,
  );
  return [...(number === 0 && terms.length > 0 ? [] : [String(number)]), ...terms].join(" + ");
}

/**
 * Returns whether the session ends with a confirmation, in which devices compare the events that
 * they counted, to detect a sender that equivocated. With only two devices, a receiver has nobody
 * to compare with.
 */
function needsConfirmation(roles: GlobalType<unknown>["roles"]): boolean {
  return Object.keys(roles).length > 2 || Object.values(roles).includes("many");
}

/**
 * Returns the worst-case durations of the paths through `steps`, which start at the time `since`.
 * `hasConfirmation` is the result of `needsConfirmation`.
 */
function lengthsThrough(
  steps: Steps<unknown>,
  hasConfirmation: boolean,
  since: Polynomial = zero,
): PathLengths {
  let toNextStep: Polynomial | undefined = since;
  let ends = noPaths;
  for (const step of steps) {
    if (toNextStep === undefined) break;
    const start: Polynomial = toNextStep;
    const lengths = lengthsOfStep(step, hasConfirmation);
    const toAgain = new Map(
      [...lengths.toAgain].map(([label, path]) => [label, plus(start, path)]),
    );
    ends = joinAlternatives(ends, {
      toNextStep: undefined,
      toAgain,
      toSessionEnd: plus(start, lengths.toSessionEnd),
    });
    toNextStep = lengths.toNextStep && plus(start, lengths.toNextStep);
  }
  return { ...ends, toNextStep };
}

function lengthsOfStep(step: GlobalStep<unknown>, hasConfirmation: boolean): PathLengths {
  if (isEventStep(step)) return lengthsOfMessage(step, hasConfirmation);
  switch (step.verb) {
    case "wait":
      return {
        ...noPaths,
        toNextStep: timeUntilDate(step) ?? amountTerm(step.epochs, `epochs of '${step.label}'`),
      };
    case "abort":
      return { ...noPaths, toSessionEnd: amountTerm(step.within, "within of abort") };
    case "again":
      return { ...noPaths, toAgain: new Map([[step.label, zero]]) };
    case "choice":
    case "parallel":
      return lengthsOfParts(partsOf(step), hasConfirmation);
    case "rec":
      return lengthsOfLoop(step, hasConfirmation);
    case "call":
    case "acquire":
    case "release":
      return lengthsOfCall(step, hasConfirmation);
    default:
      return { ...noPaths, toNextStep: zero };
  }
}

/**
 * Returns the worst case over the branches of a choice, or over parallel blocks. A block of a race
 * may open with an interrupt: a message without a deadline of its own, which can be sent until
 * another block ends. Such a block is counted from the latest end of the other blocks.
 */
function lengthsOfParts(parts: readonly Branch<unknown>[], hasConfirmation: boolean): PathLengths {
  const through = (interrupts: boolean, since: Polynomial): PathLengths =>
    parts
      .filter((part) => isInterrupting(part) === interrupts)
      .map(({ steps }) => lengthsThrough(steps, hasConfirmation, since))
      .reduce(joinAlternatives, noPaths);
  const others = through(false, zero);
  return joinAlternatives(
    others,
    through(true, upperBound(others.toNextStep ?? zero, others.toSessionEnd)),
  );
}

/**
 * Returns the symbolic term `time until 'LABEL'` for a step whose deadline is a date, and otherwise
 * `undefined`.
 */
function timeUntilDate(step: GlobalStep<unknown>): Polynomial | undefined {
  return "until" in step ? new Map([[`${DATE_TERM_PREFIX} '${step.label}'`, 1]]) : undefined;
}

/**
 * Returns the durations of a message step. If devices confirm the event to each other, the
 * confirmations can take another `within`.
 */
function lengthsOfMessage(step: EventStep<unknown>, hasConfirmation: boolean): PathLengths {
  const within = timeUntilDate(step) ?? amountTerm(step.within, `within of '${step.label}'`);
  if ("failover" in step) {
    // The failover vote can add twice `within`, and its outcome is confirmed like any agreed event.
    const voted = times(within, new Map([["", 3]]));
    return { ...noPaths, toNextStep: voted, toSessionEnd: plus(voted, within) };
  }
  const isSeenByAll =
    step.verb === "broadcast" || (step.verb === "collect" && step.atLeast === "all");
  const awaitsConfirmation = hasConfirmation && isSeenByAll && step.onTimeout === undefined;
  return {
    ...noPaths,
    toNextStep: within,
    toSessionEnd: awaitsConfirmation ? plus(within, within) : within,
  };
}

/**
 * Returns the durations of a loop, in which every iteration but the last takes the longest path to
 * `again`.
 */
function lengthsOfLoop(step: Rec<unknown>, hasConfirmation: boolean): PathLengths {
  const { toNextStep, toAgain, toSessionEnd } = lengthsThrough(step.steps, hasConfirmation);
  const again = toAgain.get(step.label);
  const outer = new Map([...toAgain].filter(([label]) => label !== step.label));
  if (again === undefined) return { toNextStep, toAgain, toSessionEnd };
  const most = numberOf(step.atMost);
  // A symbolic loop bound is not reduced by one, because the polynomials have no negative terms.
  const before =
    most === undefined
      ? times(again, amountTerm(step.atMost, `atMost of '${step.label}'`))
      : times(again, new Map([["", Math.max(most - 1, 0)]]));
  return {
    toNextStep: toNextStep && plus(before, toNextStep),
    toAgain: new Map([...outer].map(([label, path]) => [label, plus(before, path)])),
    toSessionEnd: plus(before, toSessionEnd),
  };
}

/**
 * Returns the durations of a call. The callee has its own parameters, so their names get the suffix
 * `of CALLEE`.
 */
function lengthsOfCall(
  step: Extract<GlobalStep<unknown>, { verb: "call" | "acquire" | "release" }>,
  hasConfirmation: boolean,
): PathLengths {
  const { name, steps } = step.callee;
  const { toNextStep, toSessionEnd } = lengthsThrough(steps, hasConfirmation);
  const ofCallee = (sum: Polynomial): Polynomial =>
    new Map([...sum].map(([key, count]) => [key === "" ? key : `${key} of ${name}`, count]));
  // Only a call with `each` has a `within`.
  if (step.verb === "call" && step.within !== undefined) {
    const longest = upperBound(
      amountTerm(step.within, `within of '${step.label}'`),
      ofCallee(toSessionEnd),
    );
    return { ...noPaths, toNextStep: longest, toSessionEnd: longest };
  }
  // With `onAbort`, the caller also continues after the paths that end the callee's session early.
  const continuesAfterAbort = step.verb === "call" && step.onAbort !== undefined;
  const after = continuesAfterAbort ? upperBound(toNextStep ?? zero, toSessionEnd) : toNextStep;
  return { ...noPaths, toNextStep: after && ofCallee(after), toSessionEnd: ofCallee(toSessionEnd) };
}

/**
 * Converts a timeout or a count to a polynomial: a constant if it is a number, and otherwise one
 * symbolic term. `what` names the term if the amount has no simple name.
 */
function amountTerm(amount: AmountCode<unknown>, what: string): Polynomial {
  const number = numberOf(amount);
  if (number !== undefined) return new Map([["", number]]);
  const text = amountText(amount);
  return new Map([[/^[\w$]+$/.test(text) ? text : what, 1]]);
}

/** Joins two alternatives, by taking the longer path for each kind of exit. */
function joinAlternatives(a: PathLengths, b: PathLengths): PathLengths {
  const toNextStep =
    a.toNextStep && b.toNextStep
      ? upperBound(a.toNextStep, b.toNextStep)
      : (a.toNextStep ?? b.toNextStep);
  const toAgain = new Map(a.toAgain);
  for (const [label, path] of b.toAgain)
    toAgain.set(label, upperBound(path, toAgain.get(label) ?? zero));
  return { toNextStep, toAgain, toSessionEnd: upperBound(a.toSessionEnd, b.toSessionEnd) };
}

/** Returns an upper bound of both polynomials: the maximum of each coefficient. */
function upperBound(a: Polynomial, b: Polynomial): Polynomial {
  return combineTerms(a, b, Math.max);
}

function plus(a: Polynomial, b: Polynomial): Polynomial {
  return combineTerms(a, b, (x, y) => x + y);
}

function combineTerms(
  a: Polynomial,
  b: Polynomial,
  join: (x: number, y: number) => number,
): Polynomial {
  const names = new Set(["", ...a.keys(), ...b.keys()]);
  return new Map([...names].map((name) => [name, join(a.get(name) ?? 0, b.get(name) ?? 0)]));
}

function times(a: Polynomial, b: Polynomial): Polynomial {
  return [...a].reduce(
    (sum, [name, count]) =>
      plus(
        sum,
        new Map(
          [...b].map(([other, coefficient]) => [
            [other, name].filter((each) => each !== "").join(" × "),
            count * coefficient,
          ]),
        ),
      ),
    zero,
  );
}
