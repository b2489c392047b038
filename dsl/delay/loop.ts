/**
 * Bounds the drift between roles over all iterations of a loop, by fixed-point iteration with
 * extrapolation.
 */
import type { Drift } from "./drift.ts";
import { unnamed } from "./scope.ts";
import { Span } from "./span.ts";

/**
 * Walks one iteration from the drift `start`. Returns the drift at `again`, or `undefined` if the
 * loop cannot repeat.
 */
type Iterate<Leaf> = (start: Drift<Leaf>) => Drift<Leaf> | undefined;

interface Loop<Leaf> {
  /** A key that distinguishes this loop from the enclosing ones. */
  readonly key: string;
  readonly atMost: Span<Leaf>;
  readonly iterate: Iterate<Leaf>;
}

/**
 * Returns a bound on the drift at the start of any iteration, given the drift `first` at the loop's
 * entry.
 */
export function driftInLoop<Leaf>(first: Drift<Leaf>, loop: Loop<Leaf>): Drift<Leaf> {
  // A delay needs at most one iteration per role to reach all roles. Any drift that still grows
  // after that keeps growing.
  const settled = Math.sqrt(first.pairs().length) + 2;
  let start = first;
  let second = first;
  for (let iteration = 1; !loop.atMost.isAtMost(Span.of(iteration)); iteration += 1) {
    const next = start.or(loop.iterate(start));
    const growing = exceeding(next, start);
    if (growing.length === 0) break;
    if (iteration === 1) second = next;
    if (iteration >= settled) {
      const base = next.map((a, b, span) =>
        has(growing, a, b) ? second.behind(a, b).withDatesOf(span) : span,
      );
      return extrapolated(base, growing, loop);
    }
    start = next;
  }
  return start;
}

type Pairs = readonly (readonly [string, string])[];

/**
 * Bounds the drift of a loop that reaches no fixed point, by induction from the second iteration.
 * However far apart the `growing` pairs are, one more iteration adds at most `step` to them and
 * nothing to the other pairs.
 */
function extrapolated<Leaf>(second: Drift<Leaf>, growing: Pairs, loop: Loop<Leaf>): Drift<Leaf> {
  const grownBy = (time: Span<Leaf>): Drift<Leaf> =>
    second.map((a, b, span) => (has(growing, a, b) ? span.plus(time) : span));
  const start = grownBy(unnamed(`growth of ${loop.key}`, Number.MAX_SAFE_INTEGER));
  const next = loop.iterate(start) ?? start;
  const more = exceeding(next, start).filter(([a, b]) => !has(growing, a, b));
  if (more.length > 0) return extrapolated(second, [...growing, ...more], loop);
  const step = growing
    .map(([a, b]) => next.behind(a, b).minus(start.behind(a, b)))
    .reduce((all, each) => all.max(each))
    .flattened();
  return second.or(grownBy(step.times(loop.atMost.minus(Span.of(2)))));
}

function exceeding<Leaf>(next: Drift<Leaf>, start: Drift<Leaf>): Pairs {
  return next.pairs().filter(([a, b]) => !next.behind(a, b).isAtMost(start.behind(a, b)));
}

function has(pairs: Pairs, a: string, b: string): boolean {
  return pairs.some((pair) => pair[0] === a && pair[1] === b);
}
