/**
 * Evaluates the dates of steps. A step's `until` function returns a `Date` for its deadline or the
 * end of its sleep, which this file converts to an epoch (the runtime's unit of time). Each `name`
 * is a key of the script's `dates`: the step's label, followed by a space and a number if branches
 * share that label.
 * A step's own roles compute its date exactly (`dateAt`). A role that waits for a later step needs
 * an upper bound (`latestDate`), so that it does not time out while the author is still waiting for
 * that date.
 */
import type { AnyAmount, DateDelay, Delay } from "../../dsl/model/amount.ts";
import { isDate } from "../../dsl/support/built-ins.ts";
import type { StepDate } from "../../dsl/model/dates.ts";
import { ProtocolError } from "../../dsl/errors/errors.ts";
import { detached } from "../event/detached.ts";
import { amountsOf, delayOf } from "./amount.ts";
import { callAuthor } from "./instruction.ts";
import type { DatesByName, Facts, InterpreterState, Turn } from "./instruction.ts";
import { commonTurns, iterationContext, turnIn } from "./turns.ts";
import { keysField } from "./shared-keys.ts";

/** The part of the interpreter's state that evaluating a date needs. */
export type DateScope = Pick<
  InterpreterState,
  "script" | "session" | "facts" | "turns" | "earlierDates"
>;

/**
 * The most iterations for which `latestDate` evaluates a date that depends on the iteration number.
 * For a longer loop, the role waits without a limit.
 */
const MAX_ITERATIONS = 10_000;

/**
 * Evaluates the date of the step that the role has reached, as an epoch.
 * @throws ProtocolError `Infeasible` if the function throws, or gives no valid date
 */
export function dateAt(name: string, scope: DateScope): number {
  const { epoch, cause } = evaluateDate(scope.script.dates?.[name], scope);
  if (epoch !== undefined) return epoch;
  const { protocol, role } = scope.script;
  throw new ProtocolError({
    code: "Infeasible",
    what: cause === undefined ? "until did not return a valid Date" : "until threw an error",
    todo: "Return a Date from the params and agreed values, and let their schemas require it",
    where: { protocol, role, step: name.replace(/ .*/, "") },
    cause,
  });
}

/** Whether `epoch` is before the epoch `date`. Always true without a date. */
export function isInTime(epoch: number, date = Infinity): boolean {
  return epoch < date;
}

/** One evaluation of a date. Devices whose `until` reads the same `inputs` must get the same epoch. */
export interface ComputedDate {
  readonly name: string;
  readonly epoch: number;
  /** The agreed values, `turn` and `last`, as far as `until` read them. */
  readonly inputs: Facts;
}

/** Evaluates a date. Returns `undefined` if `until` fails, or reads a value that is not there. */
export function computeDate(name: string, state: DateScope): ComputedDate | undefined {
  const date = state.script.dates?.[name];
  const scope = withinLoops(state, date?.loops ?? []);
  const values = { ...scope.facts, ...iterationContext(commonTurns(scope)) };
  const inputs: Record<string, unknown> = {};
  const getters = [...(date?.agreed ?? []), "turn", "last"].map(
    (field) => [field, { get: () => detached((inputs[field] = values[field])) }] as const,
  );
  const { epoch } = evaluateDate(date, scope, Object.fromEntries(getters));
  const isComplete = epoch !== undefined && !Object.values(inputs).includes(undefined);
  return isComplete ? { name, epoch, inputs } : undefined;
}

/**
 * Evaluates a date for the monitor, which checks another device's events against its script without
 * knowing that device's values. Returns `undefined` if `until` reads any of them.
 */
export function dateWithoutValues(name: string, scope: DateScope): ComputedDate | undefined {
  const date = computeDate(name, scope);
  return Object.keys(date?.inputs ?? {}).every((field) => field === "turn") ? date : undefined;
}

/**
 * Returns an upper bound on a date, over the current and the finished iterations of its loops. A
 * date that the role cannot compute counts as 0, which is past. If the role does not know the
 * current iteration of the loop around the date, the bound covers all iterations up to the loop's
 * limit.
 */
export function latestDate(name: string, scope: DateScope): number {
  const date = scope.script.dates?.[name];
  const { loops = [], atMost } = date ?? {};
  const earlier = scope.earlierDates?.[name] ?? 0;
  if (atMost === undefined || countsIterationsOf(scope.turns, loops.at(-1)))
    return Math.max(earlier, evaluateDate(date, withinLoops(scope, loops)).epoch ?? 0);
  const bound = amountsOf({ instruction: "Loop", label: "", atMost, steps: [] }, scope.session, 0);
  const count = "what" in bound ? 1 : bound.atMost;
  let latest = earlier;
  for (let turn = 0; turn < count; turn += 1) {
    let reads = 0;
    const get = (): number => ((reads += 1), turn);
    latest = Math.max(
      latest,
      evaluateDate(date, withinLoops(scope, loops), { turn: { get } }).epoch ?? 0,
    );
    // `until` did not read the iteration number, so one evaluation stands for all iterations.
    if (reads === 0) break;
    if (count > MAX_ITERATIONS) return Infinity;
  }
  return latest;
}

/**
 * Returns the epoch until which an event's author may be held up by the dates in `delay`: the
 * latest date plus the time for the steps after it. Returns 0 if no date is known.
 */
export function afterDates(delay: Delay<AnyAmount> | undefined, scope: DateScope): number {
  const ends = datesIn(delay).map(({ date, earlier, plus }) => {
    // `earlier` names a loop if the delay refers to the date of one of its finished iterations.
    const epoch = countsIterationsOf(scope.turns, earlier)
      ? (scope.earlierDates?.[date] ?? 0)
      : latestDate(date, scope);
    return epoch === 0 ? 0 : epoch + delayOf(plus, scope.session, turnIn(scope));
  });
  return Math.max(0, ...ends);
}

/** Returns the terms of a delay expression that refer to a date. */
export function datesIn(delay: Delay<AnyAmount> | undefined): readonly DateDelay<AnyAmount>[] {
  if (typeof delay !== "object") return [];
  return "date" in delay ? [delay] : "max" in delay ? delay.max.flatMap(datesIn) : [];
}

/**
 * Returns the new `earlierDates` (each date's maximum over the finished iterations) for a role that
 * moves to the iterations `turns`. A role discards an iteration's values when the next begins, so
 * it could not compute those dates later.
 */
export function rememberEndedDates(
  state: DateScope & Pick<InterpreterState, "latest">,
  turns: readonly Turn[],
): DatesByName | undefined {
  const { script, latest, earlierDates } = state;
  if (script.dates === undefined || latest === undefined) return earlierDates;
  const ended = latest.turns.filter((old) =>
    turns.some(({ loop, turn }) => loop === old.loop && turn !== old.turn),
  );
  const scope = { ...state, turns: latest.turns };
  const endedDates = Object.entries(script.dates)
    .filter(([, { loops = [] }]) => ended.some(({ loop }) => loops.includes(loop)))
    .map(([name]) => [name, latestDate(name, scope)] as const);
  return endedDates.length === 0
    ? earlierDates
    : { ...earlierDates, ...Object.fromEntries(endedDates) };
}

/**
 * Whether the role is inside `loop` and knows its iteration number, which requires taking part in
 * every iteration.
 */
function countsIterationsOf(turns: readonly Turn[], loop: string | undefined): boolean {
  return turns.some((turn) => turn.loop === loop && turn.atMost !== undefined);
}

/** Restricts a scope to the loops that enclose the date's step. */
function withinLoops(scope: DateScope, loops: readonly string[]): DateScope {
  return { ...scope, turns: scope.turns.filter(({ loop }) => loops.includes(loop)) };
}

/**
 * Calls a step's `until` function. The result has no `epoch` if it throws or returns no valid date.
 * @param replaced getters that override fields of the date function's context
 */
function evaluateDate(
  date: StepDate | undefined,
  scope: DateScope,
  replaced: PropertyDescriptorMap = {},
): { readonly epoch?: number; readonly cause?: unknown } {
  if (date === undefined) return {};
  const { params, participants, epochMs = 1000 } = scope.session;
  const values = date.agreed.map((label) => [label, scope.facts[label]] as const);
  const context = {
    ...detached({ ...Object.fromEntries(values), params, participants }),
    ...iterationContext(commonTurns(scope)),
    ...keysField(scope.session),
  };
  try {
    const value = callAuthor(date.until, Object.defineProperties(context, replaced));
    const ms = isDate(value) ? value.getTime() : Number.NaN;
    return Number.isNaN(ms) ? {} : { epoch: Math.max(0, Math.ceil(ms / epochMs)) };
  } catch (cause) {
    return { cause };
  }
}
