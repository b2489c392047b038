/**
 * Postpones a client's deadline when its peers could not have replied in time. If the client's own
 * message was delayed by a lost connection, the wait counts from its delivery. A required wait also
 * continues while the server runs an action that may stall (wait for an operator's retry).
 *
 * For example, a client sends at epoch 0 and allows 10 epochs for the reply. If its message is
 * delivered only at epoch 8, the wait ends at 18 instead of 10.
 */
import { awaitsInterrupt } from "../../interpreter/wait-times.ts";
import type { Task } from "../../task.ts";
import { nowOf } from "../../time/time-source.ts";
import { endOf, waitFor } from "../../wait/watch.ts";
import type { Watch } from "../../wait/watch.ts";
import type { RoleEnv } from "../role/role-env.ts";

export interface ReplyLimit {
  /** The name under which the deadline is journalled. */
  readonly slot: string;
  /** The epoch at which the wait times out, unless it is postponed. */
  readonly deadline: number;
  /**
   * The number of epochs that the peers have to reply to the client's message. `Infinity` for a
   * wait without a deadline, which needs no postponing.
   */
  readonly within: number;
  /**
   * True if a timeout would fail the role. Only then do the server's stalls postpone the deadline.
   */
  readonly isRequired?: boolean | undefined;
}

const POSTPONED = Symbol("postponed");

/**
 * Runs the wait that `watchUntil` builds for a deadline, and starts it again whenever that deadline
 * is postponed. The new deadline is `within` after the late delivery, or after the server's last
 * stall. On a host that is not a client, nothing is postponed.
 */
export function* awaitReply<End>(
  { backlog, keepDeadline, time }: RoleEnv,
  { slot, deadline, within, isRequired }: ReplyLimit,
  watchUntil: (deadline: number) => Watch<End, End>,
): Task<End> {
  const lateDelivery = backlog?.lateDelivery;
  if (lateDelivery === undefined || awaitsInterrupt({ within }))
    return yield* waitFor(watchUntil(deadline));
  const lastStall = isRequired === true && within > 0 ? backlog?.lastStall : undefined;
  const postponedDeadline = (watch: Watch<End, End>): number => {
    // Consider the server's last stall only once the wait would otherwise time out.
    const isExpired = nowOf(time) >= endOf(watch) && backlog?.isStalled?.() !== true;
    return Math.max(lateDelivery(), lastStall && isExpired ? lastStall() : -Infinity) + within;
  };
  // Builds the wait for a postponed deadline. Its start (`since`) moves too, so that the stalls
  // before that start are not added to the deadline.
  const restarted = (until: number): Watch<End, End> => {
    const watch = watchUntil(until);
    return { ...watch, awaited: watch.awaited && { ...watch.awaited, since: until - within } };
  };
  for (let watch = watchUntil(deadline); ;) {
    let until = deadline;
    const check = (): End | typeof POSTPONED | undefined => {
      until = postponedDeadline(watch);
      return until > endOf(watch) ? (restarted(until).check() ?? POSTPONED) : watch.check();
    };
    const end = yield* waitFor({ ...watch, check });
    if (end !== POSTPONED) return end;
    watch = restarted(keepDeadline(slot, until, "replace"));
  }
}
