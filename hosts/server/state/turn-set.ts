/** A set of a loop's iterations whose size is bounded, also in a stream. */

/** Sorted ranges that include both ends. */
export type TurnSet = readonly (readonly [first: number, last: number])[];

const MAX_RANGES = 100;

export function hasTurn(set: TurnSet, turn: number): boolean {
  return set.some(([first, last]) => first <= turn && turn <= last);
}

/** A set that is full also gains the iterations of its oldest gap. */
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
