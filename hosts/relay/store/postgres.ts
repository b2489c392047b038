/** PostgreSQL, shared by any number of relay processes. */
import { getOrMake } from "../../../runtime/get-or-make.ts";
import { refuseNewer } from "../../../runtime/format.ts";
import type { TimeSource } from "../../../runtime/time/time-source.ts";
import { ROW_BYTES } from "../../database/connection.ts";
import {
  RESERVE_BYTES,
  SCHEMA_VERSION,
  SELECT_VERSION,
  SETTINGS_TABLE,
  tables,
} from "./database.ts";
import type { Appended, Database, NewMessage } from "./database.ts";
import { RELAY } from "../../database/owner.ts";
import { Notifications } from "../../database/postgres-notifications.ts";
import { PostgresPool } from "../../database/postgres-pool.ts";

/** The lock on the account's row lasts until the commit, so no reader sees a sequence number before a lower one. */
const FUNCTIONS = `
  ALTER TABLE aura_messages ALTER body SET STORAGE EXTERNAL;
  CREATE FUNCTION aura_append(
    _account TEXT, _channel TEXT, _digest TEXT, _lifetime TEXT, _body BYTEA, _now BIGINT, _process TEXT,
    OUT status TEXT, OUT seq BIGINT, OUT previous BIGINT) LANGUAGE plpgsql AS $$
  DECLARE _size INTEGER := length(_body) + ${ROW_BYTES}; _fits BOOLEAN;
    _reserve INTEGER := CASE _lifetime WHEN 'permanent' THEN ${RESERVE_BYTES} ELSE 0 END;
  BEGIN
    IF current_setting('synchronous_commit') = 'off' THEN SET LOCAL synchronous_commit = on; END IF;
    SELECT last_seq + 1, quota IS NULL OR used + _size <= quota + _reserve INTO seq, _fits
      FROM aura_accounts WHERE name = _account FOR UPDATE;
    IF EXISTS (SELECT FROM aura_messages WHERE digest = _digest) THEN status := 'duplicate'; RETURN; END IF;
    IF _fits IS NOT TRUE THEN status := 'quota'; RETURN; END IF;
    SELECT m.seq INTO previous FROM aura_messages m
      WHERE account = _account AND channel = _channel ORDER BY m.seq DESC LIMIT 1;
    INSERT INTO aura_messages VALUES (_account, _channel, seq, _digest, _lifetime, _now, _size, _body);
    UPDATE aura_accounts SET used = used + _size, last_seq = seq WHERE name = _account;
    PERFORM pg_notify('aura_append', _process || ' ' || _account || ' ' || _channel);
    status := 'stored';
  END $$;
  CREATE FUNCTION aura_refund() RETURNS trigger LANGUAGE plpgsql AS $$
  BEGIN
    UPDATE aura_accounts SET used = used - freed
      FROM (SELECT account, sum(size) AS freed FROM deleted GROUP BY account) d WHERE name = account;
    RETURN NULL;
  END $$;
  CREATE TRIGGER aura_refund AFTER DELETE ON aura_messages REFERENCING OLD TABLE AS deleted
    FOR EACH STATEMENT EXECUTE FUNCTION aura_refund();`;
/** Returns no row for a revoked account's message. `OFFSET 0` keeps that filter ahead of the function. */
const APPEND = `
  SELECT position::int, status, coalesce(seq, 0)::float8 AS seq, coalesce(previous, 0)::float8 AS previous
  FROM (
    SELECT * FROM unnest($1::text[], $2::text[], $3::text[], $4::text[], $5::bytea[])
      WITH ORDINALITY AS m(account, channel, digest, lifetime, body, position)
    WHERE (SELECT token_hash IS NOT NULL FROM aura_accounts WHERE name = account) OFFSET 0
  ) allowed, LATERAL aura_append(account, channel, digest, lifetime, body, $6, $7)`;
const REVOKED: Appended = { status: "revoked", seq: 0, previous: 0 };
/** Restoring a dump makes a new table file or database. A restored data folder, or a standby, has another server process. */
const INCARNATION = `
  SELECT pg_postmaster_start_time()::text, pg_relation_filenode('aura_messages'::text::regclass), oid
  FROM pg_database WHERE datname = current_database()`;
const BATCH_ROWS = 1000;
const COLUMNS: readonly (keyof NewMessage)[] = ["account", "channel", "digest", "lifetime", "body"];
/** "aura" in ASCII. */
const SCHEMA_LOCK = 0x61757261;

export async function openPostgres(url: string, clock: TimeSource): Promise<Database> {
  const pool = new PostgresPool(url, clock, RELAY);
  await createSchema(pool).catch(async (error: unknown) => {
    await pool.close();
    throw error;
  });
  const notifications = new Notifications(pool, clock);
  const names = new Map<string, string>();
  const query: Database["query"] = (text, values = []) => {
    const name = getOrMake(names, text, () => `aura${names.size}`);
    return pool.query({ name, text, values: [...values] });
  };
  return {
    isShared: true,
    query,
    append: async (messages, now) => {
      const columns = COLUMNS.map((column) => messages.map((message) => message[column]));
      const values = [...columns, now, notifications.process];
      const rows = await pool.query<Appended & { position: number }>({
        name: "append",
        text: APPEND,
        values,
      });
      const results = new Map(rows.map((row) => [row.position, row]));
      return messages.map((_, at) => results.get(at + 1) ?? REVOKED);
    },
    nextBatch: async () => BATCH_ROWS,
    shrink: async (isThorough) => {
      // Autovacuum does it later, if this takes too long.
      if (isThorough) await query("VACUUM (SKIP_LOCKED) aura_messages").catch(() => undefined);
    },
    incarnation: async () => JSON.stringify(await query(INCARNATION)),
    listen: ({ onAppend, onBroadcast, onReconnect }) =>
      notifications.listen({
        channel: "aura_append",
        onNotice: onAppend,
        onBroadcast,
        onReconnect,
      }),
    wake: async (account, channel) => {
      await query("SELECT pg_notify('aura_append', $1)", [
        `${notifications.process} ${account} ${channel}`,
      ]);
    },
    broadcast: (text) => notifications.broadcast(text),
    close: () => {
      notifications.close();
      return pool.close();
    },
  };
}

async function createSchema(pool: PostgresPool): Promise<void> {
  const { query, discard } = await pool.session();
  try {
    await query({ text: `BEGIN; SELECT pg_advisory_xact_lock(${SCHEMA_LOCK}); ${SETTINGS_TABLE}` });
    const [stored] = await query({ text: SELECT_VERSION });
    refuseNewer("the relay's database", stored, SCHEMA_VERSION);
    if (stored === undefined) await query({ text: tables("BYTEA") + FUNCTIONS });
    await query({ text: "COMMIT" });
  } finally {
    discard();
  }
}
