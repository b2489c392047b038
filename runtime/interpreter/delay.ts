/**
 * Evaluates delays. A message's author may reach a step later than its receiver, because it must
 * first wait for earlier steps. If the step uses the choreography's default timeout (`within`),
 * projection therefore extends the receiver's wait by a delay that bounds this lag.
 * A delay is an expression of sums, products and maxima over amounts. An amount is a number, a
 * parameter's name or a function, whose value may differ between loop iterations.
 */
import type { AnyAmount, Delay } from "../../dsl/model/amount.ts";

/** Caps a delay, so that a deadline computed from it stays a safe integer. */
const MAX_DELAY = 2 ** 48;

/**
 * Evaluates a delay expression, in epochs. An invalid amount counts as 0, because the role whose
 * step has it reports the error. Dates count as 0 too: `afterDates` handles them.
 * @param turn the current loop iteration
 * @param valueOf evaluates an amount for one iteration, and returns `undefined` if it is invalid
 */
export function epochsOfDelay(
  delay: Delay<AnyAmount>,
  turn: number,
  valueOf: (amount: AnyAmount, turn: number) => number | undefined,
): number {
  const evaluate = (part: Delay<AnyAmount>, iteration: number = turn): number => {
    if (typeof part !== "object") return valueOf(part, iteration) ?? 0;
    if ("date" in part) return 0;
    if ("sum" in part) return part.sum.reduce<number>((all, each) => all + evaluate(each), 0);
    if ("product" in part)
      return part.product.reduce<number>((all, each) => all * evaluate(each), 1);
    if ("max" in part) return Math.max(...part.max.map((each) => evaluate(each)));
    // The remaining case is the maximum of an amount over a loop's first `part.turns` iterations.
    // Only a function can differ between iterations, so any other amount is evaluated once.
    let largest = 0;
    const turns = typeof part.largest === "function" ? evaluate(part.turns) : 1;
    for (let each = 0; each < turns; each += 1)
      largest = Math.max(largest, evaluate(part.largest, each));
    return largest;
  };
  return Math.min(Math.max(Math.ceil(evaluate(delay)) || 0, 0), MAX_DELAY);
}
