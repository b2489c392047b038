/** How far roles can drift apart over all iterations of a loop. */
import type { Drift } from "./drift.ts";
import { unnamed } from "./scope.ts";
import { Span } from "./span.ts";

/** Gives the drift where an iteration that began with `start` goes again, if it can. */
type Iterate<Leaf> = (start: Drift<Leaf>) => Drift<Leaf> | undefined;

interface Loop<Leaf> {
  /** Differs from that of the loops around it. */
  readonly key: string;
  readonly atMost: Span<Leaf>;
  readonly iterate: Iterate<Leaf>;
}

/** A bound on the drift at the start of any iteration. */
export function driftInLoop<Leaf>(first: Drift<Leaf>, loop: Loop<Leaf>): Drift<Leaf> {
  // A delay passes from role to role in as many iterations as there are roles. What still grows then, keeps growing.
  const settled = Math.sqrt(first.pairs().length) + 2;
  let start = first;
  let second = first;
  for (let turn = 1; !loop.atMost.isAtMost(Span.of(turn)); turn += 1) {
    const next = start.or(loop.iterate(start));
    const growing = exceeding(next, start);
    if (growing.length === 0) break;
    if (turn === 1) second = next;
    if (turn >= settled) {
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
 * By induction from the second iteration: if the growing pairs are further apart by any time, one more iteration adds at
 * most `step` to them, and nothing to the others.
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
