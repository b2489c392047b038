/** The relay's SQLite file: locks, disk space and unusable folders. */
import { execFileSync, spawnSync } from "node:child_process";
import {
  cpSync,
  existsSync,
  mkdirSync,
  renameSync,
  rmSync,
  statSync,
  writeFileSync,
} from "node:fs";
import { join } from "node:path";
import Sqlite from "libsql";
import { describe, expect, it, onTestFinished, vi } from "vitest";
import { SqliteFile } from "../../../hosts/database/sqlite-file.ts";
import { credentialsIn } from "../../../hosts/relay/credentials.ts";
import { recordPurge } from "../../../hosts/relay/store/accounts.ts";
import { isErasureDue } from "../../../hosts/relay/store/erasure.ts";
import { expireSome, newMessage, purge } from "../../../hosts/relay/store/messages.ts";
import { openDatabase } from "../../../hosts/relay/store/open.ts";
import { systemEntropy } from "../../../runtime/crypto/system-entropy.ts";
import { virtualClock, wallClock } from "../../../runtime/index.ts";
import { aura } from "../../codegen/workbench.ts";
import { testWith } from "../../tools.ts";
import { bytesOf, clientOf, eventually, readAll, relayWith, temporaryFolder } from "./harness.ts";
import { smallDisk } from "./small-disk.ts";

const clock = wallClock({ epochMs: 1 });
const sizeOf = (folder: string): number =>
  ["relay.db", "relay.db-wal"]
    .map((name) => statSync(join(folder, name), { throwIfNoEntry: false })?.size ?? 0)
    .reduce((a, b) => a + b);

/** The database as a command opens it. */
async function manage(folder: string, time = clock) {
  const database = await openDatabase(folder, undefined, time);
  onTestFinished(database.close);
  const store = (account: string, count: number, bytes: number, now = 2e9) =>
    database.append(
      Array.from({ length: count }, () =>
        newMessage(account, "c", systemEntropy(bytes), "retention"),
      ),
      now,
    );
  return { ...credentialsIn(database, time), store, database, close: database.close };
}

describe("a lock that outlasts the deadline", () => {
  it("fails that write only, and later writes are committed", async () => {
    const { folder, issue } = await relayWith();
    await Promise.all([issue("ada"), issue("bob")]);
    const time = virtualClock();
    const admin = await manage(folder, time);
    const other = new Sqlite(join(folder, "relay.db"));
    other.exec("BEGIN IMMEDIATE");
    const refused = admin.setQuota("bob", 5).catch(String);
    expect(await (await manage(folder)).list()).toHaveLength(3);
    time.advance(5000);
    expect(await refused).toContain("relay.db: another program has kept it locked");
    other.exec("ROLLBACK");
    await admin.revoke("ada");
    await admin.store("bob", 1, 100);
    expect(await (await manage(folder)).list()).toMatchObject([
      { name: "ada", revoked: true },
      { name: "bob", quotaBytes: 1e9, usedBytes: 300 },
      {},
    ]);
  });
});

describe("the file shrinks", () => {
  async function filled(isFromEarlierRelease: boolean) {
    const folder = temporaryFolder();
    if (isFromEarlierRelease)
      new Sqlite(join(folder, "relay.db")).exec("PRAGMA journal_mode = WAL");
    const time = virtualClock({ start: 100 });
    const relay = await relayWith({ folder, time, retention: "50s" });
    const [admin, kept] = [await manage(folder), clientOf(await relay.issue("kept"))];
    await admin.issue("big");
    await admin.store("big", 200, 50_000, 100);
    await kept.append("c", bytesOf("kept"), "permanent");
    expect(sizeOf(folder)).toBeGreaterThan(10e6);
    return { ...relay, admin, kept, time };
  }

  it.each([false, true])("after a purge (earlier release: %s)", async (isOld) => {
    const { folder, admin, kept } = await filled(isOld);
    await admin.revoke("big", { purge: true });
    expect(sizeOf(folder)).toBeLessThan(200_000);
    expect((await readAll(kept, "c")).texts).toEqual(["kept"]);
  });

  it("at the start, if an earlier release has left it mostly unused", async () => {
    const { folder, close, admin } = await filled(true);
    new Sqlite(join(folder, "relay.db")).exec("DELETE FROM aura_messages WHERE account = 'big'");
    await Promise.all([close(), admin.close()]);
    expect(sizeOf(folder)).toBeGreaterThan(10e6);
    await relayWith({ folder });
    expect(sizeOf(folder)).toBeLessThan(200_000);
  });

  it.each([false, true])("after messages expire (earlier release: %s)", async (isOld) => {
    const { folder, time, errors } = await filled(isOld);
    time.advance(50);
    await eventually(() => (time.advance(10), sizeOf(folder))).toBeLessThan(2e6);
    expect(errors).toEqual([]);
  });
});

describe("a purge leaves no bytes", () => {
  const [ADA, BEN] = ["<ada's text>", "<ben's text>"];

  /** Another process reads them, since closing a file would drop this one's locks. */
  const filesWith = (folder: string, text: string): string =>
    spawnSync("grep", ["-rlF", text, folder], { encoding: "utf8" }).stdout;

  /** Two accounts share pages. Expiry has deleted a third of the messages, and moved others. */
  async function mixed() {
    const time = virtualClock();
    const relay = await relayWith({ time });
    const admin = await manage(relay.folder);
    await relay.issue("ada");
    const ben = await relay.issue("ben");
    for (let round = 0; round < 6; round += 1) {
      const of = (account: string, text: string, at: number) => {
        const body = text.repeat(1 + ((at * 97) % 700)) + `${round} ${at}`;
        return newMessage(account, "c", bytesOf(body), at % 3 === 0 ? "retention" : "permanent");
      };
      const messages = Array.from({ length: 60 }, (_, at) =>
        at % 2 === 0 ? of("ada", ADA, at) : of("ben", BEN, at),
      );
      await admin.database.append(messages, 0);
      await expireSome(admin.database, 1);
    }
    const [, before] = await admin.list();
    const expectErased = async (): Promise<void> => {
      expect(filesWith(relay.folder, ADA)).toBe("");
      expect(filesWith(relay.folder, BEN)).toContain("relay.db");
      expect((await admin.list())[1]).toEqual(before);
    };
    return { ...relay, admin, ben, time, expectErased };
  }

  it("in a running relay's files", async () => {
    const { credentials, expectErased } = await mixed();
    await credentials.revoke("ada", { purge: true });
    await expectErased();
  });

  it("if a command runs it, and the relay does not take that for a restore", async () => {
    const { folder, admin, ben } = await mixed();
    const incarnation = await admin.database.incarnation();
    const purged = await aura(folder, ["relay", "revoke", "ada", "--purge", "--folder", folder]);
    expect(purged).toMatchObject({ code: 0 });
    await clientOf(ben).append("other", bytesOf("new"));
    expect((await readAll(clientOf(ben), "other")).texts).toEqual(["new"]);
    expect([filesWith(folder, ADA), await admin.database.incarnation()]).toEqual(["", incarnation]);
  });

  it("of messages that had all expired", async () => {
    const { folder, admin } = await mixed();
    await admin.database.query("DELETE FROM aura_messages WHERE account = 'ada'");
    await admin.database.shrink(true);
    expect(filesWith(folder, ADA)).not.toBe("");
    await admin.revoke("ada", { purge: true });
    expect(filesWith(folder, ADA)).toBe("");
  });

  it.each(["only recorded", "only deleted, as by 0.5"])(
    "after the next start, if it was %s",
    async (stage) => {
      const { folder, admin, close, time, expectErased } = await mixed();
      await close();
      await admin.revoke("ada");
      await recordPurge(admin.database, "ada", 9e14);
      if (stage !== "only recorded") await purge(admin.database, "ada", 9e14);
      // Another account's purge must not count for one that has yet to delete.
      else await admin.revoke("default", { purge: true });
      expect(filesWith(folder, ADA)).not.toBe("");
      const { errors } = await relayWith({ folder, time });
      time.advance(2);
      await expect.poll(() => isErasureDue(admin.database), { timeout: 20_000 }).toBe(false);
      await expect.poll(() => filesWith(folder, ADA), { timeout: 20_000 }).toBe("");
      await expectErased();
      expect(errors).toEqual([]);
    },
  );

  it("or fails while another program reads, and can be repeated", async () => {
    const { folder, admin, expectErased } = await mixed();
    const reader = new Sqlite(join(folder, "relay.db"));
    reader.exec("BEGIN; SELECT count(*) FROM aura_accounts");
    await expect(admin.revoke("ada", { purge: true })).rejects.toThrow(
      /ada is revoked, but .* another program keeps reading it/,
    );
    reader.exec("COMMIT");
    await admin.revoke("ada", { purge: true });
    await expectErased();
  });

  testWith("mount as root")("or fails without the space to rewrite the file", async () => {
    const { folder } = smallDisk(16);
    const { issue } = await relayWith({ folder });
    const admin = await manage(folder);
    await Promise.all([issue("ada"), issue("big")]);
    await admin.store("ada", 1, 100);
    for (let count = 0; count < 8; count += 1) await admin.store("big", 1, 1e6);
    await expect(admin.revoke("ada", { purge: true })).rejects.toThrow(
      /no space to rewrite it.*Free \d+ MB/,
    );
    expect((await admin.list())[0]).toMatchObject({ revoked: true, usedBytes: 0 });
  });

  it("of the default account in the Automerge files of 0.1", async () => {
    const { folder, credentials, issue } = await relayWith();
    const documents = join(folder, "documents");
    mkdirSync(join(documents, "ab/cd/snapshot"), { recursive: true });
    await issue("ada");
    await credentials.revoke("ada", { purge: true });
    expect(existsSync(documents)).toBe(true);
    await credentials.revoke("default", { purge: true });
    expect(existsSync(documents)).toBe(false);
  });
});

describe("on a full disk", () => {
  for (const bytes of [10, 30_000, 1_000_000])
    testWith("mount as root")(`a purge makes space after messages of ${bytes} bytes`, async () => {
      const { folder } = smallDisk(10);
      const { issue, url } = await relayWith({ folder });
      await issue("big");
      const relay = await manage(folder);
      const flood = async (count: number): Promise<void> => {
        for (;;) await relay.store("big", count, bytes);
      };
      for (const count of [Math.min(256, Math.floor(4e6 / bytes)), 1])
        await expect(flood(count)).rejects.toThrow(/relay\.db: the disk is full\. .*--purge/);
      const admin = await manage(folder);
      expect((await admin.list())[0]?.usedBytes).toBeGreaterThan(1e6);
      await admin.revoke("big", { purge: true });
      expect((await admin.list())[0]).toMatchObject({ revoked: true, usedBytes: 0 });
      await clientOf(url).append("c", new Uint8Array(500_000));
    });

  testWith("mount as root")(
    "it stores again once a long reader that held the log back has ended",
    async () => {
      const { folder } = smallDisk(60);
      const { issue, url, credentials } = await relayWith({ folder });
      await issue("big");
      const [relay, reader] = [await manage(folder), new Sqlite(join(folder, "relay.db"))];
      reader.exec("BEGIN; SELECT count(*) FROM aura_accounts");
      const flood = async (): Promise<void> => {
        for (;;) await relay.store("big", 10, 100_000);
      };
      await expect(flood()).rejects.toThrow("the disk is full");
      reader.exec("COMMIT");
      await relay.store("big", 100, 100_000);
      await credentials.revoke("big", { purge: true });
      await clientOf(url).append("c", new Uint8Array(500_000));
    },
  );

  testWith("mount as root")("list leaves the reserve of a stopped relay alone", async () => {
    const { folder } = await stoppedOnFullDisk(["token", "relay.db", "relay.db.reserve"]);
    const admin = await manage(folder);
    expect(await admin.list()).toHaveLength(2);
    expect(statSync(join(folder, "relay.db.reserve")).size).toBeGreaterThan(2e6);
    await admin.revoke("big", { purge: true });
    expect(sizeOf(folder)).toBeLessThan(4e6);
  });

  /** A copy has no index file, like the folder of a relay that has stopped. */
  async function stoppedOnFullDisk(files: readonly string[]) {
    const [relay, disk] = [await relayWith(), smallDisk(16)];
    await relay.issue("big");
    await (await manage(relay.folder)).store("big", 2000, 4000);
    await relay.close();
    for (const name of files) cpSync(join(relay.folder, name), join(disk.folder, name));
    disk.fill();
    return disk;
  }

  testWith("mount as root")(
    "a stopped relay starts and purges, when another program has filled it",
    async () => {
      const { folder, freeBytes } = await stoppedOnFullDisk([
        "token",
        "relay.db",
        "relay.db.reserve",
      ]);
      const { credentials, url } = await relayWith({ folder });
      await credentials.revoke("big", { purge: true });
      expect(freeBytes()).toBeGreaterThan(5e6);
      await clientOf(url).append("c", new Uint8Array(500_000));
    },
  );

  testWith("mount as root")(
    "without the reserve, list works and a change says what to do",
    async () => {
      const { folder, empty } = await stoppedOnFullDisk(["token", "relay.db"]);
      const admin = await manage(folder);
      expect(await admin.list()).toHaveLength(2);
      await expect(admin.revoke("big")).rejects.toThrow("the disk is full. Free 4 MB");
      empty();
      await admin.revoke("big");
    },
  );
});

describe("a restore under a running relay", () => {
  async function backedUp() {
    const [time, backup] = [virtualClock(), join(temporaryFolder(), "backup.db")];
    const relay = await relayWith({ time });
    const sqlite3 = (command: string) =>
      execFileSync("sqlite3", [join(relay.folder, "relay.db"), command]);
    await clientOf(await relay.issue("ada")).append("c", bytesOf("old"));
    sqlite3(`VACUUM INTO '${backup}'`);
    return { ...relay, time, backup, restore: () => sqlite3(`.restore ${backup}`) };
  }

  testWith("sqlite3")(
    "keeps a revocation and a new default token, even if the relay stops at once",
    async () => {
      const { folder, close, restore, time } = await backedUp();
      await close();
      rmSync(join(folder, "token"));
      const rotated = await relayWith({ folder, time });
      await rotated.credentials.revoke("ada");
      restore();
      await clientOf(rotated.url).append("c", bytesOf("new"));
      restore();
      await rotated.close();
      expect(await (await manage(folder)).list()).toMatchObject([
        { name: "ada", revoked: true },
        {},
      ]);
    },
  );

  testWith("sqlite3")("is handled before the next change of a credential", async () => {
    const { credentials, restore } = await backedUp();
    await credentials.revoke("ada");
    restore();
    await credentials.setQuota("ada", 5);
    expect((await credentials.list())[0]).toMatchObject({ revoked: true, quotaBytes: 5 });
  });

  testWith("sqlite3")("keeps a command's change that the relay has not seen", async () => {
    const { folder, credentials, restore, time } = await backedUp();
    await aura(folder, ["relay", "revoke", "ada", "--folder", folder]);
    restore();
    time.advance(2);
    await eventually(async () => (await credentials.list())[0]?.revoked).toBe(true);
  });

  testWith("sqlite3")("is handled by a change that was waiting for its lock", async () => {
    const { folder, credentials, restore } = await backedUp();
    await credentials.revoke("ada");
    const other = new Sqlite(join(folder, "relay.db"));
    other.exec("BEGIN IMMEDIATE");
    const exec = vi.spyOn(SqliteFile.prototype, "exec");
    onTestFinished(() => exec.mockRestore());
    const changed = credentials.setQuota("ada", 5);
    await eventually(() => exec).toHaveBeenCalledWith("BEGIN IMMEDIATE");
    other.exec("ROLLBACK");
    restore();
    await changed;
    expect((await credentials.list())[0]).toMatchObject({ revoked: true, quotaBytes: 5 });
  });

  testWith("sqlite3")("leaves another relay's database as it is", async () => {
    const [{ folder, credentials, issue }, other] = [await backedUp(), await backedUp()];
    await credentials.revoke("ada", { purge: true });
    await issue("eve");
    execFileSync("sqlite3", [join(folder, "relay.db"), `.restore ${other.backup}`]);
    await credentials.setQuota("default", 5);
    expect(await credentials.list()).toMatchObject([
      { name: "ada", revoked: false },
      { name: "default" },
    ]);
  });

  testWith("sqlite3")("repeats the purge of a name that was issued again", async () => {
    const { credentials, issue, restore } = await backedUp();
    await credentials.revoke("ada", { purge: true });
    const url = await issue("ada");
    restore();
    const ada = clientOf(url);
    await ada.append("c", bytesOf("new"));
    await eventually(async () => (await readAll(ada, "c")).texts).toEqual(["new"]);
  });
});

describe("a relay's folder", () => {
  it("is refused to a second relay, until the first has closed", async () => {
    const { folder, close, url } = await relayWith();
    await expect(relayWith({ folder })).rejects.toMatchObject({
      code: "InvalidInput",
      what: expect.stringMatching(
        `another relay \\(process ${process.pid} .*\\) is using ${folder}`,
      ),
    });
    await clientOf(url).append("c", bytesOf("kept"));
    const next = relayWith({ folder });
    await close();
    expect((await readAll(clientOf((await next).url), "c")).texts).toEqual(["kept"]);
  });

  it("takes no write once its database has been replaced", async () => {
    const { folder, credentials, get } = await relayWith();
    cpSync(join(folder, "relay.db"), join(folder, "copy"));
    renameSync(join(folder, "copy"), join(folder, "relay.db"));
    await expect(credentials.revoke("default")).rejects.toThrow(/replaced .* Restart the relay/);
    expect((await get("/health")).status).toBe(503);
  });

  it.each([
    ["relay.db", (path: string) => mkdirSync(path), "it is a folder"],
    [
      "relay.db",
      (path: string) => writeFileSync(path, "text ".repeat(999)),
      "not a SQLite database",
    ],
    ["token", (path: string) => mkdirSync(path), "it is a folder"],
    ["documents", (path: string) => writeFileSync(path, ""), "not a folder"],
    [
      "",
      (path: string) => (rmSync(path, { recursive: true }), writeFileSync(path, "")),
      "not a folder",
    ],
  ])("with an unusable %j is named, with the cause", async (name, spoil, cause) => {
    const folder = temporaryFolder();
    spoil(join(folder, name));
    const error: unknown = await relayWith({ folder }).catch((thrown: unknown) => thrown);
    expect(error).toMatchObject({ code: "Storage", what: expect.stringContaining(cause) });
    expect(error).toMatchObject({ what: expect.stringContaining(join(folder, name)) });
  });
});
