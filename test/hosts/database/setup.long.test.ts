/** Which schema a store uses, and how it starts on what a migration tool has left. */
import { createServer } from "node:http";
import { escapeIdentifier } from "pg";
import { describe, expect, onTestFinished } from "vitest";
import { MARKS } from "../../../hosts/database/postgres-schema.ts";
import { serve } from "../../../hosts/server/index.ts";
import { pingPong } from "../../fixtures/protocols/ping-pong/generated/ping-pong.protocol.ts";
import { testWith } from "../../tools.ts";
import { bytesOf, clientOf, eventually, readAll, relayWith } from "../relay/harness.ts";
import { connectTo } from "./pgbouncer.ts";
import { adviceOf, asGuest, sessionsAt, topicAt, useDatabases } from "./stores.ts";

const it = testWith("PostgreSQL");
const fresh = useDatabases();
const ALL =
  "aura_sessions, aura_session_log, aura_session_seats, aura_session_settings, aura_accounts, aura_messages, aura_settings";
const OBJECTS = `
  SELECT indexdef FROM pg_indexes WHERE tablename LIKE 'aura%'
  UNION ALL SELECT proname FROM pg_proc WHERE proname LIKE 'aura%'
  UNION ALL SELECT tgname || tgenabled::text FROM pg_trigger
  UNION ALL SELECT description FROM pg_description WHERE description LIKE 'aura%'
  UNION ALL SELECT value FROM aura_settings WHERE name = 'version'
  UNION ALL SELECT value FROM aura_session_settings ORDER BY 1`;

/** Starts a session store and a relay, adds a session and a message, and returns what they then have. */
async function use(database: string, text: string) {
  const sessions = await sessionsAt(database);
  const relay = await relayWith({ database });
  const client = clientOf(relay.url);
  await Promise.all([sessions.put(text), client.append("c", bytesOf(text))]);
  const found = {
    sessions: await sessions.ids(),
    messages: (await readAll(client, "c")).texts,
    warnings: [...sessions.warnings, ...relay.errors].map(String),
  };
  await client.close();
  await Promise.all([sessions.close(), relay.close()]);
  return found;
}

const holding = (...texts: string[]) => ({ sessions: texts, messages: texts, warnings: [] });

async function used() {
  const database = await fresh();
  await use(database.url, "a");
  return database;
}

describe("?schema=", () => {
  it("gives a store of its own, beside one that this version made in the default schema", async () => {
    const { url, sql } = await used();
    await sql(`TRUNCATE ${ALL}`);
    for (const schema of ["live", "Live", `a "b", 'c' \\ $$ $& é`]) {
      const prisma = "connection_limit=1&pool_timeout=2&pgbouncer=true&connect_timeout=5";
      expect(await use(`${url}&schema=${encodeURIComponent(schema)}&${prisma}`, schema)).toEqual(
        holding(schema),
      );
      const name = escapeIdentifier(schema);
      await sql(`DELETE FROM ${name}.aura_sessions; DELETE FROM ${name}.aura_messages`);
      expect(
        await sql(
          `SELECT used, (SELECT count(*) FROM ${name}.aura_session_log) FROM ${name}.aura_accounts`,
        ),
      ).toEqual([{ used: "0", count: "0" }]);
    }
    expect(await use(`${url}&schema=public`, "b")).toEqual(holding("b"));
    expect(await use(`${url}&schema=`, "c")).toEqual(holding("b", "c"));
  });

  it("keeps notifications and locks apart, however a URL reaches the schema", async () => {
    const { url } = await fresh();
    const start = async (query: string, address: string) => ({
      ...(await sessionsAt(url + query)),
      topic: await topicAt((await relayWith({ database: url + query })).url, address),
    });
    const usual = await start("", "a");
    const holder = await connectTo(url);
    onTestFinished(() => holder.end());
    await holder.query(
      "SELECT pg_advisory_lock($1), pg_advisory_lock($2)",
      [0x61757261, 0x61757273],
    );
    const staging = await start("&schema=staging", "b");
    const live = await start("&schema=live", "c");
    const twin = await start("&options=-c%20search_path%3Dlive", "d");
    for (const [name, { put, topic }] of Object.entries({ usual, staging, live })) {
      topic.say(name);
      await put(name);
    }
    await eventually(() =>
      [usual, staging, live, twin].map(({ heard, topic }) => [...heard, ...topic.heard]),
    ).toEqual([[], [], [], ["live@1", "live"]]);
  });

  it("leaves the tables of version 0.2 in use, with a warning whose advice works", async () => {
    const { url, sql, makeOld } = await used();
    await makeOld();
    await sql("DROP TABLE aura_session_settings; DROP INDEX aura_expiry");
    await use(url, "a");
    expect(await use(`${url}&schema=public`, "a")).toEqual(holding("a"));
    const live = await use(`${url}&schema=Live`, "b");
    const warning = expect.stringMatching(/names the schema "Live".*in "public" stay in use/);
    expect(live).toEqual({ ...holding("a", "b"), warnings: [warning, warning] });
    const errors: string[] = [];
    const service = serve(pingPong, {
      server: createServer(),
      role: "ponger",
      store: `${url}&schema=Live`,
      authenticate: () => true,
      onError: (error) => void errors.push(String(error)),
    });
    await service.ready.then(() => service.close());
    expect(errors).toEqual([warning]);
    for (const each of (await use(`${url}&schema=staging`, "b")).warnings)
      await sql(adviceOf(each)[1] ?? "");
    expect(await use(`${url}&schema=staging`, "c")).toEqual(holding("c"));
    await sql("CREATE ROLE stranger LOGIN; CREATE SCHEMA theirs AUTHORIZATION stranger");
    expect(await use(`${url.replace("aura@", "stranger@")}&schema=theirs`, "c")).toEqual(
      holding("c"),
    );
    for (const each of live.warnings) await sql(adviceOf(each)[0] ?? "");
    await sql('GRANT USAGE ON SCHEMA "Live" TO guest');
    expect(await use(`${asGuest(url)}&schema=Live`, "d")).toEqual(holding("a", "b", "d"));
    expect(await use(`${url}&schema=Live`, "d")).toEqual(holding("a", "b", "d"));
    expect(await use(url, "e")).toEqual(holding("e"));
  });

  it("marks tables that were moved to it, and leaves the mark of those that its path made", async () => {
    const { url, sql } = await used();
    const marksIn = (schema: string) =>
      sql(`SELECT DISTINCT obj_description(oid, 'pg_class') AS mark FROM pg_class
        WHERE relnamespace = '${schema}'::regnamespace AND relkind = 'r'`);
    const moves = ALL.split(", ").map((table) => `ALTER TABLE ${table} SET SCHEMA moved`);
    await sql(`CREATE SCHEMA moved; CREATE SCHEMA made; ${moves.join("; ")}`);
    expect(await use(`${url}&schema=moved`, "b")).toEqual(holding("a", "b"));
    expect(await marksIn("moved")).toEqual([{ mark: MARKS.own }]);
    await use(`${url}&options=${encodeURIComponent("-c search_path=made")}`, "c");
    expect(await use(`${url}&schema=made`, "d")).toEqual(holding("c", "d"));
    expect(await marksIn("made")).toEqual([{ mark: MARKS.default }]);
  });

  it("is refused with the cause if it cannot be used", async () => {
    const { url, sql } = await fresh();
    for (const name of ["x".repeat(64), "pg_temp", "$user", "a%00"])
      await expect(sessionsAt(`${url}&schema=${name}`)).rejects.toThrow("not a valid name");
    const start = () => sessionsAt(`${asGuest(url)}&schema=app`);
    await expect(start()).rejects.toThrow(/schema "app" is missing.*permission denied/);
    await sql("CREATE SCHEMA app");
    await expect(start()).rejects.toThrow("USAGE and CREATE on its schema");
    await sessionsAt(`${url}&schema=app`);
    await expect(start()).rejects.toThrow("permission denied for schema app");
  });
});

describe("a start", () => {
  it.each([
    ["DROP FUNCTION aura_refund, aura_session_delete CASCADE", ["a"]],
    [
      "DROP INDEX aura_digests, aura_tokens, aura_expiry, aura_sessions_room, aura_sessions_due",
      ["a"],
    ],
    [
      "DROP INDEX aura_sessions_room; CREATE UNIQUE INDEX aura_sessions_room ON aura_sessions (service, room)",
      ["a"],
    ],
    [
      "DROP INDEX aura_sessions_room; CREATE UNIQUE INDEX renamed ON aura_sessions (room, service)",
      ["a"],
    ],
    [
      "DROP INDEX aura_sessions_room; ALTER TABLE aura_sessions ADD CONSTRAINT aura_sessions_room UNIQUE (service, room)",
      ["a"],
    ],
    ["ALTER TABLE aura_sessions DROP CONSTRAINT aura_sessions_pkey, DISABLE TRIGGER ALL", ["a"]],
    ["DELETE FROM aura_settings WHERE name = 'version'", ["a"]],
    [`DROP TABLE ${ALL}`, []],
    [`TRUNCATE ${ALL}`, []],
    [
      "DROP TABLE aura_sessions, aura_session_log, aura_session_seats, aura_accounts, aura_messages",
      [],
    ],
  ])("repairs %s, beside other starts", async (damage, kept) => {
    const { url, sql } = await used();
    const before = await sql(OBJECTS);
    await sql(damage);
    for (const found of await Promise.all([1, 2, 3].map(() => use(url, "b"))))
      expect(found).toEqual(holding(...kept, "b"));
    expect(await sql(OBJECTS)).toEqual(before);
  });

  it.each([
    "ALTER TABLE aura_sessions DROP CONSTRAINT aura_sessions_pkey, ADD PRIMARY KEY (id, service)",
    "ALTER TABLE aura_session_seats REPLICA IDENTITY DEFAULT; CREATE PUBLICATION changes FOR ALL TABLES",
    `DROP TABLE ${ALL}; CREATE TABLE aura_settings (value TEXT NOT NULL, name TEXT PRIMARY KEY);
      CREATE TABLE aura_session_settings (LIKE aura_settings INCLUDING ALL)`,
  ])("works after %s", async (change) => {
    const { url, sql } = await used();
    await sql(change);
    await use(url, "a");
    expect(await use(url, "b")).toEqual(holding("a", "b"));
    expect(await (await sessionsAt(url)).put("b", 2)).toBe(true);
  });

  it("makes up for the deletions that a missing trigger let through", async () => {
    const { url, sql } = await used();
    await use(url, "b");
    await sql(`DROP TRIGGER aura_refund ON aura_messages; DROP TRIGGER aura_session_delete ON aura_sessions;
      DELETE FROM aura_messages WHERE body = 'a'; DELETE FROM aura_sessions WHERE id = 'a'`);
    expect(await use(url, "b")).toEqual(holding("b"));
    expect(await sql("SELECT used, id FROM aura_accounts, aura_session_log")).toEqual([
      { used: "201", id: "b" },
    ]);
  });

  it.each(["DROP TABLE", "TRUNCATE"])("reports what was lost to %s, and works", async (verb) => {
    const { url, sql } = await used();
    await sql(`${verb} aura_sessions, aura_messages`);
    const found = await use(url, "b");
    const lost = (table: string): unknown =>
      expect.stringContaining(`${table} was dropped or emptied`);
    expect(found).toEqual({
      ...holding("b"),
      warnings: [lost("aura_sessions"), lost("aura_messages")],
    });
    expect(await (await sessionsAt(url)).countOf("ann")).toBe(1);
    await sql(adviceOf(found.warnings[0]).join());
    expect(await sql("SELECT used, id FROM aura_accounts, aura_session_log")).toEqual([
      { used: "201", id: "b" },
    ]);
    const before = await relayWith({ database: url });
    await before.close();
    await sql(`${verb} aura_settings, aura_session_settings`);
    const { errors } = await relayWith({ database: url, port: before.port });
    expect([...errors, ...(await sessionsAt(url)).warnings].map(String)).toEqual([
      lost("aura_settings"),
      lost("aura_session_settings"),
    ]);
    expect((await readAll(clientOf(before.url), "c")).texts).toEqual(["b"]);
  });

  it.each(["aura_session_log", "aura_session_seats", "aura_accounts"])(
    "names the lost rows of %s that other rows need, with advice that works",
    async (table) => {
      const { url, sql } = await used();
      await sql(`DROP TABLE ${table}`);
      const refusal = await use(url, "a").catch(String);
      expect(refusal).toMatch(new RegExp(`cannot use .*${table} .*Restore it`));
      await sql(adviceOf(refusal).join());
      expect((await use(url, "a")).warnings).toEqual([]);
      await sql(`UPDATE aura_sessions SET version = 2; TRUNCATE ${table}`);
      const report = await use(url, "a").then(({ warnings }) => warnings[0], String);
      expect(report).toMatch(new RegExp(`${table} .*empt`));
      await sql(adviceOf(report).join());
      expect(await use(url, "a")).toEqual(holding("a"));
    },
  );

  it("gives the SQL for what its user may not create, and works without it if it can", async () => {
    const { url, sql } = await used();
    await sql(
      "DROP INDEX aura_sessions_due; DROP FUNCTION aura_refund CASCADE; ALTER INDEX aura_digests RENAME TO renamed",
    );
    const found = await use(asGuest(url), "b");
    const missing = ["index aura_sessions_due", "function aura_refund", "trigger aura_refund"];
    expect(found).toEqual({
      ...holding("a", "b"),
      warnings: missing.map((name): unknown => expect.stringContaining(`${name} is missing`)),
    });
    await sql("DROP INDEX aura_sessions_room");
    const refusal = await use(asGuest(url), "b").catch(String);
    expect(refusal).toMatch(/cannot use .*aura_sessions_room is missing/);
    for (const advice of [...found.warnings, refusal].flatMap(adviceOf)) await sql(advice);
    expect(await use(asGuest(url), "b")).toEqual(holding("a", "b"));
  });

  it("names a missing column, and repairs nothing of a newer release", async () => {
    const { url, sql } = await used();
    await sql("ALTER TABLE aura_sessions DROP due");
    await expect(sessionsAt(url)).rejects.toThrow(
      /aura_sessions.due does not exist. Undo the migration/,
    );
    await sql("UPDATE aura_session_settings SET value = '2'; DROP INDEX aura_sessions_room");
    const before = await sql(OBJECTS);
    await expect(sessionsAt(url)).rejects.toMatchObject({ code: "Outdated" });
    expect(await sql(OBJECTS)).toEqual(before);
  });
});

testWith("PostgreSQL")(
  "a new schema with the user's name does not hide a relay's store",
  async () => {
    const { url, sql } = await fresh();
    await (await relayWith({ database: url })).issue("ann");
    await sql("CREATE SCHEMA aura");
    const { credentials } = await relayWith({ database: url });
    expect((await credentials.list()).map(({ name }) => name)).toContain("ann");
  },
);
