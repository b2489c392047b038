/** The relay's embedded SQLite database, for a single relay process. */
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
import type { Appended, Engine, NewMessage } from "./database.ts";
import { RELAY } from "../../database/owner.ts";
import type { Statement } from "../../database/sqlite-connection.ts";
import { sqliteError } from "../../database/sqlite-errors.ts";
import { SqliteFile, targetOf } from "../../database/sqlite-file.ts";
import type { Access } from "../../database/sqlite-file.ts";
import { lockForServing, waitForServedFiles } from "../../database/sqlite-lock.ts";
import { DiskSpace } from "../../database/sqlite-space.ts";
import { createTables } from "../../database/tables.ts";

/** Keeps each account's used bytes and last sequence number in step with its messages. */
const TRIGGERS = `
  CREATE TRIGGER aura_charge AFTER INSERT ON aura_messages BEGIN
    UPDATE aura_accounts SET used = used + NEW.size, last_seq = NEW.seq WHERE name = NEW.account;
  END;
  CREATE TRIGGER aura_refund AFTER DELETE ON aura_messages BEGIN
    UPDATE aura_accounts SET used = used - OLD.size WHERE name = OLD.account;
  END;`;
/**
 * Stores a random id, which distinguishes this database and its backups from one that replaces it.
 */
const NEW_ID = "INSERT INTO aura_settings VALUES ('id', hex(randomblob(16)));";
/**
 * The query that decides a message's status and sequence number before it is inserted. Its
 * parameters are the account (`$1`), the channel (`$2`), the message's digest (`$3`), the size to
 * check against the limit (`$4`), and that limit as a multiple of the account's quota (`$5`).
 */
const PLAN = `
  SELECT last_seq + 1 AS seq,
    (SELECT coalesce(max(seq), 0) FROM aura_messages WHERE account = $1 AND channel = $2) AS previous,
    CASE WHEN token_hash IS NULL THEN 'revoked'
      WHEN EXISTS (SELECT 1 FROM aura_messages WHERE digest = $3) THEN 'duplicate'
      WHEN used + $4 > quota * $5 THEN 'quota' ELSE 'stored' END AS status
  FROM aura_accounts WHERE name = $1`;
/**
 * Inserts a message if `PLAN` allows it. It repeats that query, so that all of a transaction's
 * statements can be sent at once. The further parameters are the message's lifetime (`$6`), the
 * current time (`$7`), the size to charge (`$8`) and the body (`$9`).
 */
const INSERT = `
  INSERT INTO aura_messages SELECT $1, $2, seq, $3, $6, $7, $8, $9 FROM (${PLAN}) WHERE status = 'stored'`;
const HAS_SETTINGS = "SELECT 1 FROM sqlite_schema WHERE name = 'aura_settings'";
/**
 * Detects a restore: SQLite's backup API, which `.restore` uses, raises the schema version. So does
 * the rewrite after a purge, which loses nothing and is therefore subtracted.
 */
const INCARNATION = `
  SELECT schema_version - coalesce((SELECT value FROM aura_settings WHERE name = 'rewrites'), 0) AS version
  FROM pragma_schema_version`;
const COUNT_REWRITE = `
  INSERT INTO aura_settings VALUES ('rewrites', 1) ON CONFLICT (name) DO UPDATE SET value = value + 1`;
const INDEX_FILE_BYTES = 64 * 1024;
/** A row of `PLAN`. An unknown account yields no row, and counts as revoked. */
const plan = v.optional(
  v.object({
    status: v.picklist(["stored", "duplicate", "quota", "revoked"]),
    seq: v.number(),
    previous: v.number(),
  }),
  { status: "revoked", seq: 0, previous: 0 },
);
const planRows = v.tuple([plan]);

/**
 * Opens the relay's database, and creates it if it is new.
 * @param use `serve` locks out a second relay process. `manage` takes no such lock, so that a
 * management command can run beside the relay
 */
export async function openSqlite(
  name: string,
  clock: TimeSource,
  use: "serve" | "manage",
): Promise<Engine> {
  const path = targetOf(name);
  await waitForServedFiles(path, clock, RELAY);
  const file = await openFile(path, clock, use)
    .catch((error: unknown) => {
      // If the disk has no space for SQLite's WAL index file, a management command can still open
      // the database in exclusive mode.
      if (use === "manage" && new DiskSpace(path).freeBytes < INDEX_FILE_BYTES)
        return openFile(path, clock, "exclusive");
      throw error;
    })
    .catch((error: unknown) => Promise.reject(sqliteError(RELAY, path, error)));
  if (use === "manage") return asDatabase(file, undefined);
  const unlock = await lockForServing(path, clock, RELAY).catch(async (error: unknown) => {
    await file.close();
    throw error;
  });
  new DiskSpace(path).holdReserve();
  // Vacuum an earlier release's file at startup, while no device is waiting. The relay also works
  // if that fails.
  await file.convert().catch(() => undefined);
  return asDatabase(file, unlock);
}

/**
 * Opens the file, and creates the tables if it is new. An existing database is only read, so that
 * it opens while it is locked or the disk is full.
 */
async function openFile(path: string, clock: TimeSource, access: Access): Promise<SqliteFile> {
  const file = new SqliteFile(path, clock, RELAY);
  const hasTables = (): boolean => {
    if (file.all(HAS_SETTINGS).length === 0) return false;
    const [stored] = file.all(SELECT_VERSION);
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
    await file.close();
    throw error;
  }
}

function asDatabase(file: SqliteFile, unlock: (() => void) | undefined): Engine {
  return {
    isShared: false,
    query: (sql, parameters) => file.query(sql, parameters),
    append: (messages, now) =>
      file.grow(
        messages.reduce((bytes, { body }) => bytes + body.length + ROW_BYTES, 0),
        () => append(file, messages, now),
      ),
    nextBatch: () => file.nextBatch(),
    shrink: (isThorough) => file.shrink(isThorough),
    overwriteDeleted: () => file.overwriteDeleted(COUNT_REWRITE),
    incarnation: async () => JSON.stringify(await file.query(INCARNATION)),
    listen: async () => undefined,
    wake: () => undefined,
    broadcast: () => true,
    close: async () => {
      const closing = file.close();
      unlock?.();
      await closing;
    },
  };
}

function append(file: SqliteFile, messages: readonly NewMessage[], now: number): Appended[] {
  const results = file.batch(messages.flatMap((message) => planAndInsert(message, now)));
  return messages.map((_, at) => v.parse(planRows, results[2 * at])[0]);
}

function planAndInsert(
  { account, channel, digest, body, lifetime, quotas }: NewMessage,
  now: number,
): Statement[] {
  const size = body.length + ROW_BYTES;
  // A permanent message may exceed the limit by `RESERVE_BYTES`, but is charged in full.
  const reserve = lifetime === "permanent" ? RESERVE_BYTES : 0;
  const planned = [account, channel, digest, size - reserve, quotas];
  return [
    ["all", PLAN, planned],
    ["run", INSERT, [...planned, lifetime, now, size, Buffer.from(body)]],
  ];
}
