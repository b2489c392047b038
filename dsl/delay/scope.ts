/** The amounts of a choreography as spans, depending on the loop and the call that they stand in. */
import { codeKey, numberOf } from "../model/code.ts";
import { dateName } from "../model/dates.ts";
import type { DatedStep } from "../model/dates.ts";
import { secondsOf } from "../model/duration.ts";
import type { AmountCode, Rec, Steps } from "../model/global.ts";
import { Span } from "./span.ts";
import type { Factor } from "./span.ts";

export interface Scope<Code> {
  /** Labels of the calls that lead here from the choreography whose scripts are written. */
  readonly calls: readonly string[];
  /** The steps of the choreography or callee that is walked here. */
  readonly steps: Steps<unknown>;
  /** The keys of the loops around this place, the outermost first. Outside a callee, a key is the loop's label. */
  readonly loops: readonly string[];
  /** The bound of the innermost loop. */
  readonly turns: number | Factor<AmountCode<Code>>;
  /** The amounts of the choreography itself, as opposed to those of its callees. */
  readonly isOwn: (amount: unknown) => amount is AmountCode<Code>;
  /** Numbers the functions of a running program, which have no text. */
  readonly ids: Map<unknown, number>;
}

/** The guess at an amount that is no literal. */
const WEIGHT = 1000;

/** Stands for a time that no script can name. */
export function unnamed<Leaf>(key: string, weight: number = WEIGHT): Span<Leaf> {
  return Span.of<Leaf>({ key, weight });
}

export function spanOf<Code>(amount: unknown, scope: Scope<Code>): Span<AmountCode<Code>> {
  return Span.of(factorOf(amount, scope));
}

export function untilDate<Code>(
  step: DatedStep<unknown>,
  { calls, steps, loops }: Scope<Code>,
): Span<AmountCode<Code>> {
  const name = dateName(step, steps);
  return Span.until({
    key: [...calls, name].join("."),
    loops,
    ...(calls.length === 0 && { name }),
  });
}

export function loopKey(label: string, { calls }: Pick<Scope<unknown>, "calls">): string {
  return [...calls, label].join(".");
}

export function inLoop<Code>({ label, atMost }: Rec<unknown>, scope: Scope<Code>): Scope<Code> {
  const bound = factorOf(atMost, scope);
  return {
    ...scope,
    loops: [...scope.loops, loopKey(label, scope)],
    turns: typeof bound === "number" ? bound : (bound.elsewhere ?? bound),
  };
}

function factorOf<Code>(amount: unknown, scope: Scope<Code>): number | Factor<AmountCode<Code>> {
  const seconds = secondsOf(amount);
  if (typeof amount === "string" && seconds !== undefined)
    return { key: `${seconds}s`, written: amount, seconds, weight: seconds };
  const literal = numberOf(amount);
  if (literal !== undefined) return literal;
  const { calls, turns, ids } = scope;
  if (!ids.has(codeKey(amount))) ids.set(codeKey(amount), ids.size);
  const key = [...calls, typeof amount, ids.get(codeKey(amount))].join(" ");
  const bound = typeof turns === "number" ? turns : turns.key;
  const elsewhere = { key: `${key} of (${bound})`, weight: WEIGHT };
  // A callee's params are computed during the session, and its functions take them.
  if (calls.length > 0 || !scope.isOwn(amount)) return { key, weight: WEIGHT, elsewhere };
  if (typeof amount === "string") return { key, written: amount, weight: WEIGHT };
  const written = {
    largest: amount,
    turns: typeof turns === "number" ? turns : (turns.written ?? 1),
  };
  return { key, written: amount, weight: WEIGHT, elsewhere: { ...elsewhere, written } };
}
