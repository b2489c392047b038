/**
 * Postpones a client's deadline. A wait counts from the delivery of a message that waited for a connection, because
 * nobody could reply before. A required wait also outlasts a stall of the server, which its timeout would undo.
 */
import type { Task } from "../../task.ts";
import { nowOf } from "../../time/time-source.ts";
import { waitFor } from "../../wait/watch.ts";
import type { Watch } from "../../wait/watch.ts";
import type { RoleEnv } from "../role/role-env.ts";

export interface ReplyLimit {
  /** The name under which the deadline is kept. */
  readonly slot: string;
  readonly deadline: number;
  readonly within: number;
  /** A timeout would fail the role. */
  readonly isRequired?: boolean | undefined;
}

const POSTPONED = Symbol("postponed");

export function* awaitReply<End>(
  { backlog, keepDeadline, time }: RoleEnv,
  { slot, deadline, within, isRequired }: ReplyLimit,
  watchUntil: (deadline: number) => Watch<End, End>,
): Task<End> {
  const lateDelivery = backlog?.lateDelivery;
  if (lateDelivery === undefined) return yield* waitFor(watchUntil(deadline));
  const lastStall = isRequired === true && within > 0 ? backlog?.lastStall : undefined;
  const postponed = (until: number): number =>
    Math.max(lateDelivery(), lastStall && nowOf(time) >= until ? lastStall() : -Infinity) + within;
  for (let until = deadline; ; until = keepDeadline(slot, postponed(until), "replace")) {
    const watch = watchUntil(until);
    const check = (): End | typeof POSTPONED | undefined =>
      postponed(until) > until
        ? (watchUntil(postponed(until)).check() ?? POSTPONED)
        : watch.check();
    const end = yield* waitFor({ ...watch, check });
    if (end !== POSTPONED) return end;
  }
}
