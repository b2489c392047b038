/**
 * Builds a wait's `AwaitedMessages`, from which `endOf` computes how far a server extends its
 * deadline. There are two causes: a stall, in which the session waits for an operator to retry a
 * failed step, and the server's lateness, the time in which it was down or suspended.
 */
import { membersOf } from "../../event/session.ts";
import type { AwaitedMessages } from "../../wait/lateness.ts";
import type { RoleEnv } from "./role-env.ts";

/**
 * Describes a wait for messages from the roles `peers`. Stalls extend it. The server's lateness
 * does too if the server plays both this role and all of `peers`, which then could not act either.
 * @param since the epoch at which the wait began
 * @param labels the steps of the awaited messages, which link the wait to the prompts it depends on
 * @returns `undefined`, for no extension, if `since` is not finite
 */
export function awaitedOnServer(
  { backlog, session }: Pick<RoleEnv, "backlog" | "session">,
  peers: readonly string[],
  since: number,
  labels: readonly string[] = [],
): AwaitedMessages | undefined {
  const arePeersOnServer = backlog?.lateness?.isOwn(
    peers.flatMap((role) => membersOf(session.participants, role)),
  );
  return arePeersOnServer === true && Number.isFinite(since)
    ? { session: session.id, labels, since }
    : pausedByStalls({ session }, since);
}

/**
 * Describes a wait or a sleep that began at the epoch `since`, and that stalls extend but the
 * server's lateness does not. Returns `undefined`, for no extension, if `since` is not finite.
 */
export function pausedByStalls(
  { session }: Pick<RoleEnv, "session">,
  since: number,
): AwaitedMessages | undefined {
  return Number.isFinite(since)
    ? { session: session.id, labels: [], since, ignoresLateness: true }
    : undefined;
}
