/**
 * Amounts: the timeouts, quorum sizes and loop bounds of a choreography. An amount is a number, the
 * name of a numeric parameter, or a function of the parameters.
 */
import type { SharedKeys } from "./keys.ts";
import type { Participants } from "./role.ts";

/**
 * The argument of an amount function. It is the same on every device, and does not depend on any
 * event.
 * @tier advanced
 */
export interface AmountContext<Params, Who = Participants> {
  /** The session's public parameters. */
  readonly params: Params;
  /** The device ids that play each role. */
  readonly participants: Who;
  /** The iteration of the innermost loop, from 0. It is 0 outside a loop. */
  readonly turn: number;
}

/**
 * Computes a count, or a timeout in epochs (seconds by default), as a whole number.
 * @tier internal
 */
export type AmountFunction<Params, Who = Participants> = (
  context: AmountContext<Params, Who>,
) => number;

/** An `AmountFunction` of a choreography that declares the threshold keys `Keys`. @tier internal */
export type AmountFunctionWithKeys<Params, Who, Keys extends string> = (
  context: AmountContext<Params, Who> & SharedKeys<Keys>,
) => number;

/** Names of the numeric parameters in `Params`. @tier internal */
export type NumberParam<Params> = {
  [K in keyof Params]: Params[K] extends number ? K : never;
}[keyof Params] &
  string;

/** An amount with any parameter type: a number, a parameter's name or a function. @tier internal */
export type AnyAmount = number | string | ((context: never) => number);

/**
 * The extra time that a receiver waits because a message's sender can reach the step later than the
 * receiver does. It is an expression over amounts (`Leaf`), which is evaluated in the session. A
 * negative value counts as 0.
 * @tier internal
 */
export type Delay<Leaf> =
  | Leaf
  | number
  | { readonly sum: readonly Delay<Leaf>[] }
  | { readonly product: readonly Delay<Leaf>[] }
  | { readonly max: readonly Delay<Leaf>[] }
  /** The largest value of an amount, such as a timeout, in a loop's first `turns` iterations. */
  | { readonly largest: Leaf; readonly turns: Delay<Leaf> }
  | DateDelay<Leaf>;

/**
 * A delay relative to a date, the absolute time that a step's `until` computes. The sender can
 * reach the step `plus` after `date`, regardless of when the receiver began to wait. This delay is
 * never part of a sum.
 * @tier internal
 */
export interface DateDelay<Leaf> {
  /** The name, in the script's `dates`, of the date from which the delay is measured. */
  readonly date: string;
  /** The label of a loop, set if the date belongs to an earlier iteration of that loop. */
  readonly earlier?: string;
  readonly plus: Delay<Leaf>;
}

/**
 * Checks that `amount` can denote an integer of at least `least`. Parameter names and functions
 * pass, because their values are known only when a session starts.
 * @tier internal
 */
export function canBeAmount(amount: unknown, least: number): boolean {
  if (typeof amount === "number") return Number.isSafeInteger(amount) && amount >= least;
  return typeof amount !== "string" || /^[A-Za-z_$][\w$]*$/.test(amount);
}
