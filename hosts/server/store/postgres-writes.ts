/**
 * Writes sessions to PostgreSQL. The writes that are due together share one statement, each as a
 * set of common table expressions.
 */
import { getOrMake } from "../../../runtime/get-or-make.ts";
import type { TimeSource } from "../../../runtime/time/time-source.ts";
import type { PostgresPool } from "../../database/postgres-pool.ts";
import { GroupCommit, sizeOf } from "./group-commit.ts";
import type { ServiceWrite } from "./group-commit.ts";
import { STAMP } from "./session-database.ts";

/**
 * The condition for one session's rows. The write statements share these parameters: `$1` service,
 * `$2` id, `$3` new version, `$4` to `$10` the other columns in the order of `CREATE` (see
 * `SessionWrite`), `$11` new events, `$12` new secrets, `$13` the tokens of new seats (index rows),
 * or null if the seats are unchanged, and `$14` their users. `UPDATE` adds `$15` (whether to erase
 * earlier secrets), `$16` (the expected stamp: the random prefix of the stored manifest, which
 * identifies a write) and `$17` (the tokens of the seats to delete, or null for all).
 */
const THIS_SESSION = "service = $1 AND id = $2";
/**
 * The part of a write that appends to the log and inserts the seats (the rows by which clients and
 * lists find a session), if the session's own row was written.
 */
const ADD_DETAILS = `
  logged AS (
    INSERT INTO aura_session_log (service, id, version, events, secrets)
    SELECT $1, $2, $3, $11::bytea, $12::bytea FROM written WHERE $11 IS NOT NULL OR $12 IS NOT NULL
  ), seated AS (
    INSERT INTO aura_session_seats (service, id, token, owner)
    SELECT $1, $2, token, CASE WHEN is_open THEN owner END
    FROM written, unnest($13::text[], $14::text[]) AS seats(token, owner)
  )`;
const CREATE = `
  written AS (
    INSERT INTO aura_sessions (service, id, version, kind, room, session, is_open, due, expires, head)
    VALUES ($1, $2, $3, $4, $5, $6, $7, $8, $9, $10) ON CONFLICT DO NOTHING RETURNING is_open
  ), ${ADD_DETAILS}`;
/**
 * Writes a new version if the previous one is still current. The session's row is locked first,
 * which serializes writes to its log and seats. Deleting and inserting seats in one statement is
 * safe: its snapshot has all rows of the previous version, and no part of it sees rows that another
 * part adds.
 */
const UPDATE = `
  written AS (
    UPDATE aura_sessions SET version = $3, kind = $4, room = $5, session = $6,
      is_open = is_open AND $7, due = $8, expires = $9, head = $10
    WHERE ${THIS_SESSION} AND version = $3 - 1 AND ($16::bytea IS NULL OR ${STAMP} = $16)
      AND (room IS NOT DISTINCT FROM $5 OR NOT (is_open AND $7) OR NOT EXISTS (
        SELECT FROM aura_sessions WHERE service = $1 AND room = $5 AND is_open))
    RETURNING is_open
  ), ${ADD_DETAILS}, erased AS (
    UPDATE aura_session_log SET secrets = NULL FROM written WHERE $15 AND ${THIS_SESSION} AND secrets IS NOT NULL
  ), unseated AS (
    DELETE FROM aura_session_seats USING written WHERE $13 IS NOT NULL AND ${THIS_SESSION}
      AND ($17::text[] IS NULL OR token = ANY ($17))
  ), closed AS (
    UPDATE aura_session_seats SET owner = NULL FROM written WHERE $13 IS NULL AND NOT is_open AND ${THIS_SESSION}
  )`;
const EXPRESSION_NAMES = /\b(?:written|logged|seated|erased|unseated|closed)\b/g;

/** The most writes in one statement. Each connection prepares a statement for every count. */
const MAX_WRITES = 8;
/** A larger write goes alone, so that it delays no other. */
const MAX_SHARED_BYTES = 64 * 1024;

const statements = new Map<string, string>();

export function postgresWrites(pool: PostgresPool, clock: TimeSource): GroupCommit {
  const commit = async (batch: readonly ServiceWrite[]): Promise<readonly boolean[]> => {
    const values = batch.map(valuesOf);
    const statement = statementFor(batch.some(isCreation), batch.length, values[0]?.length ?? 0);
    const rows = await pool.query<{ at: number }>(statement, values.flat(), "write");
    return batch.map((_, index) => rows.some(({ at }) => at === index));
  };
  const mayRetry = (error: unknown): boolean => pool.errors.isRolledBack(error);
  return new GroupCommit({ batchesOf, commit, mayRetry }, clock);
}

/** Each batch is in the order of its ids, so that two processes lock rows in the same order. */
function batchesOf<Write extends ServiceWrite>(due: Write[]): readonly Write[][] {
  const batches: Write[][] = [];
  const open = new Map<boolean, Write[]>();
  for (const each of due.toSorted((one, other) => (one.write.id < other.write.id ? -1 : 1))) {
    const isLarge = sizeOf(each.write) > MAX_SHARED_BYTES;
    const batch = isLarge ? undefined : open.get(isCreation(each));
    // No part of a statement sees another's rows, so it can write a session only once.
    if (batch && batch.length < MAX_WRITES && batch.at(-1)?.write.id !== each.write.id) {
      batch.push(each);
      continue;
    }
    const next = [each];
    batches.push(next);
    if (!isLarge) open.set(isCreation(each), next);
  }
  return batches;
}

/** Returns the statement for `count` writes with `width` parameters each. It selects the positions of those that took effect. */
function statementFor(creates: boolean, count: number, width: number): string {
  return getOrMake(statements, `${creates} ${count}`, () => {
    const positions = Array.from({ length: count }, (_, at) => at);
    const expressions = positions.map((at) =>
      (creates ? CREATE : UPDATE)
        .replaceAll(EXPRESSION_NAMES, (name) => name + at)
        .replaceAll(/\$(\d+)/g, (_, number: string) => `$${Number(number) + at * width}`),
    );
    const results = positions.map((at) => `SELECT ${at} AS at FROM written${at}`);
    return `WITH ${expressions.join()} ${results.join(" UNION ALL ")}`;
  });
}

function isCreation({ write }: ServiceWrite): boolean {
  return write.version === 1;
}

function valuesOf(each: ServiceWrite): readonly unknown[] {
  const { service, write } = each;
  const { id, version, kind, room, session, isOpen, due, expires, head, seats } = write;
  const row = [service, id, version, kind, room, session, isOpen, due, expires, head];
  const values = [
    ...row,
    write.events,
    write.secrets,
    seats?.map(({ token }) => token),
    seats?.map(({ owner }) => owner),
  ];
  return isCreation(each)
    ? values
    : [...values, write.erasesSecrets, write.replaces, write.unseated];
}
