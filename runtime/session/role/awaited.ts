/**
 * Marks the waits whose deadlines a server extends. There are two causes: a stall, in which the
 * session waits for an operator to retry a failed step, and the server's lateness, the time in
 * which it was down or suspended.
 */
import { membersOf } from "../../event/session.ts";
import type { AwaitedMessages } from "../../wait/lateness.ts";
import type { RoleEnv } from "./role-env.ts";

/**
 * Marks a wait as extended by stalls. The server's lateness extends it too if the server plays both
 * this role and all of `peers`.
 * @param since the epoch at which the wait began
 */
export function awaitedOnServer(
  { backlog, session }: Pick<RoleEnv, "backlog" | "session">,
  peers: readonly string[],
  since: number,
  labels: readonly string[] = [],
): AwaitedMessages | undefined {
  const isOwn = backlog?.lateness?.isOwn(
    peers.flatMap((role) => membersOf(session.participants, role)),
  );
  return isOwn === true && Number.isFinite(since)
    ? { session: session.id, labels, since }
    : pausedByStalls({ session }, since);
}

/**
 * Marks a timer as extended while the session waits for an operator's retry, but not by the
 * server's downtime.
 */
export function pausedByStalls(
  { session }: Pick<RoleEnv, "session">,
  since: number,
): AwaitedMessages | undefined {
  return Number.isFinite(since)
    ? { session: session.id, labels: [], since, ignoresLateness: true }
    : undefined;
}
