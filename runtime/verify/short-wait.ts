/**
 * A wait for a quorum ends early once too many authors have aborted or had their events rejected.
 * This module translates that rule of the interpreter into the model checker's conditions on
 * written slots.
 */
import { shortfallsOf } from "../interpreter/wait-rule.ts";
import type { Quorum } from "../interpreter/wait-rule.ts";
import type { Condition, Trait } from "./condition.ts";

export interface StepSlots {
  /** The slot of the step's events. `left` is the slot of the session's aborts. */
  readonly slot: string;
  readonly left: string;
  /** True if an `accept` may reject an event, so that a written event may or may not count. */
  readonly isChecked: boolean;
}

/**
 * Returns the conditions under which a wait ends below its quorum. Any one of them is enough.
 * @param counted the authors whose events count, if the model tracks them
 */
export function shortConditions(
  quorum: Quorum,
  { slot, left, isChecked }: StepSlots,
  counted?: readonly string[],
): readonly Condition[] {
  const among = quorum.authors.filter((author) => counted?.includes(author) !== true);
  return shortfallsOf(quorum).flatMap(({ states, least }) => {
    const hasCounted = states.includes("counted");
    const byWriting = isChecked || (hasCounted && counted === undefined);
    const byLeaving = states.includes("absent");
    if (!byWriting && !byLeaving) return [];
    const trait: Trait = byWriting
      ? { slots: byLeaving ? [slot, left] : [slot] }
      : { slots: [left], without: [slot] };
    return [{ ...trait, among, least: least - (hasCounted ? (counted?.length ?? 0) : 0) }];
  });
}
