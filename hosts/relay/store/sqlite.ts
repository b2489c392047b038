/** The embedded database, for one relay process. */
import * as v from "valibot";
import { refuseNewer } from "../../../runtime/format.ts";
import type { TimeSource } from "../../../runtime/time/time-source.ts";
import { ROW_BYTES } from "../../database/connection.ts";
import {
  INSERT_VERSION,
  RESERVE_BYTES,
  SCHEMA_VERSION,
  SELECT_VERSION,
  tables,
} from "./database.ts";
import type { Appended, Database, NewMessage } from "./database.ts";
import { RELAY } from "../../database/owner.ts";
import { sqliteError } from "../../database/sqlite-errors.ts";
import { SqliteFile, targetOf } from "../../database/sqlite-file.ts";
import type { Access } from "../../database/sqlite-file.ts";
import { lockForServing } from "../../database/sqlite-lock.ts";
import { DiskSpace } from "../../database/sqlite-space.ts";
import { createTables } from "../../database/tables.ts";

const TRIGGERS = `
  CREATE TRIGGER aura_charge AFTER INSERT ON aura_messages BEGIN
    UPDATE aura_accounts SET used = used + NEW.size, last_seq = NEW.seq WHERE name = NEW.account;
  END;
  CREATE TRIGGER aura_refund AFTER DELETE ON aura_messages BEGIN
    UPDATE aura_accounts SET used = used - OLD.size WHERE name = OLD.account;
  END;`;
/** Tells this database and its backups from one that replaces it. */
const NEW_ID = "INSERT INTO aura_settings VALUES ('id', hex(randomblob(16)));";
const PLAN = `
  SELECT last_seq + 1 AS seq,
    (SELECT coalesce(max(seq), 0) FROM aura_messages WHERE account = $1 AND channel = $2) AS previous,
    CASE WHEN token_hash IS NULL THEN 'revoked'
      WHEN EXISTS (SELECT 1 FROM aura_messages WHERE digest = $3) THEN 'duplicate'
      WHEN used + $4 > quota * $5 THEN 'quota' ELSE 'stored' END AS status
  FROM aura_accounts WHERE name = $1`;
const INSERT = "INSERT INTO aura_messages VALUES ($1, $2, $3, $4, $5, $6, $7, $8)";
const HAS_SETTINGS = "SELECT 1 FROM sqlite_schema WHERE name = 'aura_settings'";
/** SQLite's backup API, which `.restore` uses, raises this number. */
const INCARNATION = "SELECT schema_version FROM pragma_schema_version";
const INDEX_FILE_BYTES = 64 * 1024;
const WRITES = /\b(?:INSERT|UPDATE|DELETE|CREATE|ALTER|DROP)\b/;
const plan = v.optional(
  v.object({
    status: v.picklist(["stored", "duplicate", "quota", "revoked"]),
    seq: v.number(),
    previous: v.number(),
  }),
  { status: "revoked", seq: 0, previous: 0 },
);

export async function openSqlite(
  name: string,
  clock: TimeSource,
  use: "serve" | "manage",
): Promise<Database> {
  const path = targetOf(name);
  const file = await openFile(path, clock, use)
    .catch((error: unknown) => {
      // Without space for SQLite's index file, a command can still have the database to itself.
      if (use === "manage" && new DiskSpace(path).freeBytes < INDEX_FILE_BYTES)
        return openFile(path, clock, "exclusive");
      throw error;
    })
    .catch((error: unknown) => Promise.reject(sqliteError(RELAY, path, error)));
  if (use === "manage") return databaseOf(file, undefined);
  const unlock = await lockForServing(path, clock, RELAY).catch((error: unknown) => {
    file.close();
    throw error;
  });
  new DiskSpace(path).holdReserve();
  // No device is waiting yet. The relay also works if that fails.
  await file.convert().catch(() => undefined);
  return databaseOf(file, unlock);
}

/** An existing database is only read, so that it opens while it is locked or the disk is full. */
async function openFile(path: string, clock: TimeSource, access: Access): Promise<SqliteFile> {
  const file = new SqliteFile(path, clock, RELAY);
  const hasTables = (): boolean => {
    if (file.prepared(HAS_SETTINGS).all([]).length === 0) return false;
    const [stored] = file.prepared(SELECT_VERSION).all([]);
    refuseNewer(path, stored, SCHEMA_VERSION);
    return stored !== undefined;
  };
  try {
    await file.configure(access);
    if (!(await file.read(hasTables)))
      await file.write(
        () =>
          hasTables() ||
          file.exec(`${createTables(tables("BLOB"))}; ${INSERT_VERSION}; ${TRIGGERS} ${NEW_ID}`),
      );
    return file;
  } catch (error) {
    file.close();
    throw error;
  }
}

function databaseOf(file: SqliteFile, unlock: (() => void) | undefined): Database {
  const query: Database["query"] = (sql, parameters = []) => {
    const run = (): unknown[] => file.prepared(sql).all([...parameters]);
    return WRITES.test(sql) ? file.write(run) : file.read(run);
  };
  return {
    isShared: false,
    query,
    append: (messages, now) =>
      file.grow(
        messages.reduce((bytes, { body }) => bytes + body.length + ROW_BYTES, 0),
        () => messages.map((message) => append(file, message, now)),
      ),
    nextBatch: () => file.nextBatch(),
    shrink: (isThorough) => file.shrink(isThorough),
    incarnation: async () => JSON.stringify(await query(INCARNATION)),
    listen: async () => undefined,
    wake: () => undefined,
    broadcast: () => true,
    close: async () => {
      file.close();
      unlock?.();
    },
  };
}

function append(
  file: SqliteFile,
  { account, channel, digest, body, lifetime, quotas }: NewMessage,
  now: number,
): Appended {
  const size = body.length + ROW_BYTES;
  const reserve = lifetime === "permanent" ? RESERVE_BYTES : 0;
  const result = v.parse(
    plan,
    file.prepared(PLAN).get([account, channel, digest, size - reserve, quotas]),
  );
  if (result.status === "stored")
    file
      .prepared(INSERT)
      .run([account, channel, result.seq, digest, lifetime, now, size, Buffer.from(body)]);
  return result;
}
