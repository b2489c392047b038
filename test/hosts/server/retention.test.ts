import { join } from "node:path";
import Sqlite from "libsql";
import pg from "pg";
import { describe, expect, onTestFinished, vi } from "vitest";
import { testWith } from "../../tools.ts";
import { STORES, usePostgres } from "./cluster.ts";
import type { Options, StoreName } from "./cluster.ts";
import { DAY, expenses, taxi } from "./workflows/office.ts";

usePostgres();

async function sql(store: string, text: string): Promise<unknown[]> {
  if (!store.startsWith("postgres:"))
    return new Sqlite(join(store, "sessions.db")).prepare(text).all();
  const client = new pg.Client(store);
  await client.connect();
  const { rows } = await client.query<object>(text);
  await client.end();
  return rows;
}

async function withEndedSession(name: StoreName, options: Options) {
  const office = await expenses(name, { secretKey: new Uint8Array(32), ...options });
  const { cluster } = office;
  const { store = "", time } = cluster;
  await office.service.start(taxi);
  await office.service.cancel("taxi");
  await cluster.pass();
  cluster.errors.length = 0;
  const end = time.epoch();
  const isKeptOn = async (day: number) => {
    time.advanceTo(end + Math.round(day * DAY));
    await cluster.pass(20);
    return (await sql(store, "SELECT id FROM aura_sessions")).length > 0;
  };
  const asReleased = async (days: number) => {
    await sql(store, `UPDATE aura_sessions SET expires = ${end + days * DAY}`);
    await sql(store, "DELETE FROM aura_session_settings WHERE name LIKE 'retention %'");
  };
  return { office, cluster, isKeptOn, asReleased };
}

const otherKey = { secretKey: new Uint8Array(32).fill(1) };

describe.each(STORES)("a changed retention on %s", (name, it) => {
  it.each([
    [30, 100, "this release"],
    [365, 50, "this release"],
    [30, 100, "another key"],
    [365, 50, "another key"],
    [30, 100, "0.3"],
    [365, 50, "0.3"],
    [1e11, 50, "0.3"],
  ])("from %d to %d days applies to an ended session of %s", async (before, after, origin) => {
    const { office, cluster, isKeptOn, asReleased } = await withEndedSession(name, {
      retention: `${BigInt(Math.min(before, 36_500))}d`,
    });
    if (origin === "0.3") await asReleased(before);
    const keys = origin === "another key" ? otherKey : {};
    await office.restart({ retention: `${BigInt(after)}d`, ...keys }, undefined, 40 * DAY);
    expect([await isKeptOn(after - 1), await isKeptOn(after + 1)]).toEqual([true, false]);
    if (origin !== "another key") expect(cluster.errors).toEqual([]);
  });

  it.each(["this release", "another key", "0.3"])(
    "is not shortened by omitting it, for a session of %s",
    async (origin) => {
      const warn = vi.spyOn(process, "emitWarning").mockReturnValue();
      onTestFinished(() => warn.mockRestore());
      const { office, isKeptOn, asReleased } = await withEndedSession(name, { retention: "365d" });
      if (origin === "0.3") await asReleased(365);
      for (const day of [40, 80]) {
        await office.restart(
          { retention: undefined, ...(origin === "another key" && otherKey) },
          undefined,
          DAY,
        );
        expect(await isKeptOn(day)).toBe(true);
      }
      expect(warn).toHaveBeenCalledWith(expect.stringContaining("365 days"), {
        code: "AURA_RETENTION_KEPT",
      });
      await office.restart({ retention: "30d" });
      expect(await isKeptOn(81)).toBe(false);
    },
  );

  it("is refused without a unit, and then applies at once", async () => {
    const { office, isKeptOn } = await withEndedSession(name, { retention: "90d" });
    await expect(office.restart({ retention: 90 as never })).rejects.toThrow(/"90d".*"90s"/);
    await office.restart({ retention: "90s" }, undefined, DAY);
    expect(await isKeptOn(1.01)).toBe(false);
  });

  it("counts from the first cleanup for an unreadable session of 0.3", async () => {
    const { office, isKeptOn, asReleased } = await withEndedSession(name, {});
    await asReleased(30);
    await office.restart({ retention: "100d", ...otherKey });
    expect([await isKeptOn(5), await isKeptOn(104), await isKeptOn(106)]).toEqual([
      true,
      true,
      false,
    ]);
  });
});

testWith("PostgreSQL")("the longest retention of the running processes counts", async () => {
  const { cluster, isKeptOn } = await withEndedSession("PostgreSQL", { retention: "30d" });
  const longer = await cluster.start({ retention: "3650d" });
  await cluster.start({ retention: "1d" });
  await cluster.pass();
  expect(await isKeptOn(40)).toBe(true);
  longer.kill();
  expect([await isKeptOn(40.005), await isKeptOn(40.02)]).toEqual([true, false]);
});

testWith("PostgreSQL")(
  "the longest retention also counts after writes have failed for long",
  async () => {
    const { cluster, isKeptOn } = await withEndedSession("PostgreSQL", { retention: "30d" });
    const { store = "" } = cluster;
    await cluster.start({ retention: "3650d" });
    await cluster.pass();
    await sql(
      store,
      "ALTER TABLE aura_session_settings ADD CONSTRAINT outage CHECK (false) NOT VALID",
    );
    expect(await isKeptOn(40)).toBe(true);
    await sql(store, "ALTER TABLE aura_session_settings DROP CONSTRAINT outage");
    await cluster.start({ retention: "1d" });
    await cluster.pass(30);
    expect(await isKeptOn(41)).toBe(true);
    expect(cluster.errors.splice(0).join()).toContain("outage");
  },
);
