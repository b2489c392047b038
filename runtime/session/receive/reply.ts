/** Nobody can reply to a message that has not left. So a wait counts from the delivery of one that waited for a connection. */
import type { Task } from "../../task.ts";
import { waitFor } from "../../wait/watch.ts";
import type { Watch } from "../../wait/watch.ts";
import type { RoleEnv } from "../role/role-env.ts";

export interface ReplyLimit {
  /** The name under which the deadline is kept. */
  readonly slot: string;
  readonly deadline: number;
  readonly within: number;
}

const POSTPONED = Symbol("postponed");

export function* awaitReply<End>(
  { backlog, keepDeadline }: RoleEnv,
  { slot, deadline, within }: ReplyLimit,
  watchUntil: (deadline: number) => Watch<End, End>,
): Task<End> {
  const lateDelivery = backlog?.lateDelivery;
  if (lateDelivery === undefined) return yield* waitFor(watchUntil(deadline));
  const postponed = (): number => lateDelivery() + within;
  for (let until = deadline; ; until = keepDeadline(slot, postponed(), "replace")) {
    const watch = watchUntil(until);
    const check = (): End | typeof POSTPONED | undefined =>
      postponed() > until ? (watchUntil(postponed()).check() ?? POSTPONED) : watch.check();
    const end = yield* waitFor({ ...watch, check });
    if (end !== POSTPONED) return end;
  }
}
