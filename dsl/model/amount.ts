/** Spans and counts: how long a wait is, how many make a quorum, how many turns there can be. */
import type { Participants } from "./role.ts";

/** What an amount can depend on: the same on every device, and known before the first event. */
export interface AmountContext<Params, Who = Participants> {
  /** The session's public parameters. */
  readonly params: Params;
  /** The device ids that play each role. */
  readonly participants: Who;
  /** The iteration of the innermost loop, from 0. It is 0 outside a loop. */
  readonly turn: number;
}

/** Computes a timeout in epochs or a count, as a whole number. */
export type AmountFunction<Params, Who = Participants> = (
  context: AmountContext<Params, Who>,
) => number;

/** Names of the numeric parameters in `Params`. */
export type NumberParam<Params> = {
  [K in keyof Params]: Params[K] extends number ? K : never;
}[keyof Params] &
  string;

/** An amount of any choreography. */
export type AnyAmount = number | string | ((context: never) => number);

/** How much later than a receiver an author can reach a step, computed from amounts. A negative delay is none. */
export type Delay<Leaf> =
  | Leaf
  | number
  | { readonly sum: readonly Delay<Leaf>[] }
  | { readonly product: readonly Delay<Leaf>[] }
  | { readonly max: readonly Delay<Leaf>[] }
  /** The amount's largest value in the first `turns` iterations. */
  | { readonly largest: Leaf; readonly turns: Delay<Leaf> }
  | DateDelay<Leaf>;

/** The author can reach the step this long after a date, whenever the receiver began to wait. It is never part of a sum. */
export interface DateDelay<Leaf> {
  /** A name in the script's `dates`. */
  readonly date: string;
  /** The date is that of an earlier iteration of this loop. */
  readonly earlier?: string;
  readonly plus: Delay<Leaf>;
}

/**
 * Whether an author can have written `amount` for a whole number from `least`: what the name of a
 * parameter or a function gives is known when a session starts.
 */
export function canBeAmount(amount: unknown, least: number): boolean {
  if (typeof amount === "number") return Number.isSafeInteger(amount) && amount >= least;
  return typeof amount !== "string" || /^[A-Za-z_$][\w$]*$/.test(amount);
}
