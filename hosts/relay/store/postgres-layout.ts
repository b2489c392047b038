/**
 * The relay's tables, trigger and functions in PostgreSQL, and the checks for dropped or emptied
 * tables.
 */
import { refuseNewer } from "../../../runtime/format.ts";
import { ROW_BYTES } from "../../database/connection.ts";
import { functionPart } from "../../database/postgres-parts.ts";
import type { StoreLayout } from "../../database/postgres-setup.ts";
import {
  INSERT_VERSION,
  RESERVE_BYTES,
  SCHEMA_VERSION,
  SELECT_VERSION,
  SETTINGS,
  tables,
} from "./database.ts";

/**
 * The definition of `aura_append`, the SQL function with which version 0.2 stores a message. This
 * version never calls it, and keeps it for rolling upgrades and rollbacks.
 */
const OLD_APPEND = `(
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
  END $$`;
/** Recomputes each account's used bytes from its messages. */
const RECOUNT = `LOCK aura_messages IN SHARE MODE;
  UPDATE aura_accounts SET used = (SELECT coalesce(sum(size), 0) FROM aura_messages WHERE account = name)`;

/**
 * The relay's schema, as `setUpStore` creates and checks it. The trigger gives the bytes of deleted
 * messages back to their accounts. Each of the `losses` is an SQL condition that detects a dropped
 * or emptied table, with the text to report.
 */
export const RELAY_LAYOUT: StoreLayout = {
  settings: SETTINGS,
  tables: tables("BYTEA"),
  // Accept existing tables only in the first schema of the search path. If that is "$user", also
  // accept the user's own tables in a later one.
  searchesPath: false,
  // The key of the advisory lock under which version 0.2 creates its tables: "aura" in ASCII.
  lock: 0x61757261,
  selectVersion: SELECT_VERSION,
  insertVersion: INSERT_VERSION,
  refuseNewer: (stored) => refuseNewer("the relay's database", stored, SCHEMA_VERSION),
  oldWrite: functionPart("aura_append", OLD_APPEND),
  trigger: {
    name: "aura_refund",
    table: "aura_messages",
    each: "REFERENCING OLD TABLE AS deleted FOR EACH STATEMENT",
    body: `UPDATE aura_accounts SET used = used - freed
      FROM (SELECT account, sum(size) AS freed FROM deleted GROUP BY account) d WHERE name = account`,
    catchUp: RECOUNT,
  },
  afterExposure: "The tables also hold the default token, so revoke it if others may have read it",
  losses: ({ schema, exists, hasRows }) => [
    {
      when: `${hasRows("aura_messages")} AND NOT ${hasRows("aura_accounts")}`,
      isFatal: true,
      what: "the table aura_accounts was dropped or emptied, but its accounts still have messages",
      todo: `Restore it from a backup. Or delete the messages with \`TRUNCATE ${schema}.aura_messages\`, and issue new tokens`,
    },
    {
      when: `NOT ${hasRows("aura_messages")} AND ${hasRows("aura_accounts", "used > 0")}`,
      // Recount usage here only if the table was emptied. A dropped table is recreated with a new
      // trigger, whose `catchUp` recounts.
      ...(exists("aura_messages") && { adjust: RECOUNT }),
      what: "the table aura_messages was dropped or emptied",
      todo: "Devices post the messages that they have again. For any others, restore the database from a backup",
    },
    {
      when: `NOT ${hasRows(SETTINGS.name)} AND ${hasRows("aura_accounts")}`,
      what: "the table aura_settings was dropped or emptied. All tokens still work, but the relay may be unable to print the default one",
      todo: "Keep using the URL that the devices have, or make a token with `aura relay issue NAME`",
    },
  ],
};
