/**
 * Evaluates the delay that projection adds to a wait that uses the header's default `within`. The
 * delay bounds how much later than the receiver the author can reach the step.
 */
import type { AnyAmount, Delay } from "../../dsl/model/amount.ts";

/** Caps a delay, so that a deadline computed from it stays a safe integer. */
const MAX_DELAY = 2 ** 48;

/**
 * Evaluates a delay expression, in epochs. An invalid amount counts as 0, because the role whose
 * step has it reports the error. Dates count as 0 too: `afterDates` handles them.
 * @param valueOf evaluates an amount for one iteration
 */
export function epochsOfDelay(
  delay: Delay<AnyAmount>,
  turn: number,
  valueOf: (amount: AnyAmount, turn: number) => number | undefined,
): number {
  const of = (part: Delay<AnyAmount>, at: number = turn): number => {
    if (typeof part !== "object") return valueOf(part, at) ?? 0;
    if ("date" in part) return 0;
    if ("sum" in part) return part.sum.reduce<number>((all, each) => all + of(each), 0);
    if ("product" in part) return part.product.reduce<number>((all, each) => all * of(each), 1);
    if ("max" in part) return Math.max(...part.max.map((each) => of(each)));
    let largest = 0;
    const turns = typeof part.largest === "function" ? of(part.turns) : 1;
    for (let each = 0; each < turns; each += 1) largest = Math.max(largest, of(part.largest, each));
    return largest;
  };
  return Math.min(Math.max(Math.ceil(of(delay)) || 0, 0), MAX_DELAY);
}
