/**
 * Bounds the drift (how much later one role can be than another) over all iterations of a loop. It
 * repeats the body until the bounds stop growing. If they never do, as when one role sleeps in each
 * iteration and another does not wait for it, it multiplies the growth per iteration by the loop's
 * bound.
 */
import type { Drift } from "./drift.ts";
import { opaqueSpan } from "./scope.ts";
import { Span } from "./span.ts";

/**
 * Walks one iteration of a loop from `start`, the drift (how much later each role can be than
 * another). Returns the drift at `again`, or `undefined` if the loop cannot repeat.
 */
type Iterate<Leaf> = (start: Drift<Leaf>) => Drift<Leaf> | undefined;

interface Loop<Leaf> {
  /** A key that distinguishes this loop from the enclosing ones. */
  readonly key: string;
  /** The maximum number of iterations. */
  readonly atMost: Span<Leaf>;
  readonly iterate: Iterate<Leaf>;
}

/**
 * Returns a bound on the drift at the start of any iteration, given the drift at the loop's entry.
 */
export function driftInLoop<Leaf>(atEntry: Drift<Leaf>, loop: Loop<Leaf>): Drift<Leaf> {
  // One role's lateness needs at most one iteration per role to reach all roles. Any drift that
  // still grows after that keeps growing. `pairs` has n² entries for n roles, hence the root.
  const iterationsToSettle = Math.sqrt(atEntry.pairs().length) + 2;
  let start = atEntry;
  let atSecondIteration = atEntry;
  for (let iteration = 1; !loop.atMost.isAtMost(Span.of(iteration)); iteration += 1) {
    const next = start.or(loop.iterate(start));
    const growing = growingPairs(next, start);
    if (growing.length === 0) break;
    if (iteration === 1) atSecondIteration = next;
    if (iteration >= iterationsToSettle) {
      // Extrapolation counts from the second iteration, so the growing pairs are reset to it. They
      // keep the dates found since, which the multiplication would drop.
      const base = next.map((a, b, span) =>
        has(growing, a, b) ? atSecondIteration.behind(a, b).withDatesOf(span) : span,
      );
      return extrapolateDrift(base, growing, loop);
    }
    start = next;
  }
  return start;
}

type Pairs = readonly (readonly [string, string])[];

/**
 * Bounds the drift of a loop that reaches no fixed point, by induction from the drift at the start
 * of the second iteration.
 *
 * To stand for any later iteration, it adds a huge symbolic time to the `growing` pairs of roles.
 * It walks the body once from there, and takes the most that any of them grows
 * (`growthPerIteration`). If other pairs grow too, it starts again with those included. The result
 * adds that growth for each remaining iteration.
 */
function extrapolateDrift<Leaf>(
  atSecondIteration: Drift<Leaf>,
  growing: Pairs,
  loop: Loop<Leaf>,
): Drift<Leaf> {
  const grownBy = (time: Span<Leaf>): Drift<Leaf> =>
    atSecondIteration.map((a, b, span) => (has(growing, a, b) ? span.plus(time) : span));
  const start = grownBy(opaqueSpan(`growth of ${loop.key}`, Number.MAX_SAFE_INTEGER));
  const next = loop.iterate(start) ?? start;
  const more = growingPairs(next, start).filter(([a, b]) => !has(growing, a, b));
  if (more.length > 0) return extrapolateDrift(atSecondIteration, [...growing, ...more], loop);
  const growthPerIteration = growing
    .map(([a, b]) => next.behind(a, b).minus(start.behind(a, b)))
    .reduce((all, each) => all.max(each))
    .flattened();
  return atSecondIteration.or(grownBy(growthPerIteration.times(loop.atMost.minus(Span.of(2)))));
}

/** Returns the pairs of roles whose bound in `next` may be larger than in `start`. */
function growingPairs<Leaf>(next: Drift<Leaf>, start: Drift<Leaf>): Pairs {
  return next.pairs().filter(([a, b]) => !next.behind(a, b).isAtMost(start.behind(a, b)));
}

function has(pairs: Pairs, a: string, b: string): boolean {
  return pairs.some((pair) => pair[0] === a && pair[1] === b);
}
