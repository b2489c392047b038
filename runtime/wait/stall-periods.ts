/**
 * Extends deadlines after a stall. A step on a server stalls when its action has failed or is
 * overdue, and then waits for an operator to retry it. The time from the step's first attempt to
 * the end of the stall counts against no deadline of the session, so that no other role times out
 * while waiting for the stalled one. For example, a step first runs at epoch 10, stalls at 40, and
 * is retried at 100. That is the period `[10, 40, 100]`, and a wait from epoch 0 with its deadline
 * at 60 then ends at 150.
 */
import { extendedBy, withOutage } from "./outages.ts";
import type { Outage } from "./outages.ts";

/**
 * The epochs of a step's first attempt, of its stall, and of the stall's end. Lists of periods are
 * sorted and have no overlaps.
 */
export type StallPeriod = readonly [from: number, stalledAt: number, to: number];

/** The most stall periods that a session keeps. Each write of the session stores all of them. */
const MAX_PERIODS = 16;

/**
 * Appends the most recent stall period. Earlier periods that had not ended when its stall began are
 * merged into it. It starts no earlier than the preceding period's end, so no time counts twice.
 */
export function withStallPeriod(
  periods: readonly StallPeriod[],
  added: StallPeriod,
): readonly StallPeriod[] {
  const before = periods.filter((period) => period[2] < added[1]);
  const joined = [...periods.slice(before.length), added];
  const from = Math.max(Math.min(...joined.flat()), before.at(-1)?.[2] ?? -Infinity);
  const stalledAt = Math.min(...joined.map(([, at]) => at));
  const all: readonly StallPeriod[] = [...before, [from, stalledAt, Math.max(...joined.flat())]];
  const [first, second, ...rest] = all;
  if (all.length <= MAX_PERIODS || first === undefined || second === undefined) return all;
  // Merge the two oldest stall periods, so that a timer that spans both keeps its whole extension.
  const length = first[2] - first[0];
  return [[second[0] - length, second[1] - length, second[2]], ...rest];
}

/** Returns the total length of the periods in epochs, including their failed attempts. */
export function stalledTime(periods: readonly StallPeriod[]): number {
  return periods.reduce((sum, [from, , to]) => sum + to - from, 0);
}

/**
 * Converts the periods' epochs to ages before `now`, or such ages back to epochs. A server sends
 * ages, because a client's clock may differ from its own.
 */
export function countedBack(periods: readonly StallPeriod[], now: number): StallPeriod[] {
  const back = (time: number): number => Math.floor(now) - time;
  return periods.map(([from, stalledAt, to]) => [back(from), back(stalledAt), back(to)]);
}

/**
 * Extends the deadline of a timer that began at `since` by the stall periods. A timer that began
 * during a step's failed attempts gets that whole period, including the part before `since`,
 * because the retry starts the step's attempts afresh.
 * @param outages further time that does not count against this timer
 */
export function afterStalls(
  periods: readonly StallPeriod[],
  deadline: number,
  since: number,
  outages: readonly Outage[] = [],
): number {
  const start = Math.floor(since);
  const periodAtStart = periods.find(([from, at, to]) => from < start && start <= at && start < to);
  const pauses = periods.reduce((all, [from, , to]) => withOutage(all, [from, to]), outages);
  return extendedBy(pauses, deadline + (periodAtStart ? start - periodAtStart[0] : 0), since);
}
