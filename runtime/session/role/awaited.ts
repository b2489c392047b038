/** Marks the waits whose deadlines the server's lateness extends. */
import { membersOf } from "../../event/session.ts";
import type { Awaited } from "../../wait/lateness.ts";
import type { RoleEnv } from "./role-env.ts";

/**
 * Returns `undefined` unless a server plays both this role and all of `peers`.
 *
 * @param since the epoch at which the wait began
 */
export function awaitedOnServer(
  { backlog, session }: Pick<RoleEnv, "backlog" | "session">,
  peers: readonly string[],
  since: number,
  labels: readonly string[] = [],
): Awaited | undefined {
  const isOwn = backlog?.lateness?.isOwn(
    peers.flatMap((role) => membersOf(session.participants, role)),
  );
  return isOwn === true && Number.isFinite(since)
    ? { session: session.id, labels, since }
    : undefined;
}
