/**
 * Converts the amounts (timeouts and counts) of a choreography to symbolic durations, or `Span`s.
 * The result depends on the position: an amount in a loop can change with the iteration, and the
 * caller's script cannot evaluate an amount in a callee.
 *
 * An amount is a literal (`5`, `"30s"`), the name of a parameter, or a function of the parameters
 * and of `turn`, the loop's iteration. Spans are compared during generation, when only the literals
 * have a value. So every other amount becomes a variable, a `Factor`, which the script (one role's
 * generated program) evaluates in the session.
 */
import { codeKey, numberOf } from "../model/code.ts";
import { dateName } from "../model/dates.ts";
import type { DatedStep } from "../model/dates.ts";
import { secondsOf } from "../model/duration.ts";
import type { AmountCode, Rec, Steps } from "../model/global.ts";
import { Span } from "./span.ts";
import type { Factor } from "./span.ts";

/** The calls and loops that enclose a step. */
export interface Scope<Code> {
  /**
   * The labels of the calls that lead here from the choreography whose scripts are being generated.
   */
  readonly calls: readonly string[];
  /** The steps of the choreography or callee being walked. */
  readonly steps: Steps<unknown>;
  /**
   * The keys of the enclosing loops, outermost first. Outside a callee, a key is the loop's label.
   */
  readonly loops: readonly string[];
  /** The maximum number of iterations of the innermost loop, or 1 outside a loop. */
  readonly maxIterations: number | Factor<AmountCode<Code>>;
  /** Returns whether `amount` belongs to the outermost choreography rather than to a callee. */
  readonly isOwn: (amount: unknown) => amount is AmountCode<Code>;
  /**
   * Assigns an id to each distinct amount (a timeout or a count), since a function at run time has
   * no source text to use as a key.
   */
  readonly ids: Map<unknown, number>;
}

/** The assumed size, in epochs, of an amount that is not a literal. */
const ASSUMED_EPOCHS = 1000;

/**
 * Returns a symbolic duration that a script cannot evaluate. Spans with the same `key` are equal,
 * and `estimate` is the assumed length in epochs.
 */
export function opaqueSpan<Leaf>(key: string, estimate: number = ASSUMED_EPOCHS): Span<Leaf> {
  return Span.of<Leaf>({ key, estimate });
}

/** Converts a timeout or a count at the position `scope` to a span. */
export function spanOf<Code>(amount: unknown, scope: Scope<Code>): Span<AmountCode<Code>> {
  return Span.of(factorOf(amount, scope));
}

/** Returns the span that lasts until the date of `step`. */
export function untilDate<Code>(
  step: DatedStep<unknown>,
  { calls, steps, loops }: Scope<Code>,
): Span<AmountCode<Code>> {
  const name = dateName(step, steps);
  return Span.until({
    key: [...calls, name].join("."),
    loops,
    ...(calls.length === 0 && { name }),
  });
}

/** Returns a name for the loop `label` that is unique across calls, such as `"Pay.Retry"`. */
export function loopKey(label: string, { calls }: Pick<Scope<unknown>, "calls">): string {
  return [...calls, label].join(".");
}

/** Returns the scope inside the given loop. */
export function inLoop<Code>({ label, atMost }: Rec<unknown>, scope: Scope<Code>): Scope<Code> {
  const bound = factorOf(atMost, scope);
  return {
    ...scope,
    loops: [...scope.loops, loopKey(label, scope)],
    maxIterations: typeof bound === "number" ? bound : (bound.upperBound ?? bound),
  };
}

/**
 * Converts an amount to a number if it is a numeric literal, and otherwise to a symbolic factor.
 * The factor has an `expression` only if the outermost script can evaluate it. A function may read
 * `turn`, so its factor also gets an `upperBound`: its largest value over all iterations.
 */
function factorOf<Code>(amount: unknown, scope: Scope<Code>): number | Factor<AmountCode<Code>> {
  const seconds = secondsOf(amount);
  if (typeof amount === "string" && seconds !== undefined)
    return { key: `${seconds}s`, expression: amount, seconds, estimate: seconds };
  const literal = numberOf(amount);
  if (literal !== undefined) return literal;
  const { calls, maxIterations, ids } = scope;
  if (!ids.has(codeKey(amount))) ids.set(codeKey(amount), ids.size);
  const key = [...calls, typeof amount, ids.get(codeKey(amount))].join(" ");
  const bound = typeof maxIterations === "number" ? maxIterations : maxIterations.key;
  const upperBound = { key: `${key} of (${bound})`, estimate: ASSUMED_EPOCHS };
  // The caller's script cannot evaluate a callee's amounts, because they depend on params that are
  // computed during the session.
  if (calls.length > 0 || !scope.isOwn(amount))
    return { key, estimate: ASSUMED_EPOCHS, upperBound };
  // A parameter's name has the same value in every iteration.
  if (typeof amount === "string") return { key, expression: amount, estimate: ASSUMED_EPOCHS };
  // The script computes the function's largest value over the iterations of the innermost loop.
  const expression = {
    largest: amount,
    turns: typeof maxIterations === "number" ? maxIterations : (maxIterations.expression ?? 1),
  };
  return {
    key,
    expression: amount,
    estimate: ASSUMED_EPOCHS,
    upperBound: { ...upperBound, expression },
  };
}
