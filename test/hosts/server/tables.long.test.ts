/** One suite for both databases, and then what is particular to each. */
import { existsSync, readFileSync, readdirSync, symlinkSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import Sqlite from "libsql";
import { afterAll, describe, expect, onTestFinished, test, vi } from "vitest";
import { indexPagesOf, pagesOf } from "../../../hosts/server/store/manifest-pages.ts";
import { openSessionTables } from "../../../hosts/server/store/open-tables.ts";
import { endMark } from "../../../hosts/server/store/retention-queries.ts";
import type { SessionWrite } from "../../../hosts/server/store/session-tables.ts";
import { openDatabase } from "../../../hosts/relay/store/open.ts";
import { PostgresPool } from "../../../hosts/database/postgres-pool.ts";
import { SqliteFile } from "../../../hosts/database/sqlite-file.ts";
import { DiskSpace } from "../../../hosts/database/sqlite-space.ts";
import { virtualClock, wallClock } from "../../../runtime/index.ts";
import type { TimeSource } from "../../../runtime/index.ts";
import { lockFolder } from "../../../runtime/platform/node/index.ts";
import { testWith } from "../../tools.ts";
import { eventually, temporaryFolder } from "../relay/harness.ts";
import { Postgres } from "../relay/postgres.ts";

let cluster: Promise<Postgres> | undefined;
afterAll(async () => (await cluster)?.remove());
const postgres = (): Promise<Postgres> => (cluster ??= Postgres.create());
const bytes = (text: string) => new TextEncoder().encode(text);
const isUrl = (store: string) => store.startsWith("postgres:");
const fresh = async (name: string) =>
  name === "SQLite" ? temporaryFolder() : (await postgres()).fresh();
/** Another spelling of a URL gets its own connections, as another process would. */
const elsewhere = (store: string, n = 1) => (isUrl(store) ? `${store}&process=${n}` : store);

async function open(store: string, service = "shop", clock?: TimeSource) {
  const heard: string[] = [];
  const listener = {
    onWrite: (id: string, version: number) => heard.push(`${id}@${version}`),
    onReconnect: () => heard.push("reconnect"),
  };
  const tables = await openSessionTables(store, service, listener, clock);
  onTestFinished(() => tables.close());
  const put = (id: string, version: number, fields: Partial<SessionWrite> = {}) =>
    tables.write({
      id,
      version,
      kind: "v1",
      room: undefined,
      session: undefined,
      isOpen: true,
      due: undefined,
      expires: undefined,
      head: bytes(`head ${version}`),
      events: undefined,
      secrets: undefined,
      erasesSecrets: false,
      seats: undefined,
      ...fields,
    });
  return { ...tables, put, heard };
}

async function sql(store: string, text: string): Promise<void> {
  if (isUrl(store)) {
    const schema = /search_path%3D(\w+)/.exec(store)?.[1];
    await (await postgres()).query(`SET search_path = ${schema}; ${text}`);
  } else new Sqlite(join(store, "sessions.db")).exec(text);
}

const stores = [
  ["SQLite", test],
  ["PostgreSQL", testWith("PostgreSQL")],
] as const;

describe.each(stores)("index keys on %s", (name, it) => {
  it("are added once, only to sessions that exist, and only for their service", async () => {
    const store = await fresh(name);
    const [tables, other] = [await open(store), await open(store, "bank")];
    await Promise.all([tables.put("a", 1), other.put("a", 1)]);
    const keys = Array.from({ length: 250 }, (_, at) => ({ id: "a", key: `list:${100 + at}` }));
    await tables.addKeys(keys.slice(0, 2));
    await tables.addKeys([...keys, { id: "gone", key: "list:5" }]);
    const range = { above: "list:", below: "list:~", isReversed: true, limit: 500 };
    const found = await tables.indexed(range);
    expect(found.map(({ key, row }) => ({ id: row?.id, key }))).toEqual(keys.toReversed());
    expect(await other.indexed(range)).toEqual([]);
  });
});

describe.each(stores)("pages of heads on %s", (name, it) => {
  it("end at 4 MiB, hold at least one head, and leave none out", async () => {
    const tables = await open(await fresh(name));
    const mebibytes = { a: 5, b: 1, c: 2, d: 1, e: 3, f: 0, g: 2 };
    for (const [id, size] of Object.entries(mebibytes)) {
      const head = new Uint8Array(size * 2 ** 20);
      const seats = [{ token: `${tables.service}list:${id}`, owner: undefined }];
      await tables.put(id, 1, { head, seats });
      await tables.put(id.toUpperCase(), 1, { head, isOpen: false, due: 1, expires: size });
    }
    const idsIn = async <Row>(
      pages: AsyncIterable<readonly Row[]>,
      idOf: (row: Row) => unknown,
    ) => {
      const ids: string[] = [];
      for await (const page of pages) ids.push(page.map(idOf).join(""));
      return ids.join(" ").trim();
    };
    const listed = (query: typeof tables.list) => idsIn(pagesOf(query), ({ id }) => id);
    const range = { above: "list:", below: "list:~", limit: Infinity };
    const indexed = (isReversed: boolean) =>
      idsIn(indexPagesOf(tables, { ...range, isReversed }), ({ row }) => row?.id);
    expect(await listed(tables.list)).toBe("a bcd efg");
    expect(await listed(tables.unsettled)).toBe("A BCD EFG");
    expect(await listed(tables.all)).toBe("A BCD EFG a bcd efg");
    expect([await indexed(false), await indexed(true)]).toEqual(["a bcd efg", "gfe dcb a"]);
    expect((await tables.withoutEndTime()).map(({ expires }) => expires)).toEqual([0, 1, 1, 2]);
  });
});

describe.each(stores)("writes on %s", (name, it) => {
  it("truncate the log after later writes, but not that of a new session with the id", async () => {
    const { put, read, truncate, delete: remove } = await open(await fresh(name));
    const versions = async () => (await read("a", 0))?.entries.map(({ version }) => version);
    for (const n of [1, 2, 3]) await put("a", n, { events: bytes(`old ${n}`) });
    await truncate("a", 2, bytes("old 2"));
    expect(await versions()).toEqual([2, 3]);
    await put("a", 4);
    await truncate("a", 4, bytes("head 4"));
    expect(await versions()).toEqual([]);
    await remove("a", bytes("head 4"));
    for (const n of [1, 2]) await put("a", n, { events: bytes(`new ${n}`) });
    await truncate("a", 2, bytes("old 2"));
    expect(await versions()).toEqual([1, 2]);
  });

  it("replace the head and add to the log, and outlast the connection", async () => {
    const store = await fresh(name);
    const first = await open(store);
    await first.put("a", 1, { events: bytes("..e1..").subarray(2, 4) });
    await first.put("a", 2);
    await first.put("a", 3, { kind: "v2", events: bytes(""), secrets: bytes("s3") });
    await first.close();
    const { read } = await open(store);
    const last = { version: 3, events: bytes(""), secrets: bytes("s3") };
    const head = { id: "a", version: 3, kind: "v2", head: bytes("head 3") };
    const entries = [{ version: 1, events: bytes("e1"), secrets: undefined }, last];
    expect(await read("a", 0)).toEqual({ ...head, entries });
    expect(await read("a", 1)).toEqual({ ...head, entries: [last] });
    expect(await read("a", 3)).toEqual({ ...head, entries: [] });
    expect([await read("b", 0), await read("a\0", 0)]).toEqual([undefined, undefined]);
  });

  it("take effect for one of many writers of a version, and change nothing for the others", async () => {
    const store = await fresh(name);
    const writers = await Promise.all([1, 2, 3, 4].map((n) => open(elsewhere(store, n))));
    const { read, find, put } = await open(store);
    for (const version of [1, 2, 3]) {
      const results = await Promise.all(
        writers.map((writer, n) =>
          writer.put("a", version, {
            events: bytes(`${n}`),
            seats: [{ token: `${n}`, owner: undefined }],
          }),
        ),
      );
      expect(results.filter(Boolean)).toHaveLength(1);
      const { entries } = (await read("a", version - 1)) ?? {};
      expect(entries).toEqual([{ version, events: bytes(`${results.indexOf(true)}`) }]);
      const seated = await Promise.all(writers.map((_, n) => find("token", `${n}`)));
      expect(seated.map(Boolean)).toEqual(results);
    }
    expect([await put("a", 5), await put("b", 2)]).toEqual([false, false]);
  });

  it("give a room to one open session at a time", async () => {
    const { put, find, read } = await open(await fresh(name));
    const room = "lobby";
    expect([await put("a", 1, { room }), await put("b", 1, { room })]).toEqual([true, false]);
    expect([await find("room", room), await read("b", 0)]).toEqual(["a", undefined]);
    expect([await put("c", 1), await put("c", 2, { room })]).toEqual([true, false]);
    await put("a", 2, { room, isOpen: false, session: "ledger" });
    expect([await find("room", room), await find("session", "ledger")]).toEqual([undefined, "a"]);
    expect(await put("b", 1, { room })).toBe(true);
    expect([await put("a", 3, { room }), await find("room", room)]).toEqual([true, "b"]);
  });

  it("erase a session's earlier secrets, and keep its events", async () => {
    const { put, read } = await open(await fresh(name));
    const entry = { events: bytes("e"), secrets: bytes("s") };
    await Promise.all([put("a", 1, entry), put("b", 1, entry)]);
    await put("a", 2, { ...entry, erasesSecrets: true });
    expect((await read("a", 0))?.entries).toEqual([
      { version: 1, events: entry.events },
      { version: 2, ...entry },
    ]);
    await put("a", 3, { events: entry.events, erasesSecrets: true });
    const erased = [1, 2, 3].map((version) => ({ version, events: entry.events }));
    expect((await read("a", 0))?.entries).toEqual(erased);
    expect((await read("b", 0))?.entries).toEqual([{ version: 1, ...entry }]);
  });

  it("add to a session's size", async () => {
    const { put, sizes } = await open(await fresh(name));
    await Promise.all(["a", "b", "c"].map((id) => put(id, 1)));
    await put("a", 2, { events: bytes("ee") });
    await put("a", 3, { events: bytes("e"), secrets: bytes("ssss") });
    expect(Object.fromEntries(await sizes(["a", "b", "gone"]))).toEqual({ a: 13, b: 6 });
  });

  it("fail alone", async () => {
    const { put, list } = await open(await fresh(name));
    const seats = JSON.parse('[{ "token": null }]');
    const results = await Promise.allSettled([put("a", 1), put("b", 1, { seats }), put("c", 1)]);
    expect(results).toMatchObject([
      { value: true },
      { reason: { code: "Storage" } },
      { value: true },
    ]);
    expect((await list("", 9)).map(({ id }) => id)).toEqual(["a", "c"]);
  });
});

describe.each(stores)("queries on %s", (name, it) => {
  it("page through due sessions of a kind, and through open ones", async () => {
    const { put, due, list, counts } = await open(await fresh(name));
    const [early, late] = [1_800_000_000.125, 1_800_000_001];
    await put("a", 1, { due: late });
    await put("B", 1, { due: late, isOpen: false });
    await put("c", 1, { due: early });
    await put("D", 1, { due: 0, kind: "v2" });
    await put("e", 1);
    const page = await due("v1", undefined, 2);
    expect(page).toEqual([
      { id: "c", due: early },
      { id: "B", due: late },
    ]);
    expect(await due("v1", page[1], 2)).toEqual([{ id: "a", due: late }]);
    expect(await due("v2", undefined, 2)).toEqual([{ id: "D", due: 0 }]);
    expect(await list("", 1)).toEqual([{ id: "D", version: 1, kind: "v2", head: bytes("head 1") }]);
    expect((await list("D", 9)).map(({ id }) => id)).toEqual(["a", "c", "e"]);
    expect(Object.fromEntries(await counts())).toEqual({ v1: 3, v2: 1 });
  });

  it("count a user's open sessions, and find a seat of a closed one", async () => {
    const { put, countOf, find } = await open(await fresh(name));
    const seats = (...tokens: string[]) => tokens.map((token) => ({ token, owner: "ann" }));
    await put("a", 1, { seats: seats("a1", "a2") });
    await put("b", 1, { seats: seats("b1") });
    await put("b", 2);
    expect([await countOf("ann"), await countOf("bob")]).toEqual([2, 0]);
    await put("b", 3, { isOpen: false });
    expect([await countOf("ann"), await find("token", "b1")]).toEqual([1, "b"]);
    await put("b", 4, { seats: seats("b2") });
    await put("a", 2, { seats: [] });
    expect([await countOf("ann"), await find("token", "b1")]).toEqual([0, undefined]);
  });

  it("replace only the named seats of a session", async () => {
    const { put, countOf, find } = await open(await fresh(name));
    const seats = (owner: string, ...tokens: string[]) => tokens.map((token) => ({ token, owner }));
    await put("a", 1, { seats: seats("ann", "kept", "gone", "moved") });
    await put("b", 1, { seats: seats("cat", "other") });
    await put("a", 2, { seats: seats("bob", "moved"), unseated: ["gone", "moved", "other"] });
    await put("a", 2, { seats: [], unseated: ["kept"] });
    await put("a", 3, { seats: seats("ann", "new"), unseated: [] });
    const found = ["kept", "gone", "moved", "new", "other"].map((token) => find("token", token));
    expect(await Promise.all(found)).toEqual(["a", undefined, "a", "a", "b"]);
    expect([await countOf("ann"), await countOf("bob")]).toEqual([1, 1]);
  });

  it("delete what has expired, with its log and seats", async () => {
    const { put, expire, list, find, read } = await open(await fresh(name));
    const fields = {
      expires: endMark(10),
      events: bytes("e"),
      seats: [{ token: "t", owner: "ann" }],
    };
    await Promise.all(Array.from({ length: 450 }, (_, n) => put(`old${n}`, 1, fields)));
    await Promise.all([put("later", 1, { expires: endMark(10.5) }), put("never", 1)]);
    await expire(10);
    expect((await list("", 9)).map(({ id }) => id)).toEqual(["later", "never"]);
    await put("old0", 1);
    expect([await find("token", "t"), (await read("old0", 0))?.entries]).toEqual([undefined, []]);
  });
});

describe.each(stores)("services on %s", (name, it) => {
  it("share settings, and see and hear only their own sessions", async () => {
    const store = await fresh(name);
    const [one, twin, far, other] = await Promise.all([
      open(store),
      open(store),
      open(elsewhere(store)),
      open(store, `\0 ${"é".repeat(9000)}`),
    ]);
    expect(await one.setting("key")).toBeUndefined();
    const keys = await Promise.all([one, far, other].map((each, n) => each.setting("key", `${n}`)));
    expect(keys).toEqual(Array(3).fill(await twin.setting("key")));
    const fields = {
      room: "r",
      session: "s",
      due: 1,
      expires: endMark(1),
      seats: [{ token: "t", owner: "o" }],
    };
    await one.put("a b", 1, fields);
    await other.expire(5);
    const found = [other.find("room", "r"), other.find("session", "s"), other.find("token", "t")];
    const listed = [other.list("", 9), other.due("v1", undefined, 9)];
    expect(
      (await Promise.all([...found, other.read("a b", 0), ...listed])).flat().filter(Boolean),
    ).toEqual([]);
    expect([await other.countOf("o"), (await other.counts()).size]).toEqual([0, 0]);
    expect([await other.put("a b", 1, fields), await one.put("a b", 1)]).toEqual([true, false]);
    await twin.put("a b", 2);
    await eventually(() => [one, twin, far, other].map(({ heard }) => heard)).toEqual([
      ["a b@2"],
      ["a b@1"],
      ["a b@1", "a b@2"],
      [],
    ]);
  });

  it("keep the store open until the last one closes", async () => {
    const store = await fresh(name);
    const [one, other] = [await open(store), await open(store, "other")];
    await Promise.all([one.close(), one.close()]);
    await expect(one.put("a", 1)).rejects.toThrow(/session store .* has been closed/);
    await expect(one.counts()).rejects.toMatchObject({ code: "Storage" });
    expect([await other.put("a", 1), other.opening]).toEqual([true, one.opening]);
    await other.close();
    expect((await open(store)).opening).not.toBe(one.opening);
  });

  it("share a place with a relay", async () => {
    const store = await fresh(name);
    const [folder, url] = isUrl(store) ? [temporaryFolder(), store] : [store, undefined];
    const { put } = await open(store);
    await expect(sql(store, "SELECT * FROM aura_settings")).rejects.toThrow(/aura_settings/);
    const relay = await openDatabase(folder, url, wallClock({ epochMs: 1 }), "serve");
    onTestFinished(() => relay.close());
    expect([await put("a", 1), await relay.query("SELECT * FROM aura_accounts")]).toEqual([
      true,
      [],
    ]);
  });

  it("refuse the tables of a newer release", async () => {
    const store = await fresh(name);
    await (await open(store)).close();
    await sql(store, "UPDATE aura_session_settings SET value = '2'");
    await expect(open(store)).rejects.toThrow(/session store was written by a newer version/);
    await sql(store, "UPDATE aura_session_settings SET value = '1'");
    expect(await (await open(store)).put("a", 1)).toBe(true);
  });
});

describe("SQLite", () => {
  test("commits the writes of one turn together", async () => {
    const { put } = await open(temporaryFolder());
    const exec = vi.spyOn(SqliteFile.prototype, "exec");
    onTestFinished(() => exec.mockRestore());
    const results = await Promise.all([put("a", 1), put("a", 1), put("a", 2), put("b", 1)]);
    expect(results).toEqual([true, false, true, true]);
    expect(exec.mock.calls.filter(([text]) => text === "COMMIT")).toHaveLength(1);
  });

  test("leaves no erased secret in its files", async () => {
    const folder = temporaryFolder();
    const { put, expire } = await open(folder);
    const holdsSecret = () =>
      readdirSync(folder)
        .filter((file) => /db(?:-wal)?$/.test(file))
        .some((file) => readFileSync(join(folder, file)).includes("hunter2"));
    await put("a", 1, { secrets: bytes("hunter2".repeat(3000)) });
    expect(holdsSecret()).toBe(true);
    await put("a", 2, { erasesSecrets: true });
    await expire(0);
    expect(holdsSecret()).toBe(false);
  });

  test("takes two paths of a folder for the same store", async () => {
    const [folder, link] = [temporaryFolder(), join(temporaryFolder(), "link")];
    symlinkSync(folder, link);
    expect((await open(link)).opening).toBe((await open(folder)).opening);
  });

  test("waits 15 seconds for another process to leave the folder", async () => {
    const [folder, clock] = [temporaryFolder(), virtualClock()];
    await (await open(folder)).close();
    const unlock = lockFolder(join(folder, "sessions.db.lock"));
    const at = vi.fn<TimeSource["at"]>((...args) => clock.at(...args));
    const time = { epoch: () => clock.epoch(), at };
    const pass = async (milliseconds: number) => {
      await eventually(() => at.mock.calls).toHaveLength(1);
      at.mockClear();
      clock.advance(milliseconds);
    };
    const refused = open(folder, "shop", time).catch((error: unknown) => error);
    await pass(14_000);
    await pass(1000);
    expect(await refused).toMatchObject({ code: "Storage", reason: "AlreadyOpen" });
    expect(String(await refused)).toMatch(/another server \(process \d+ .* session store/);
    const opened = open(folder, "shop", time);
    await pass(14_000);
    await eventually(() => at.mock.calls).toHaveLength(1);
    unlock();
    await pass(250);
    expect(await (await opened).put("a", 1)).toBe(true);
  });

  test("gives a server's advice for a damaged file, a full disk and a missing folder", async () => {
    const [damaged, full] = [temporaryFolder(), await open(temporaryFolder())];
    writeFileSync(join(damaged, "sessions.db"), "text".repeat(999));
    await expect(open(damaged)).rejects.toThrow(/session store .* not a SQLite.*Stop the server/s);
    await expect(open(join(damaged, "none"))).rejects.toThrow(/session store .*none/);
    expect(existsSync(join(damaged, "none"))).toBe(false);
    const free = vi.spyOn(DiskSpace.prototype, "freeBytes", "get").mockReturnValue(4e6);
    onTestFinished(() => free.mockRestore());
    const large = full.put("a", 1, { events: new Uint8Array(4e6) }).catch(String);
    expect(await full.put("b", 1)).toBe(true);
    expect(await large).toMatch(/disk is full.*retention/s);
  });
});

describe("PostgreSQL", () => {
  const it = testWith("PostgreSQL");

  it("reconnects after a crash, and says that writes may have been missed", async () => {
    const store = await fresh("PostgreSQL");
    const [one, other] = [await open(store), await open(elsewhere(store))];
    await one.put("a", 1);
    await (await postgres()).crash();
    await expect(one.put("a", 2)).rejects.toThrow(/server cannot use its session store/);
    await (await postgres()).start();
    await eventually(() => other.heard).toContain("reconnect");
    await eventually(() => one.put("a", 2).catch(String)).toBe(true);
    await eventually(() => other.heard).toContain("a@2");
  });

  test.each([
    "postgres://ann:hunter2@/db?host=FOLDER",
    "postgresql://ann:1/hunter2@/db?host=FOLDER",
  ])("names neither the password nor a relay when it cannot reach %s", async (url) => {
    const error = await open(url.replace("FOLDER", temporaryFolder())).catch(String);
    expect(error).toMatch(/session store/);
    expect(error).not.toMatch(/hunter2|(?<!aura-)relay/);
  });
});

testWith("PostgreSQL")("writes that are due together share a commit, and fail alone", async () => {
  const store = await fresh("PostgreSQL");
  const { put, read } = await open(store);
  const ids = Array.from({ length: 12 }, (_, at) => `s${at}`);
  const query = vi.spyOn(PostgresPool.prototype, "query");
  onTestFinished(() => query.mockRestore());
  const writes = () => query.mock.calls.filter(([text]) => text.startsWith("WITH")).length;
  const created = await Promise.all([...ids, "s0"].map((id) => put(id, 1, { room: id })));
  expect([created.filter(Boolean).length, writes() <= 3]).toEqual([12, true]);
  const updates = [
    put("s0", 2, { events: bytes("e0"), seats: [{ token: "t0", owner: "ann" }] }),
    put("s1", 3),
    put("s2", 2, { events: bytes("e2") }),
  ];
  expect(await Promise.all(updates)).toEqual([true, false, true]);
  const logged = async (id: string) => (await read(id, 0))?.entries.map(({ events }) => events);
  expect([await logged("s0"), await logged("s2")]).toMatchObject([[bytes("e0")], [bytes("e2")]]);
  const ends = await Promise.allSettled([put("s3", 2, { kind: "\0" }), put("s4", 2)]);
  expect(ends).toMatchObject([{ status: "rejected" }, { value: true }]);
  const rivals = await Promise.all(
    ["s5", "s6"].map((id) => put(id, 2, { room: "new" }).catch(() => false)),
  );
  expect(rivals.filter(Boolean)).toHaveLength(1);
});
