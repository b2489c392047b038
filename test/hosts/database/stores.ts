/** Session stores and relays on a database of the test's own. */
import { afterAll, beforeAll, onTestFinished } from "vitest";
import { openSessionTables } from "../../../hosts/server/store/open-tables.ts";
import type { SessionWrite } from "../../../hosts/server/store/session-tables.ts";
import { bytesOf, clientOf, readAll, textOf } from "../relay/harness.ts";
import { Postgres, postgresBin } from "../relay/postgres.ts";
import { sqlAt } from "./pgbouncer.ts";

/** Returns how to get an empty database. The user `guest` may read and write its tables, and create nothing. */
export function useDatabases() {
  let server: Postgres;
  beforeAll(async () => {
    if (postgresBin === undefined) return;
    server = await Postgres.create("--fsync=off");
    await server.query("CREATE ROLE guest LOGIN");
  }, 120_000);
  afterAll(() => server?.remove());
  return async () => {
    const name = await server.database();
    const url = server.urlOf(name);
    const sql = (text: string) => sqlAt(url, text);
    await sql(`REVOKE CREATE ON SCHEMA public FROM PUBLIC;
      ALTER DEFAULT PRIVILEGES GRANT SELECT, INSERT, UPDATE, DELETE ON TABLES TO guest`);
    /** Version 0.2 made the same objects, without comments. */
    const makeOld = () => sql("DELETE FROM pg_description WHERE description LIKE 'aura-%'");
    return { server, name, url, sql, makeOld };
  };
}

export const asGuest = (url: string): string => url.replace("aura@", "guest@");

/** The SQL that an error advises. */
export function adviceOf(error: unknown): string[] {
  return [...String(error).matchAll(/`([^`]+)`/g)].map(([, sql = ""]) => sql);
}

let processes = 0;

/** Another spelling of a URL gets its own connections, as another process would. */
export async function sessionsAt(url: string, watched: readonly string[] = []) {
  const heard = new Set<string>();
  const warnings: Error[] = [];
  const tables = await openSessionTables(`${url}&process=${(processes += 1)}`, "shop", {
    onWrite: (id, version) => heard.add(`${id}@${version}`),
    onReconnect: () => heard.add("reconnect"),
    onWarning: (warning) => warnings.push(warning),
    watched: () => watched,
  });
  onTestFinished(() => tables.close());
  const put = (id: string, version = 1, fields: Partial<SessionWrite> = {}) =>
    tables.write({
      id,
      version,
      kind: "v1",
      room: undefined,
      session: id,
      isOpen: true,
      due: undefined,
      expires: undefined,
      head: bytesOf("head"),
      events: bytesOf("event"),
      secrets: undefined,
      erasesSecrets: false,
      seats: [{ token: id, owner: "ann" }],
      ...fields,
    });
  const ids = async () => (await tables.list("", 99)).map(({ id }) => id);
  return { ...tables, put, ids, heard, warnings };
}

/** A device that is online at a relay. An empty text tells it of a gap. */
export async function topicAt(url: string, address: string) {
  const client = clientOf(url);
  const heard: string[] = [];
  const topic = client.topic("t", {
    address,
    onMessage: (bytes) => heard.push(textOf(bytes)),
    onConnect: () => undefined,
  });
  await readAll(client, "t");
  return { heard, say: (text: string) => topic.publish(bytesOf(text)) };
}
