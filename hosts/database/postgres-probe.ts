/**
 * Tests whether `LISTEN` works on a connection through a pooler. Notifying oneself proves nothing,
 * because a pooler in transaction mode often hands out the same backend again. The notification
 * must arrive while the connection is idle.
 */
import type { Notification } from "pg";
import { Notifier } from "../../runtime/time/notifier.ts";
import type { TimeSource } from "../../runtime/time/time-source.ts";
import { waitUntil } from "../../runtime/time/wait-until.ts";
import type { PostgresPool, PostgresSession } from "./postgres-pool.ts";
import { BACKEND, NOT_DURABLE } from "./postgres-settings.ts";

/** How many times `keepsBackend` compares the backends' process ids. */
const ROUNDS = 8;
/** How long `hearsWhileIdle` waits for its test notification. */
const ECHO_MS = 2000;

/**
 * Returns true if the session seems to have a backend to itself. A pooler in transaction mode
 * either lends that backend to another connection or switches this one between backends.
 * Run this test before `hearsWhileIdle`, because it leaves no `LISTEN` behind in a shared backend.
 */
export async function keepsBackend(session: PostgresSession, pool: PostgresPool): Promise<boolean> {
  const own = await backendOf(session);
  for (let round = 0; round < ROUNDS; round += 1)
    if ((await backendOf(session)) !== own || (await backendOf(pool)) === own) return false;
  return true;
}

/**
 * Returns true if a notification sent from another connection reaches the idle session. If none
 * does, it runs `UNLISTEN *`. The session must already listen on `channel`, and run no other
 * statement during the test.
 */
export async function hearsWhileIdle(
  session: PostgresSession,
  pool: PostgresPool,
  channel: string,
  time: TimeSource,
): Promise<boolean> {
  const arrivals = new Notifier();
  const heard = new Set<string>();
  const hear = (notification: Notification): void => {
    heard.add(notification.channel);
    arrivals.notify();
  };
  session.client.on("notification", hear);
  try {
    await pool.query(`SELECT ${NOT_DURABLE}, pg_notify($1, '')`, [channel]);
    const deadline = { time, epoch: time.epoch() + ECHO_MS };
    return await waitUntil(() => heard.has(channel), { watch: arrivals.watch, deadline });
  } finally {
    session.client.off("notification", hear);
    if (!heard.has(channel)) await session.query("UNLISTEN *");
  }
}

async function backendOf(database: Pick<PostgresSession, "query">): Promise<number | undefined> {
  return (await database.query<{ pid: number }>(BACKEND))[0]?.pid;
}
