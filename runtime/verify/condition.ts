/**
 * The guards of the model checker's moves: conditions on which devices have written which ledger
 * slots. A move is one transition of a device's automaton, and a slot is a string that names one
 * event, such as `Vote`. A wait for the votes of two of three voters has the guard
 * `{ slots: ["Vote"], among: ["voter 1", "voter 2", "voter 3"], least: 2 }`.
 */

/**
 * A model checker's predicate on a device: it has written one of the events in `slots`, and none of
 * `without` before that. An abort is always a device's last event.
 */
export interface Trait {
  readonly slots: readonly string[];
  readonly without?: readonly string[];
}

/**
 * Checks whether a device of the model satisfies a trait: it has written an event in `slots` before
 * any in `without`.
 */
export function hasTrait(
  { written }: { readonly written: readonly string[] },
  { slots, without = [] }: Trait,
): boolean {
  const first = written.find((slot) => slots.includes(slot) || without.includes(slot));
  return first !== undefined && slots.includes(first);
}

/**
 * The guard of a move in the model checker: from `least` to `most` of the devices in `among` must
 * have written one of `slots`, and none of `without` before it.
 */
export interface Condition extends Trait {
  readonly among: readonly string[];
  readonly least: number;
  readonly most?: number;
}
