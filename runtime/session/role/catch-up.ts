/**
 * Holds a role back while its host replays after a restart, or fetches its backlog: the events that
 * a relay or server has kept for it.
 */
import type { Task } from "../../task.ts";
import { abortWatch } from "../../wait/aborts.ts";
import type { Aborts, SessionWait } from "../../wait/aborts.ts";
import { waitFor } from "../../wait/watch.ts";
import type { RoleEnv } from "./role-env.ts";

/**
 * Checks whether aborts must be hidden from a replaying role, which originally passed these steps
 * without seeing them.
 */
export function hidesAborts({ timeline, device }: RoleEnv, { by }: Aborts): boolean {
  return timeline.isReplaying && timeline.hang === undefined && !by.includes(device.id);
}

/**
 * Waits until the backlog, which holds timers back, has been read, or until the session is aborted.
 */
export function* awaitBacklog(wait: SessionWait): Task<void> {
  const check = (): true | undefined =>
    wait.backlog?.isUnread() !== true || wait.aborts().decided || undefined;
  if (check() === undefined) yield* waitFor({ ...abortWatch(wait), check });
}
