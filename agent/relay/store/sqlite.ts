/** The embedded database, for one relay process. */
import { closeSync, openSync } from "node:fs";
import Sqlite from "libsql";
import * as v from "valibot";
import { getOrMake } from "../../../runtime/get-or-make.ts";
import { refuseNewer } from "../../../runtime/format.ts";
import {
  RESERVE_BYTES,
  ROW_BYTES,
  SCHEMA_VERSION,
  SELECT_VERSION,
  SETTINGS_TABLE,
  tables,
} from "./database.ts";
import type { Appended, Database, NewMessage } from "./database.ts";

const TRIGGERS = `
  CREATE TRIGGER aura_charge AFTER INSERT ON aura_messages BEGIN
    UPDATE aura_accounts SET used = used + NEW.size, last_seq = NEW.seq WHERE name = NEW.account;
  END;
  CREATE TRIGGER aura_refund AFTER DELETE ON aura_messages BEGIN
    UPDATE aura_accounts SET used = used - OLD.size WHERE name = OLD.account;
  END;`;
const PLAN = `
  SELECT last_seq + 1 AS seq,
    (SELECT coalesce(max(seq), 0) FROM aura_messages WHERE account = $1 AND channel = $2) AS previous,
    CASE WHEN EXISTS (SELECT 1 FROM aura_messages WHERE digest = $3) THEN 'duplicate'
      WHEN used + $4 > quota THEN 'quota' ELSE 'stored' END AS status
  FROM aura_accounts WHERE name = $1`;
const INSERT = "INSERT INTO aura_messages VALUES ($1, $2, $3, $4, $5, $6, $7, $8)";
const plan = v.optional(
  v.object({
    status: v.picklist(["stored", "duplicate", "quota"]),
    seq: v.number(),
    previous: v.number(),
  }),
  { status: "quota", seq: 0, previous: 0 },
);

export function openSqlite(path: string): Database {
  closeSync(openSync(path, "a", 0o600));
  const sqlite = new Sqlite(path, { timeout: 5000 });
  const statements = new Map<string, Sqlite.Statement>();
  const prepared = (sql: string): Sqlite.Statement =>
    getOrMake(statements, sql, () => sqlite.prepare(sql.replaceAll("$", "?")));
  const transaction = <T>(work: () => T): T => {
    sqlite.exec("BEGIN IMMEDIATE");
    try {
      const result = work();
      sqlite.exec("COMMIT");
      return result;
    } catch (error) {
      // SQLite has already rolled back if the disk is full.
      if (sqlite.inTransaction) sqlite.exec("ROLLBACK");
      statements.clear();
      throw error;
    }
  };
  const append = (
    { account, channel, digest, body, lifetime }: NewMessage,
    now: number,
  ): Appended => {
    const size = body.length + ROW_BYTES;
    const reserve = lifetime === "permanent" ? RESERVE_BYTES : 0;
    const result = v.parse(plan, prepared(PLAN).get([account, channel, digest, size - reserve]));
    if (result.status === "stored")
      prepared(INSERT).run([
        account,
        channel,
        result.seq,
        digest,
        lifetime,
        now,
        size,
        Buffer.from(body),
      ]);
    return result;
  };
  try {
    sqlite.exec("PRAGMA journal_mode = WAL; PRAGMA synchronous = FULL");
    transaction(() => {
      sqlite.exec(SETTINGS_TABLE);
      const [stored] = prepared(SELECT_VERSION).all([]);
      refuseNewer(path, stored, SCHEMA_VERSION);
      if (stored === undefined) sqlite.exec(tables("BLOB") + TRIGGERS);
    });
  } catch (error) {
    sqlite.close();
    throw error;
  }
  return {
    isShared: false,
    query: async (sql, parameters = []) => prepared(sql).all([...parameters]),
    append: async (messages, now) => transaction(() => messages.map((each) => append(each, now))),
    listen: async () => undefined,
    wake: async () => undefined,
    broadcast: () => undefined,
    close: async () => {
      statements.clear();
      // libsql keeps the file open until its statements are collected, so closing alone would not checkpoint.
      try {
        sqlite.exec("PRAGMA wal_checkpoint(TRUNCATE)");
      } finally {
        sqlite.close();
      }
    },
  };
}
