/** PostgreSQL, shared by any number of relay processes. */
import { Pool } from "pg";
import { getOrMake } from "../../../runtime/get-or-make.ts";
import { refuseNewer } from "../../../runtime/format.ts";
import type { TimeSource } from "../../../runtime/time/time-source.ts";
import {
  RESERVE_BYTES,
  ROW_BYTES,
  SCHEMA_VERSION,
  SELECT_VERSION,
  SETTINGS_TABLE,
  tables,
} from "./database.ts";
import type { Appended, Database, NewMessage } from "./database.ts";
import { Notifications } from "./postgres-notifications.ts";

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
const APPEND = `
  SELECT status, coalesce(seq, 0)::float8 AS seq, coalesce(previous, 0)::float8 AS previous
  FROM unnest($1::text[], $2::text[], $3::text[], $4::text[], $5::bytea[])
      WITH ORDINALITY AS m(account, channel, digest, lifetime, body, position),
    LATERAL aura_append(account, channel, digest, lifetime, body, $6, $7)
  ORDER BY position`;
const COLUMNS: readonly (keyof NewMessage)[] = ["account", "channel", "digest", "lifetime", "body"];
/** "aura" in ASCII. */
const SCHEMA_LOCK = 0x61757261;

export async function openPostgres(connectionString: string, time: TimeSource): Promise<Database> {
  const config = {
    connectionString,
    application_name: "aura-relay",
    keepAlive: true,
    connectionTimeoutMillis: 10_000,
    query_timeout: 30_000,
  };
  const pool = new Pool({ ...config, max: 6 });
  // The pool replaces a broken connection, and the query that needed it reports the failure.
  pool.on("error", () => undefined).on("connect", (client) => client.on("error", () => undefined));
  await createSchema(pool).catch(async (error: unknown) => {
    await pool.end();
    throw error;
  });
  const notifications = new Notifications(config, time);
  const names = new Map<string, string>();
  return {
    isShared: true,
    query: async (text, values = []) => {
      const name = getOrMake(names, text, () => `aura${names.size}`);
      return (await pool.query<object>({ name, text, values: [...values] })).rows;
    },
    append: async (messages, now) => {
      const columns = COLUMNS.map((column) => messages.map((message) => message[column]));
      const values = [...columns, now, notifications.process];
      return (await pool.query<Appended>({ name: "append", text: APPEND, values })).rows;
    },
    listen: (listener) => notifications.listen(listener),
    wake: async (account, channel) => {
      await pool.query("SELECT pg_notify('aura_append', $1)", [
        `${notifications.process} ${account} ${channel}`,
      ]);
    },
    broadcast: (text) => notifications.broadcast(text),
    close: async () => void (await Promise.all([notifications.close(), pool.end()])),
  };
}

async function createSchema(pool: Pool): Promise<void> {
  const client = await pool.connect();
  try {
    await client.query(`BEGIN; SELECT pg_advisory_xact_lock(${SCHEMA_LOCK}); ${SETTINGS_TABLE}`);
    const [stored] = (await client.query<object>(SELECT_VERSION)).rows;
    refuseNewer("the relay's database", stored, SCHEMA_VERSION);
    if (stored === undefined) await client.query(tables("BYTEA") + FUNCTIONS);
    await client.query("COMMIT");
  } finally {
    client.release();
  }
}
