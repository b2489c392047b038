/** One suite for both databases. With PostgreSQL, the two URLs of a test lead to different relays. */
import { afterAll, describe, expect, test } from "vitest";
import { automergeMarker } from "../../../hosts/wire/log-client.ts";
import type { RelayServerOptions } from "../../../hosts/relay/index.ts";
import { credentialsIn } from "../../../hosts/relay/credentials.ts";
import { newMessage } from "../../../hosts/relay/store/messages.ts";
import { openDatabase } from "../../../hosts/relay/store/open.ts";
import { virtualClock, wallClock } from "../../../runtime/index.ts";
import { testWith } from "../../tools.ts";
import { pooledStore } from "../database/pgbouncer.ts";
import { about, visit } from "../device/network/wire.ts";
import { bytesOf, clientOf, eventually, follow, readAll, relayWith, textOf } from "./harness.ts";
import { Postgres } from "./postgres.ts";
import { inboxChannel, inboxUrl, refusalChannel } from "../../../hosts/wire/inbox-address.ts";

const clock = wallClock({ epochMs: 1 });
let cluster: Promise<Postgres> | undefined;
afterAll(async () => (await cluster)?.remove());
const postgres = (): Promise<Postgres> => (cluster ??= Postgres.create());

async function deploy(store: string, options: RelayServerOptions = {}) {
  const server = store === "SQLite" ? undefined : await postgres();
  const database = server && (await (store === "PgBouncer" ? pooledStore(server) : server.fresh()));
  const start = () => relayWith({ ...options, database });
  const [one, other = one] = await Promise.all([
    start(),
    database === undefined ? undefined : start(),
  ]);
  return { one, other, database, alice: clientOf(one.url), bob: clientOf(other.url) };
}

const stores = [
  ["SQLite", test],
  ["PostgreSQL", testWith("PostgreSQL")],
  ["PgBouncer", testWith("PostgreSQL", "PgBouncer")],
] as const;

describe.each(stores)("logs on %s", (store, it) => {
  it("lets guests fill an inbox up to half of the quota", async () => {
    const url = await (await deploy(store)).one.issue("shop", 100_000);
    const id = "ab".repeat(16);
    const [guest, channel] = [clientOf(inboxUrl(url, id)), inboxChannel(id)];
    await guest.append(channel, bytesOf("hello"));
    await expect(guest.append(channel, new Uint8Array(60_000))).rejects.toThrow(/quota/);
    expect((await readAll(clientOf(url), channel)).texts).toEqual(["hello"]);
  });

  it("counts all inboxes against that half, and the account's own channels only against the whole", async () => {
    const { one } = await deploy(store);
    const url = await one.issue("shop", 100_000);
    const owner = clientOf(url);
    const post = (id: string, size: number) =>
      clientOf(inboxUrl(url, id)).append(inboxChannel(id), new Uint8Array(size));
    const notices = async (id: string) => readAll(owner, refusalChannel(inboxChannel(id)));
    const [first, second] = ["0".repeat(32), "f".repeat(32)];
    await owner.append("own", new Uint8Array(52_000));
    await post(first, 30_000);
    await expect(post(second, 19_000)).rejects.toThrow(/quota/);
    await one.credentials.setQuota("shop", 80_000);
    await expect(post(first, 1)).rejects.toThrow(/quota/);
    await post(first, 30_000); // It is there already.
    await one.credentials.setQuota("shop", 110_000);
    await expect(post(second, 26_000)).rejects.toThrow(/quota/);
    await post(second, 19_000);
    expect((await notices(first)).texts).toEqual(["quota"]);
    const { texts, cursor } = await notices(second);
    expect(texts).toEqual(["quota", "half"]);
    await owner.truncate(refusalChannel(inboxChannel(second)), cursor);
    expect((await notices(second)).texts).toEqual([]);
    expect(await (await one.get("/metrics")).text()).toContain('appends_total{status="quota"} 3');
  });

  it("gives every reader the same order, once, across pages and writers", async () => {
    const { alice, bob } = await deploy(store);
    const live = [follow(alice, "c"), follow(bob, "c")];
    const texts = Array.from({ length: 200 }, (_, n) => `${n}`.padEnd(n % 70 === 0 ? 100_000 : 9));
    await Promise.all(
      [...texts, "", ...texts.slice(0, 9)].map((text, n) =>
        (n % 2 === 0 ? alice : bob).append("c", bytesOf(text)),
      ),
    );
    const stored = await readAll(bob, "c");
    expect(stored.texts.toSorted()).toEqual(["", ...texts].toSorted());
    for (const seen of live) await eventually(() => seen).toEqual(stored.texts);
  });

  it("continues from a cursor after a restart, with the appends made meanwhile", async () => {
    const { one, database, alice } = await deploy(store);
    const live = follow(alice, "c");
    await alice.append("c", bytesOf("before"));
    const { cursor } = await readAll(alice, "c");
    await one.close();
    const appended = alice.append("c", bytesOf("after"));
    await relayWith({ folder: one.folder, port: one.port, database });
    await appended;
    expect(await readAll(alice, "c", cursor)).toMatchObject({ texts: ["after"], isGap: false });
    await eventually(() => live).toEqual(["before", "after"]);
  });

  it("takes a cursor from another database for a gap", async () => {
    const [{ alice }, { bob }] = [await deploy(store), await deploy(store)];
    await Promise.all([alice.append("c", bytesOf("old")), bob.append("c", bytesOf("new"))]);
    const { cursor } = await readAll(alice, "c");
    await bob.truncate("c", cursor);
    expect(await readAll(bob, "c", cursor)).toMatchObject({ texts: ["new"], isGap: true });
  });

  it("expires and truncates by lifetime, and frees the quota", async () => {
    const time = virtualClock();
    const { one, alice } = await deploy(store, { time, retention: "15s" });
    for (const lifetime of ["retention", "permanent", "until-truncated"] as const)
      await alice.append("c", bytesOf(lifetime), lifetime);
    const { cursor } = await readAll(alice, "c");
    time.advance(10);
    await alice.append("c", bytesOf("young"));
    await readAll(alice, "c");
    time.advance(10);
    await eventually(async () => (await readAll(alice, "c")).texts).toEqual([
      "permanent",
      "until-truncated",
      "young",
    ]);
    await alice.truncate("c", cursor);
    expect(await readAll(alice, "c", cursor)).toMatchObject({
      texts: ["permanent", "young"],
      isGap: true,
    });
    expect(await one.credentials.list()).toMatchObject([{ usedBytes: 414 }]);
  });
});

describe.each(stores)("forwarding on %s", (store, it) => {
  it("sends a message for one device to that device only", async () => {
    const { one, other } = await deploy(store);
    const join = async (address: string, url: string) => {
      const [client, heard] = [clientOf(url), new Array<string>()];
      const topic = client.topic("t", {
        address,
        onMessage: (bytes) => heard.push(textOf(bytes)),
        onConnect: () => undefined,
      });
      await readAll(client, "t");
      return { ...topic, heard };
    };
    const [a, b, c] = [
      await join("a", one.url),
      await join("b", other.url),
      await join("c", one.url),
    ];
    const long = "x".repeat(500_000);
    a.publish(bytesOf(long), "b");
    a.publish(bytesOf("for c"), "c");
    a.publish(bytesOf("for all"));
    await eventually(() => [a.heard, b.heard, c.heard]).toEqual([
      [],
      [long, "for all"],
      ["for c", "for all"],
    ]);
  });

  it("shares channels with Automerge clients", async () => {
    const { one, bob } = await deploy(store);
    const [old, seen] = [visit(one.url), follow(bob, about.documentId)];
    old.leave("first");
    await bob.append(about.documentId, bytesOf("reply"));
    await old.hears("reply");
    old.leave("second");
    await eventually(() => seen).toEqual(expect.arrayContaining(["first", "second"]));
    const marker = automergeMarker(about.documentId);
    const marks = follow(bob, marker);
    await bob.truncate(marker, (await readAll(bob, marker)).cursor);
    await eventually(() => marks).toHaveLength(2);
  });
});

describe.each(stores)("operating on %s", (store, it) => {
  it("keeps an account over its quota from disturbing another", async () => {
    const { one, other } = await deploy(store);
    const [full, neighbour] = [
      clientOf(await one.issue("full", 3000)),
      clientOf(await one.issue("neighbour")),
    ];
    const send = (client: typeof full) =>
      Promise.allSettled([1, 2, 3, 4].map((n) => client.append("c", bytesOf(`${n}`.repeat(1000)))));
    const [refused] = await Promise.all([send(full), send(neighbour)]);
    expect(refused[2]).toMatchObject({
      reason: { code: "Storage", what: expect.stringContaining("over its quota") },
    });
    expect((await readAll(full, "c")).texts).toHaveLength(2);
    expect((await readAll(neighbour, "c")).texts).toHaveLength(4);
    await full.append("board", new Uint8Array(5000), "permanent");
    await other.credentials.setQuota("full", Infinity);
    await send(full);
    expect((await readAll(full, "c")).texts).toHaveLength(4);
  });

  it("gives a replacement as much space again, and keeps the reserve beyond that", async () => {
    const client = clientOf(await (await deploy(store)).one.issue("full", 1.5e6));
    const replace = (n: number) =>
      client.append("c", new Uint8Array(990_000).fill(n), "until-truncated", "headroom");
    for (const n of [1, 2, 3]) await replace(n);
    await expect(replace(4)).rejects.toThrow(/quota/);
    await expect(client.append("c", bytesOf("ordinary"))).rejects.toThrow(/quota/);
    await client.append("board", new Uint8Array(990_000), "permanent");
    await expect(client.append("board", new Uint8Array(50_000), "permanent")).rejects.toThrow(
      /quota/,
    );
  });

  it("erases the messages in a range that wait for a truncation", async () => {
    const { alice } = await deploy(store);
    await alice.append("c", bytesOf("before"), "until-truncated");
    const { cursor: after } = await readAll(alice, "c");
    for (const lifetime of ["retention", "permanent", "until-truncated"] as const)
      await alice.append("c", bytesOf(lifetime), lifetime);
    const { cursor: upTo } = await readAll(alice, "c");
    await alice.append("c", bytesOf("after"), "until-truncated");
    await alice.erase("c", { after, upTo });
    await alice.erase("c", { after: "", upTo }); // The relay no longer knows this cursor.
    expect((await readAll(alice, "c")).texts).toEqual([
      "before",
      "retention",
      "permanent",
      "after",
    ]);
  });

  it("revokes a token in every process, and reissues it with its messages", async () => {
    const time = virtualClock();
    const { one, other, alice } = await deploy(store, { time });
    const url = await one.issue("ada", 5e9);
    const ada = clientOf(url);
    await ada.append("c", bytesOf("kept"));
    await expect(one.issue("ada")).rejects.toThrow("exists already");
    await other.credentials.revoke("ada");
    time.advance(10);
    for (const { errors } of [ada, clientOf(url)])
      await eventually(() => errors).toEqual([expect.stringContaining("revoked")]);
    expect((await readAll(clientOf(await one.issue("ada")), "c")).texts).toEqual(["kept"]);
    expect((await readAll(alice, "c")).texts).toEqual([]);
    await other.credentials.revoke("ada", { purge: true });
    expect(await one.credentials.list()).toContainEqual({
      name: "ada",
      revoked: true,
      usedBytes: 0,
      quotaBytes: 5e9,
    });
  });

  it("stores nothing for a token that another process has just revoked", async () => {
    const { one, database } = await deploy(store, { time: virtualClock() });
    const ada = clientOf(await one.issue("ada"));
    await ada.append("c", bytesOf("before"));
    const admin = await openDatabase(one.folder, database, clock);
    await credentialsIn(admin, clock).revoke("ada", { purge: true });
    await admin.close();
    void ada.append("c", bytesOf("after")).catch(() => undefined);
    await eventually(async () => (await one.get("/metrics")).text()).toContain('status="revoked"');
    expect(await one.credentials.list()).toMatchObject([{ name: "ada", usedBytes: 0 }, {}]);
  });

  it("purges and truncates many messages in batches, with appends in between", async () => {
    const { one, database, alice } = await deploy(store);
    const ada = clientOf(await one.issue("ada"));
    const admin = await openDatabase(one.folder, database, clock);
    const texts = Array.from({ length: 5000 }, (_, n) => `${n}`);
    for (const channel of ["c", "d"])
      for (let at = 0; at < texts.length; at += 250)
        await admin.append(
          texts
            .slice(at, at + 250)
            .map((text) => newMessage("ada", channel, bytesOf(text), "retention")),
          clock.epoch(),
        );
    await admin.close();
    const used = async () => (await one.credentials.list())[0]?.usedBytes ?? 0;
    const [full, seen] = [await used(), new Set<number>()];
    await ada.truncate("c", (await readAll(ada, "c")).cursor);
    expect(await used()).toBe(full / 2);
    const purged = one.credentials.revoke("ada", { purge: true });
    while (!seen.has(0)) {
      await alice.append("c", bytesOf(`${clock.epoch()}`));
      seen.add(await used());
    }
    await purged;
    expect([...seen].filter((bytes) => bytes > 0 && bytes < full / 2)).not.toEqual([]);
  });

  it("acknowledges nothing while writes fail, says so, and recovers", async () => {
    const { one, database, alice } = await deploy(store);
    const admin = await openDatabase(one.folder, database, virtualClock());
    await admin.query("ALTER TABLE aura_messages RENAME TO away");
    let isAcknowledged = false;
    const appended = alice.append("c", bytesOf("kept")).then(() => (isAcknowledged = true));
    await eventually(async () => (await one.get("/health")).status).toBe(503);
    expect([isAcknowledged, one.errors]).toMatchObject([false, [{ code: "Storage" }]]);
    await admin.query("ALTER TABLE away RENAME TO aura_messages");
    await admin.close();
    await appended;
    expect((await one.get("/health")).status).toBe(200);
    expect(await (await one.get("/metrics")).text()).toContain(
      'aura_relay_appends_total{status="stored"} 1\n',
    );
  });

  it("refuses the database of a newer release", async () => {
    const { one, database } = await deploy(store);
    const admin = await openDatabase(one.folder, database, virtualClock());
    await admin.query("UPDATE aura_settings SET value = '3' WHERE name = 'version'");
    await admin.close();
    await expect(relayWith({ folder: one.folder, database })).rejects.toMatchObject({
      code: "Outdated",
    });
  });
});
