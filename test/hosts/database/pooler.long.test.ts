/** The session store and the relay behind PgBouncer, and how their processes hear of each other's writes. */
import { execFileSync } from "node:child_process";
import { join } from "node:path";
import { expect, onTestFinished } from "vitest";
import { ROW_BYTES } from "../../../hosts/database/connection.ts";
import { RELAY } from "../../../hosts/database/owner.ts";
import { PostgresPool } from "../../../hosts/database/postgres-pool.ts";
import { hearsWhileIdle } from "../../../hosts/database/postgres-probe.ts";
import { newMessage } from "../../../hosts/relay/store/messages.ts";
import { openDatabase } from "../../../hosts/relay/store/open.ts";
import { wallClock } from "../../../runtime/index.ts";
import { testWith } from "../../tools.ts";
import {
  bytesOf,
  clientOf,
  eventually,
  follow,
  relayWith,
  temporaryFolder,
} from "../relay/harness.ts";
import { postgresBin } from "../relay/postgres.ts";
import { connectTo, sqlAt, startPooler } from "./pgbouncer.ts";
import { asGuest, sessionsAt, topicAt, useDatabases } from "./stores.ts";

const it = testWith("PostgreSQL", "PgBouncer");
const fresh = useDatabases();
const clock = wallClock({ epochMs: 1 });
const STATE = `
  SELECT pg_backend_pid() AS pid, (SELECT json_object_agg(name, setting) FROM pg_settings WHERE name !~ '^plpgsql') AS settings,
    ARRAY(SELECT pg_listening_channels()) AS channels, ARRAY(SELECT name FROM pg_prepared_statements) AS prepared,
    ARRAY(SELECT objid FROM pg_locks WHERE locktype = 'advisory' AND pid = pg_backend_pid()) AS locks`;

async function pooled(settings: Parameters<typeof startPooler>[1] = {}) {
  const database = await fresh();
  const urlOf = await startPooler(database.server, settings);
  return { ...database, through: urlOf(database.name), admin: urlOf("pgbouncer") };
}

/** What the application finds in each of the pooler's sessions. */
async function statesOf(url: string, length: number) {
  const clients = await Promise.all(Array.from({ length }, () => connectTo(url)));
  for (const client of clients) await client.query("BEGIN");
  const states = clients.map(async (client) => {
    const { rows } = await client.query<{ pid: number }>(STATE);
    await client.query("COMMIT").then(() => client.end());
    return rows;
  });
  return (await Promise.all(states)).flat().toSorted((a, b) => a.pid - b.pid);
}

async function relayDatabase(url: string) {
  const database = await openDatabase(temporaryFolder(), url, clock);
  onTestFinished(database.close);
  return database;
}

it.each([
  { default_pool_size: 1 },
  { default_pool_size: 3 },
  { default_pool_size: 2, server_round_robin: 1 },
])("processes hear each other, and leave nothing in the sessions of %o", async (settings) => {
  const { through, sql, name } = await pooled(settings);
  await sql(`ALTER DATABASE ${name} SET default_transaction_isolation = serializable`);
  const before = await statesOf(through, settings.default_pool_size);
  const database = `${through}&schema=app`;
  const [one, other, left, right] = await Promise.all([
    sessionsAt(database),
    sessionsAt(database, ["a"]),
    relayWith({ database }),
    relayWith({ database }),
  ]);
  const seen = follow(clientOf(right.url), "c");
  for (const version of [1, 2, 3]) {
    const results = await Promise.all([1, 2, 3].map(() => one.put("a", version)));
    expect(results.filter(Boolean)).toHaveLength(1);
    await eventually(() => other.heard).toContain(`a@${version}`);
    await clientOf(left.url).append("c", bytesOf(`${version}`));
    await eventually(() => seen).toHaveLength(version);
  }
  await expect(one.put("b", 1, { seats: JSON.parse("[{}]") })).rejects.toThrow("not-null");
  expect(await statesOf(through, before.length)).toEqual(before);
  expect([left.errors, right.errors]).toEqual([[], []]);
});

it("statements do not depend on what the application has left in the session", async () => {
  const { through, url } = await pooled({ default_pool_size: 1 });
  await relayDatabase(`${url}&schema=other`);
  await sqlAt(
    through,
    "SET search_path = other; SET synchronous_commit = off; SET default_transaction_isolation = serializable",
  );
  const { query } = await relayDatabase(through);
  const settings = `SELECT current_schema() AS schema, current_setting('statement_timeout') AS timeout,
    current_setting('synchronous_commit') AS sync, current_setting('transaction_isolation') AS isolation`;
  expect(await query(settings)).toEqual([
    { schema: "public", timeout: "4s", sync: "on", isolation: "read committed" },
  ]);
  await expect(query("SELECT pg_sleep(9)")).rejects.toThrow("statement timeout");
});

it("in session mode, the pooler's connect_query gives a store of its own", async () => {
  const settings = { pool_mode: "session", server_reset_query: "" };
  const { through, url, sql } = await pooled({
    ...settings,
    connect_query: "SET search_path = staging",
  });
  await sql("CREATE SCHEMA staging");
  await (await sessionsAt(url)).put("live");
  const staging = await sessionsAt(through);
  expect([await staging.ids(), staging.warnings]).toEqual([[], []]);
});

it.each([
  ["keeps a store of this version", true, "live"],
  ["keeps the tables of version 0.2 that it leads to", false, "staging"],
])("in transaction mode, a changed search path %s, with a warning", async (_, isNew, used) => {
  const { through, url, makeOld } = await pooled({ default_pool_size: 1 });
  await (await sessionsAt(`${url}&schema=staging`)).put("staging");
  if (isNew) await makeOld();
  await (await sessionsAt(url)).put("live");
  if (!isNew) await makeOld();
  await sqlAt(through, "SET search_path = staging");
  const { ids, warnings } = await sessionsAt(through);
  expect([await ids(), warnings.map(String)]).toEqual([
    [used],
    [expect.stringContaining("Name this deployment's schema")],
  ]);
  const named = await sessionsAt(`${through}&schema=public`);
  expect([await named.ids(), named.warnings]).toEqual([["live"], []]);
});

it("a process that is paused during a statement holds no lock", async () => {
  const { through, url } = await pooled();
  const pool = new PostgresPool(through, clock, RELAY);
  onTestFinished(() => pool.close());
  await pool.query("CREATE TABLE marks (n int)");
  const session = await pool.session();
  const inserted = session.query("INSERT INTO marks VALUES ($1)", [1]);
  const wait =
    "DO $$ BEGIN WHILE NOT EXISTS (SELECT FROM marks) LOOP PERFORM pg_sleep(0.01); END LOOP; LOCK marks; END $$";
  // This blocks the event loop.
  execFileSync(join(postgresBin ?? "", "psql"), ["-X", "-c", wait, url], { timeout: 4000 });
  expect(await inserted).toEqual([]);
  session.discard();
});

it("the probe is not passed by a pooler that hands out the same session every time", async () => {
  const { through } = await pooled({ default_pool_size: 1 });
  const pool = new PostgresPool(through, clock, RELAY);
  onTestFinished(() => pool.close());
  const session = await pool.session();
  await session.query("LISTEN probe");
  expect(await hearsWhileIdle(session, pool, "probe", clock)).toBe(false);
  expect(await session.query("SELECT pg_listening_channels()")).toEqual([]);
  session.discard();
});

it("a process listens in session mode, and polls once the mode has changed", async () => {
  const { through, url, admin } = await pooled({ pool_mode: "session" });
  const writer = await sessionsAt(url);
  const { heard } = await sessionsAt(through, ["watched"]);
  await writer.put("unwatched");
  await eventually(() => heard).toContain("unwatched@1");
  await sqlAt(admin, "SET pool_mode = 'transaction'");
  await eventually(() => heard).toContain("reconnect");
  await writer.put("watched");
  await eventually(() => heard).toContain("watched@1");
});

it("a startup parameter that the pooler refuses gets advice", async () => {
  const { through } = await pooled();
  await expect(sessionsAt(`${through}&options=-c%20search_path%3Dapp`)).rejects.toThrow(
    /unsupported startup parameter.*\?schema=/,
  );
});

it("relays that listen and that poll exchange broadcasts, without a right to create tables", async () => {
  const { through, url, sql } = await pooled();
  const online = async (database: string, address: string) =>
    topicAt((await relayWith({ database })).url, address);
  const devices = [
    await online(url, "a"),
    await online(asGuest(through), "b"),
    await online(asGuest(through), "c"),
  ];
  const textsOf = (at: number) =>
    Array.from({ length: 30 }, (_, n) => `${at} ${n}`.padEnd(n * 500));
  for (const [at, { say }] of devices.entries()) textsOf(at).forEach(say);
  for (const [own, { heard }] of devices.entries())
    for (const at of devices.keys())
      await eventually(() => heard.filter((text) => text.startsWith(`${at}`))).toEqual(
        at === own ? [] : textsOf(at),
      );
  // As after a long pause, and after a poller's death.
  await sql(`UPDATE aura_settings SET value = '1' WHERE name LIKE 'poller%';
    INSERT INTO aura_settings VALUES ('post0aaaaaaaaaaaax1', '1')`);
  for (const { heard } of devices.slice(1)) await eventually(() => heard).toContain("");
  await eventually(() =>
    sql("SELECT FROM aura_settings WHERE value = '1' OR name LIKE 'post%'"),
  ).toEqual([]);
  expect(await sql("SELECT name FROM aura_settings WHERE name NOT LIKE 'po%' ORDER BY 1")).toEqual([
    { name: "token" },
    { name: "version" },
  ]);
});

it("a write whose process died before it could notify is found", async () => {
  const { url, sql } = await fresh();
  const { put, heard } = await sessionsAt(url, ["a"]);
  const client = clientOf((await relayWith({ database: url })).url);
  const seen = follow(client, "c");
  await Promise.all([put("a"), client.append("c", bytesOf("first"))]);
  await eventually(() => seen).toEqual(["first"]);
  await sql("UPDATE aura_sessions SET version = 2");
  // It does not listen, and so sends no notice.
  await (
    await relayDatabase(url)
  ).append([newMessage("default", "c", bytesOf("second"), "permanent")], 0);
  await eventually(() => [heard.has("a@2"), seen]).toEqual([true, ["first", "second"]]);
});

it("on the tables of version 0.2, notices leave after the commit, on the default channels", async () => {
  const { url, sql, name, makeOld } = await fresh();
  await Promise.all([sessionsAt(url), relayDatabase(url)]).then(makeOld);
  await sql(`ALTER DATABASE ${name} SET search_path = public, pg_catalog;
    CREATE FUNCTION public.pg_notify(text, text) RETURNS void LANGUAGE sql
    AS $$ SELECT pg_catalog.pg_notify($1, $2 || ' ' || current_setting('synchronous_commit')) $$`);
  const old = await connectTo(url);
  onTestFinished(() => old.end());
  const notices: unknown[] = [];
  old.on("notification", ({ payload }) => notices.push(payload?.replace(/^\w+ \w+ /, "")));
  await old.query("SET search_path = public; LISTEN aura_session; LISTEN aura_append");
  const writer = await sessionsAt(asGuest(url));
  await writer.put("a").then(writer.close);
  const client = clientOf((await relayWith({ database: asGuest(url) })).url);
  await client.append("c", bytesOf("new"));
  await eventually(() => notices).toEqual(["1 a off", "c off"]);
});

it("a relay judges a group of appends in order, also when another process is just ahead", async () => {
  const { url, sql } = await fresh();
  const { append } = await relayDatabase(url);
  await sql(
    "INSERT INTO aura_accounts VALUES ('a', 'a', 900), ('b', NULL, NULL), ('c', 'c', 300), ('d', 'd', NULL)",
  );
  const message = (account: string, text: string, channel = "c") =>
    newMessage(account, channel, bytesOf(text), "retention");
  const group = ["1", "1", "large".repeat(200), "2"].map((text) => message("a", text));
  expect(await append([...group, message("a", "3", "other"), message("b", "1")], 0)).toMatchObject([
    { status: "stored", seq: 1, previous: 0 },
    { status: "duplicate" },
    { status: "quota" },
    { status: "stored", seq: 2, previous: 1 },
    { status: "stored", seq: 3, previous: 0 },
    { status: "revoked" },
  ]);
  const ahead = await connectTo(url);
  const same = [message("c", "1"), message("d", "1")];
  await ahead.query("BEGIN");
  for (const { account, digest } of same)
    await ahead.query(
      `WITH charged AS (
         UPDATE aura_accounts SET used = used + $3, last_seq = last_seq + 1 WHERE name = $1 RETURNING last_seq)
       INSERT INTO aura_messages SELECT $1, 'c', last_seq, $2, 'retention', 0, $3, '1' FROM charged`,
      [account, digest, 1 + ROW_BYTES],
    );
  const raced = append([...same, message("d", "2")], 0);
  await eventually(() => sql("SELECT FROM pg_locks WHERE NOT granted")).toHaveLength(1);
  await ahead.query("COMMIT").then(() => ahead.end());
  expect(await raced).toMatchObject([
    { status: "duplicate" },
    { status: "duplicate" },
    { status: "stored", seq: 3, previous: -1 },
  ]);
  const accounts = await sql(
    "SELECT used || ' ' || last_seq AS state FROM aura_accounts ORDER BY name",
  );
  expect(accounts.map(({ state }) => state)).toEqual(["603 3", "0 0", "201 1", "402 3"]);
});
