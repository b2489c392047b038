/** How a role's steps take their places on its host's timeline. */
import type { Task } from "../../task.ts";
import { abortWatch } from "../../wait/aborts.ts";
import type { Aborts, SessionWait } from "../../wait/aborts.ts";
import { waitFor } from "../../wait/watch.ts";
import type { RoleEnv } from "./role-env.ts";

/** Whether the role must not see these aborts yet. It passed the steps that it is replaying without them. */
export function hidesAborts({ timeline, device }: RoleEnv, { by }: Aborts): boolean {
  return timeline.isReplaying && timeline.stall === undefined && !by.includes(device.id);
}

/** Waits until the backlog is read, because it holds timers back, or until the session is aborted. */
export function* awaitBacklog(wait: SessionWait): Task<void> {
  const check = (): true | undefined =>
    wait.backlog?.isUnread() !== true || wait.aborts().decided || undefined;
  if (check() === undefined) yield* waitFor({ ...abortWatch(wait), check });
}
