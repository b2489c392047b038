/**
 * The PostgreSQL tables and trigger of the session store, and the checks for lost data.
 *
 * `aura_sessions` has one row per session, whose `head` is its encrypted state. Two *detail* tables
 * belong to it: `aura_session_log` has the events and secrets, and `aura_session_seats` indexes
 * sessions by their clients' tokens and users (`owner`). `due` is when a session next needs a
 * process, and `expires` is set once it has ended. The checks run when the store is opened, and
 * tell the operator if one of the tables was dropped or emptied without the others.
 */
import type { StoreLayout } from "../../database/postgres-setup.ts";
import {
  INSERT_VERSION,
  SELECT_VERSION,
  SETTINGS,
  refuseNewerSchema,
  tables,
} from "./session-database.ts";

/** The tables whose rows belong to a row of `aura_sessions`. */
const DETAIL_TABLES = ["aura_session_log", "aura_session_seats"];

/**
 * Returns an SQL condition that is true if `table` has no row for the session of the row aliased
 * `d`.
 */
function lacksRowIn(table: string): string {
  return `NOT EXISTS (SELECT FROM ${table} WHERE service = d.service AND id = d.id)`;
}

/**
 * Returns SQL that deletes the matching rows, aliased `d`, from each of `DETAIL_TABLES`. `prefix`
 * qualifies the tables' names with a schema.
 */
function deleteDetails(where: string, prefix = ""): string {
  return DETAIL_TABLES.map((table) => `DELETE FROM ${prefix}${table} d WHERE ${where}`).join("; ");
}

/**
 * Describes the store to `setUpStore`. Each of its `losses` is an SQL condition that detects a
 * dropped or emptied table, with the message for the operator.
 */
export const SESSION_LAYOUT: StoreLayout = {
  settings: SETTINGS,
  tables: tables('TEXT COLLATE "C"', "BYTEA"),
  searchesPath: true,
  // The advisory lock's key is "aurs" in ASCII.
  lock: 0x61757273,
  selectVersion: SELECT_VERSION,
  insertVersion: INSERT_VERSION,
  refuseNewer: refuseNewerSchema,
  trigger: {
    name: "aura_session_delete",
    table: "aura_sessions",
    each: "FOR EACH ROW",
    body: deleteDetails("service = OLD.service AND id = OLD.id"),
    // `catchUp` deletes the rows that were orphaned while the trigger was missing. It deletes
    // nothing while `aura_sessions` is empty, because a restore fills the other tables first and
    // creates the trigger last.
    catchUp: deleteDetails(`EXISTS (SELECT FROM aura_sessions) AND ${lacksRowIn("aura_sessions")}`),
  },
  afterExposure:
    "Without the option secretKey, the tables also hold the server's key, so replace that as docs/operate/server.md describes",
  losses: ({ schema, exists, hasRows }) => [
    ...DETAIL_TABLES.map((table) => {
      const discard = exists(table)
        ? `DELETE FROM ${schema}.aura_sessions d WHERE ${lacksRowIn(`${schema}.${table}`)}`
        : `TRUNCATE ${["aura_sessions", ...DETAIL_TABLES]
            .filter(exists)
            .map((name) => `${schema}.${name}`)
            .join(", ")}`;
      // Select the sessions that cannot do without rows in this table. If it exists, those are open
      // sessions past their first write. If it is missing, they are all that are unfinished or have
      // work due.
      const needsRows = exists(table)
        ? "is_open AND session IS NOT NULL AND version > 1"
        : "expires IS NULL OR due IS NOT NULL";
      return {
        when: `NOT ${hasRows(table)} AND ${hasRows("aura_sessions", needsRows)}`,
        isFatal: !exists(table),
        what: `the table ${table} is ${exists(table) ? "empty" : "missing"}, although there are unfinished sessions`,
        todo: `Restore it from a backup. Or discard the sessions, without undoing their steps, with \`${discard}\``,
      };
    }),
    {
      when: `NOT ${hasRows("aura_sessions")} AND (${DETAIL_TABLES.map((table) => hasRows(table)).join(" OR ")})`,
      // Clear the seats' owners, or the lost sessions would count against their users' limits
      // forever.
      ...(exists("aura_session_seats") && {
        adjust: `UPDATE aura_session_seats SET owner = NULL WHERE owner IS NOT NULL AND NOT ${hasRows("aura_sessions")}`,
      }),
      what: "the table aura_sessions was dropped or emptied, and its sessions are lost",
      todo: `Restore it from a backup, or delete their other rows with \`${deleteDetails(lacksRowIn(`${schema}.aura_sessions`), `${schema}.`)}\``,
    },
    {
      when: `NOT ${hasRows(SETTINGS.name)} AND ${hasRows("aura_sessions")}`,
      what: `the table ${SETTINGS.name} was dropped or emptied. Without the option secretKey, it held the key of the stored sessions`,
      todo: "If you pass no secretKey, restore its row server-key from a backup, and restart",
    },
  ],
};
