/** The relay's PostgreSQL database, which any number of relay processes can share. */
import type { TimeSource } from "../../../runtime/time/time-source.ts";
import { RELAY } from "../../database/owner.ts";
import { Notifications } from "../../database/postgres-notifications.ts";
import { PostgresPool } from "../../database/postgres-pool.ts";
import { setUpStore } from "../../database/postgres-setup.ts";
import type { DatabaseUse, Engine } from "./database.ts";
import { appendMessages } from "./postgres-append.ts";
import { Broadcasts } from "./postgres-broadcasts.ts";
import { RELAY_LAYOUT } from "./postgres-layout.ts";

/**
 * Identifies the current copy of the data. Restoring a dump changes the table's file or the
 * database's id. A restored data folder, or a standby, has a different server start time.
 */
const INCARNATION = `
  SELECT extract(epoch FROM pg_postmaster_start_time())::text, pg_relation_filenode('aura_messages'::text::regclass), oid
  FROM pg_database WHERE datname = current_database()`;
const BATCH_ROWS = 1000;
/**
 * The query with which `Notifications` polls a channel's last sequence number. It supplies
 * `watched`, whose `owner` is the account and whose `name` is the channel.
 */
const LATEST = `
  SELECT seq FROM aura_messages WHERE account = watched.owner AND channel = watched.name ORDER BY seq DESC LIMIT 1`;

export async function openPostgres(
  url: string,
  clock: TimeSource,
  use: DatabaseUse,
): Promise<Engine> {
  const pool = new PostgresPool(url, clock, RELAY);
  const { suffix, warnings } = await setUpStore(
    pool,
    url,
    RELAY_LAYOUT,
    use === "read" ? use : "write",
  ).catch(async (error: unknown) => {
    await pool.close();
    throw error;
  });
  const notifications = new Notifications(pool, clock, `aura_append${suffix}`);
  let broadcasts: Broadcasts | undefined;
  const wake: Engine["wake"] = (account, channel) =>
    notifications.announce([account, channel], `${notifications.process} ${account} ${channel}`);
  return {
    isShared: true,
    warnings,
    // A result that is only shown acknowledges nothing, so it need not survive a failover.
    query: (text, values = [], certainty = use === "read" ? "hint" : "durable") =>
      pool.query(text, values, certainty),
    append: async (messages, now) => {
      const results = await appendMessages(pool, messages, now);
      // Wake readers for duplicates too, since the process that stored the original may have died
      // before it could notify.
      for (const [at, { account, channel }] of messages.entries())
        if (results[at]?.status === "stored" || results[at]?.status === "duplicate")
          wake(account, channel);
      return results;
    },
    nextBatch: async () => BATCH_ROWS,
    shrink: async (isThorough) => {
      if (isThorough) await vacuum(pool).catch(() => undefined);
    },
    // The server's WAL keeps the messages whatever the relay does, and `VACUUM FULL` would stop
    // every process. So that is left to the operator.
    overwriteDeleted: async () => undefined,
    incarnation: async () => JSON.stringify(await pool.query(INCARNATION, [])),
    listen: ({ onAppend, onBroadcast, onReconnect, watched, onLatest }) => {
      broadcasts = new Broadcasts(notifications, clock, `aura_broadcast${suffix}`, onBroadcast);
      return notifications.listen({
        onNotice: onAppend,
        onReconnect,
        keys: watched,
        version: LATEST,
        onVersion: onLatest,
        side: broadcasts,
      });
    },
    wake,
    broadcast: (text) => broadcasts?.send(text) === true,
    close: () => notifications.close(),
  };
}

/**
 * Vacuums the messages table, except behind a connection pooler, where the statement could have no
 * timeout. If it is skipped or takes too long, autovacuum does it later.
 */
async function vacuum(pool: PostgresPool): Promise<void> {
  const { isDirect, query, discard } = await pool.session();
  try {
    if (isDirect) await query("VACUUM (SKIP_LOCKED) aura_messages");
  } finally {
    discard();
  }
}
