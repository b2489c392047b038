/**
 * A wait for a quorum ends early once too many authors have aborted or had their events rejected.
 * This module translates that rule of the interpreter into the model checker's conditions, which
 * count the devices that have written a slot (a named event).
 */
import { shortfallsOf } from "../interpreter/wait-rule.ts";
import type { Quorum } from "../interpreter/wait-rule.ts";
import type { Condition, Trait } from "./condition.ts";

export interface StepSlots {
  /** The model checker's name for the step's events. */
  readonly slot: string;
  /** The name of the event that a device writes when it aborts the session. */
  readonly left: string;
  /** True if an `accept` may reject an event, so that a written event may or may not count. */
  readonly isChecked: boolean;
}

/**
 * Returns the conditions under which a wait ends below its quorum. Any one of them is enough.
 *
 * Each shortfall of the interpreter needs `least` authors in certain states: counted, uncounted or
 * absent. In the model, an author is absent if it aborted without writing. A written event may be
 * uncounted only if the step has an `accept`.
 * @param counted the authors whose events count, if the model tracks them. They are left out of the
 * conditions
 */
export function shortConditions(
  quorum: Quorum,
  { slot, left, isChecked }: StepSlots,
  counted?: readonly string[],
): readonly Condition[] {
  const among = quorum.authors.filter((author) => counted?.includes(author) !== true);
  return shortfallsOf(quorum).flatMap(({ states, least }) => {
    const hasCounted = states.includes("counted");
    const writersQualify = isChecked || (hasCounted && counted === undefined);
    const abortersQualify = states.includes("absent");
    if (!writersQualify && !abortersQualify) return [];
    const trait: Trait = writersQualify
      ? { slots: abortersQualify ? [slot, left] : [slot] }
      : { slots: [left], without: [slot] };
    return [{ ...trait, among, least: least - (hasCounted ? (counted?.length ?? 0) : 0) }];
  });
}
