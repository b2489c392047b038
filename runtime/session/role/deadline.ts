/**
 * Computes the deadline of a wait for a message, from a duration or a date. If a server plays roles
 * in the session, its outages can extend the deadline later.
 */
import type { WaitTimes } from "../../interpreter/instruction.ts";
import { epochsIn } from "../../time/durations.ts";
import { nowOf } from "../../time/time-source.ts";
import type { AwaitedMessages } from "../../wait/lateness.ts";
import type { RoleEnv } from "./role-env.ts";

export interface Deadline {
  readonly deadline: number;
  /**
   * The wait's own length in epochs, including the extra time that its callers grant. It is 0 for a
   * date.
   */
  readonly within: number;
  /**
   * Identifies the wait, so that its deadline can be extended by the server's outages, or by
   * stalls: periods in which the session waits for an operator's retry. If it is `undefined`,
   * neither extends the deadline.
   */
  readonly awaited: AwaitedMessages | undefined;
}

export interface DeadlineOptions {
  /** The name under which the deadline is journalled. */
  readonly slot: string;
  /** The labels of the steps that can end the wait. */
  readonly labels: readonly string[];
  /**
   * If true, the wait lasts at least until the role's `minDeadline`, which is the session's expiry
   * under `untilExpiry`. A wait until a date ignores this.
   */
  readonly lastsUntilMinDeadline: boolean;
  /** Builds `Deadline.awaited` for a wait that began at the epoch `since`. */
  readonly awaitedSince: (since: number) => AwaitedMessages | undefined;
  /** The deadline, if the wait has already begun. */
  readonly known?: number | undefined;
}

/**
 * The seconds after an outage in which the server's roles may catch up on the steps that it
 * delayed.
 */
const CATCH_UP_SECONDS = 60;

/**
 * Computes a wait's deadline. In a nested session it adds the delay that the caller grants, because
 * the sender may enter the call later than this role. A host that keeps deadlines returns the same
 * one after a restart.
 */
export function deadlineFor(env: RoleEnv, times: WaitTimes, wait: DeadlineOptions): Deadline {
  const { time, call, keepDeadline, minDeadline = 0 } = env;
  const { slot, labels, lastsUntilMinDeadline, awaitedSince, known } = wait;
  if (times.date !== undefined) return deadlineAtDate(env, times.date(), wait);
  const delay = call ? Math.max(0, ...labels.map((label) => call.delayAt?.(label) ?? 0)) : 0;
  const within = times.within + delay;
  const proposedDeadline = (): number =>
    Math.max(
      nowOf(time) + within,
      (times.notBefore?.() ?? 0) + delay,
      ...labels.map((label) => (call?.afterDatesAt?.(label) ?? 0) + times.within),
      lastsUntilMinDeadline ? minDeadline : 0,
    );
  const deadline = known ?? keepDeadline(slot, proposedDeadline());
  return { deadline, within, awaited: awaitedSince(deadline - within) };
}

/**
 * Returns the end of a sleep or wait until `date`. A date in the past normally ends now. A host
 * that is catching up after an outage uses the epoch that it has caught up to instead, so that
 * overdue dates fire in their order.
 */
export function dueAt({ time, timeline }: RoleEnv, date: number): number {
  return Math.max(date, Math.min(nowOf(time), timeline.position));
}

/** Computes the deadline of this role's wait that ends at a date. */
function deadlineAtDate(
  env: RoleEnv,
  date: number,
  { slot, awaitedSince, known }: DeadlineOptions,
): Deadline {
  const now = nowOf(env.time);
  const proposed = outageOver(env, date, now) ?? Math.min(now, dueAt(env, 0));
  const wait = datedWait(date, env.keepDeadline(`${slot} since`, proposed), awaitedSince);
  return known === undefined ? wait : { ...wait, deadline: known };
}

/**
 * Returns the start of the server's outage into which a date fell, if a role reached its step
 * before or just after the outage's end. The wait counts from there, so that the outage extends it.
 */
export function outageOver(
  { time, backlog }: RoleEnv,
  date: number,
  reachedAt: number,
): number | undefined {
  return backlog?.lateness?.outages.find(
    ([from, to]) => from < date && date <= to && reachedAt <= to + epochsIn(CATCH_UP_SECONDS, time),
  )?.[0];
}

/** Describes a wait that counts from the epoch `since`, and ends at a date. */
export function datedWait(
  date: number,
  since: number,
  awaitedSince: DeadlineOptions["awaitedSince"],
): Deadline {
  const awaited = awaitedSince(since);
  return {
    deadline: Math.max(date, since),
    within: 0,
    // Extend a date only for the server's own actions. `ignoresLateness` marks a wait that involves
    // a client, which has only until the date. `isDated` sets the same limit for the answer to a
    // prompt.
    awaited:
      awaited?.ignoresLateness === true ? undefined : awaited && { ...awaited, isDated: true },
  };
}
