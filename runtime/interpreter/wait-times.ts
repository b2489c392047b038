/**
 * Computes the duration or end date of the wait at a script node. A node's `delay` is the time that
 * projection adds to the wait, because the event's author must first wait for earlier steps or
 * dates.
 */
import type { AnyAmount, Delay } from "../../dsl/model/amount.ts";
import type { ScriptNode, Timing } from "../../dsl/projection/script.ts";
import { delayOf } from "./amount.ts";
import { afterDates, dateAt, datesIn } from "./dates.ts";
import type { DateScope } from "./dates.ts";
import type { WaitTimes } from "./instruction.ts";
import { turnIn } from "./turns.ts";

type Timed = Pick<ScriptNode, "instruction"> & Timing & { readonly delay?: Delay<AnyAmount> };

/**
 * Checks whether the wait is for an interrupt: a message that stays open while another block of its
 * race can end, and so has no deadline of its own.
 */
export function awaitsInterrupt({ within }: Pick<WaitTimes, "within">): boolean {
  return within === Infinity;
}

/**
 * Returns the limits of a node's wait: its length, and the date that ends or extends it, if any.
 * @param within the node's `within` in epochs, with its delay
 */
export function timesOf(
  { until, interrupts, delay }: Timed,
  scope: DateScope,
  within: number,
): WaitTimes {
  if (interrupts === true) return { within: Infinity };
  if (until !== undefined) return { within, date: () => dateAt(until, scope) };
  if (delay === undefined || datesIn(delay).length === 0) return { within };
  // A date may hold the author up. Once it can reach the step, it still gets the step's own
  // timeout.
  const withoutDelay = within - delayOf(delay, scope.session, turnIn(scope));
  return { within, notBefore: () => afterDates(delay, scope) + withoutDelay };
}

/**
 * Combines the waits for the branches of a choice into one that lasts as long as any of their
 * messages can arrive.
 */
export function longestOf(waits: readonly WaitTimes[]): WaitTimes {
  const within = Math.max(...waits.map((wait) => wait.within));
  const ends = waits.flatMap(({ date, notBefore }) => date ?? notBefore ?? []);
  if (ends.length === 0) return { within };
  const last = (): number => Math.max(...ends.map((end) => end()));
  return waits.every(({ date }) => date) ? { within, date: last } : { within, notBefore: last };
}
