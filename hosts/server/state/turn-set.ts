/**
 * A set of loop iterations (*turns*), stored as ranges so that its size stays bounded even in a
 * stream (an unbounded loop). The iterations 0, 1, 2 and 5 are `[[0, 2], [5, 5]]`.
 *
 * A session uses it to record in which iterations a step has taken a person's answer. The set may
 * include too many (see `withTurn`). A late answer for such an iteration then counts as a second
 * answer, and is reported instead of undone.
 */

/** A set of iterations, as sorted inclusive ranges. */
export type TurnSet = readonly (readonly [first: number, last: number])[];

const MAX_RANGES = 100;

export function hasTurn(set: TurnSet, turn: number): boolean {
  return set.some(([first, last]) => first <= turn && turn <= last);
}

/**
 * Adds an iteration. If that makes too many ranges, the two oldest are merged, which also adds the
 * iterations between them.
 */
export function withTurn(set: TurnSet, turn: number): TurnSet {
  const before = set.filter(([, last]) => last < turn - 1);
  const after = set.filter(([first]) => first > turn + 1);
  const touching = set.slice(before.length, set.length - after.length);
  const all = [...before, spanOf([...touching, [turn, turn]]), ...after];
  return all.length > MAX_RANGES ? [spanOf(all.slice(0, 2)), ...all.slice(2)] : all;
}

export function withoutTurn(set: TurnSet, turn: number): TurnSet {
  return set
    .flatMap(([first, last]): TurnSet => [
      [first, Math.min(last, turn - 1)],
      [Math.max(first, turn + 1), last],
    ])
    .filter(([first, last]) => first <= last);
}

function spanOf(set: TurnSet): TurnSet[number] {
  return [Math.min(...set.flat()), Math.max(...set.flat())];
}
