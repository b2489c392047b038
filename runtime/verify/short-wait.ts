/**
 * A wait for a quorum ends early once too many authors have aborted or had their events rejected.
 * This module translates that rule of the interpreter into the model checker's conditions, which
 * count the devices that have written a slot (a named event).
 */
import { shortfallsOf } from "../interpreter/wait-rule.ts";
import type { Quorum } from "../interpreter/wait-rule.ts";
import type { Condition, Trait } from "./condition.ts";

/** The events that decide the wait for one step. */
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
 * Each condition translates one *shortfall*: the interpreter's rule that a wait ends once `least`
 * authors are in certain states. An author is *counted* if its event was accepted, *uncounted* if
 * the step's `accept` ignored its event, and *absent* if it aborted without writing.
 * @param counted the authors already known to be counted, if the model tracks them. The conditions
 * range over the other authors, and a shortfall that includes counted authors needs that many fewer
 */
export function shortConditions(
  quorum: Quorum,
  { slot, left, isChecked }: StepSlots,
  counted?: readonly string[],
): readonly Condition[] {
  const among = quorum.authors.filter((author) => counted?.includes(author) !== true);
  return shortfallsOf(quorum).flatMap(({ states, least }) => {
    const hasCounted = states.includes("counted");
    // The model does not record the verdict of `accept`, so with one, any writer may be uncounted.
    // Without one, every writer is counted, and matters only if `counted` does not already list
    // those.
    const writersQualify = isChecked || (hasCounted && counted === undefined);
    const abortersQualify = states.includes("absent");
    if (!writersQualify && !abortersQualify) return [];
    const trait: Trait = writersQualify
      ? { slots: abortersQualify ? [slot, left] : [slot] }
      : { slots: [left], without: [slot] };
    return [{ ...trait, among, least: least - (hasCounted ? (counted?.length ?? 0) : 0) }];
  });
}
