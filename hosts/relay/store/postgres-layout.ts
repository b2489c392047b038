/** The relay's tables and trigger in PostgreSQL, and the checks for dropped or emptied tables. */
import { refuseNewer } from "../../../runtime/format.ts";
import type { StoreLayout } from "../../database/postgres-setup.ts";
import { INSERT_VERSION, SCHEMA_VERSION, SELECT_VERSION, SETTINGS, tables } from "./database.ts";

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
  // The advisory lock's key is "aura" in ASCII.
  lock: 0x61757261,
  selectVersion: SELECT_VERSION,
  insertVersion: INSERT_VERSION,
  refuseNewer: (stored) => refuseNewer("the relay's database", stored, SCHEMA_VERSION),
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
