/**
 * Keeps a role from reacting too early while its host replays after a restart, or fetches its
 * backlog: the events that a relay or server has kept for it.
 */
import type { Task } from "../../task.ts";
import { abortWatch } from "../../wait/aborts.ts";
import type { Aborts, SessionWait } from "../../wait/aborts.ts";
import { waitFor } from "../../wait/watch.ts";
import type { RoleEnv } from "./role-env.ts";

/**
 * Checks whether these aborts must be hidden from a role. Peers' aborts are hidden during a replay,
 * because the role originally passed these steps without seeing them. They are visible if this
 * device has aborted too, or if the replay hangs in one of the application's functions, so that the
 * session can still be cancelled.
 */
export function hidesAborts({ timeline, device }: RoleEnv, { by }: Aborts): boolean {
  return timeline.isReplaying && timeline.hang === undefined && !by.includes(device.id);
}

/** Waits until the host has read its backlog, or until the session is aborted. */
export function* awaitBacklog(wait: SessionWait): Task<void> {
  const check = (): true | undefined =>
    wait.backlog?.isUnread() !== true || wait.aborts().decided || undefined;
  if (check() === undefined) yield* waitFor({ ...abortWatch(wait), check });
}
