/** A SQLite database that is restored while no relay runs. */
import {
  appendFileSync,
  copyFileSync,
  existsSync,
  mkdirSync,
  readFileSync,
  rmSync,
  writeFileSync,
} from "node:fs";
import { join } from "node:path";
import Sqlite from "libsql";
import { describe, expect, it, onTestFinished, vi } from "vitest";
import { hashToken } from "../../../hosts/relay/credentials.ts";
import { DatabaseWatch } from "../../../hosts/relay/database-watch.ts";
import * as accounts from "../../../hosts/relay/store/accounts.ts";
import { virtualClock } from "../../../runtime/index.ts";
import type { VirtualClock } from "../../../runtime/index.ts";
import { aura } from "../../codegen/workbench.ts";
import { bytesOf, clientOf, eventually, readAll, relayWith, temporaryFolder } from "./harness.ts";

function sql(file: string, statement: string): void {
  const database = new Sqlite(file);
  database.exec(statement);
  database.close();
}

/** A running relay with the credentials ada and bob, and a backup of it. */
async function backedUp() {
  const [time, backup] = [virtualClock(), join(temporaryFolder(), "backup.db")];
  const relay = await relayWith({ time });
  const { folder, port } = relay;
  const [file, journal] = [join(folder, "relay.db"), join(folder, "credentials.jsonl")];
  await clientOf(await relay.issue("ada")).append("c", bytesOf("old"));
  await relay.issue("bob");
  sql(file, `VACUUM INTO '${backup}'`);
  const remove = (): void => {
    for (const suffix of ["", "-wal", "-shm"]) rmSync(file + suffix, { force: true });
  };
  return {
    ...relay,
    time,
    file,
    backup,
    journal,
    remove,
    restore: () => (remove(), copyFileSync(backup, file)),
    start: () => relayWith({ folder, port, time }),
    command: (...args: string[]) => aura(folder, ["relay", ...args, "--folder", folder]),
  };
}

/** Runs the relay's periodic check of its database, and any purge that the check begins. */
async function checkDatabase(time: VirtualClock): Promise<void> {
  const spies = [vi.spyOn(DatabaseWatch.prototype, "check"), vi.spyOn(accounts, "repeatPurge")];
  onTestFinished(() => spies.forEach((spy) => spy.mockRestore()));
  time.advance(2);
  expect(spies[0]).toHaveBeenCalled();
  for (const { mock } of spies) for (const { value } of mock.results) await value;
}

const CHANGED = [
  { name: "ada", revoked: true },
  { name: "bob", revoked: false, quotaBytes: 5e6 },
  { name: "cy", revoked: false },
  { name: "default", revoked: true },
];
const UNCHANGED = [{ name: "ada", revoked: false }, { name: "bob" }, { name: "default" }];

describe("a restore of a stopped relay", () => {
  it("keeps the relay's changes, and says so once", async () => {
    const { credentials, issue, close, restore, start, time } = await backedUp();
    await credentials.revoke("ada", { purge: true });
    await credentials.setQuota("bob", 5e6);
    await credentials.revoke("default");
    const cy = await issue("cy");
    await close();
    restore();
    const next = await start();
    expect(await next.credentials.list()).toMatchObject(CHANGED);
    expect(next.errors).toMatchObject([{ what: expect.stringContaining("changes of 4 of") }]);
    await clientOf(cy).append("c", bytesOf("new"));
    time.advance(2);
    await eventually(async () => (await next.credentials.list())[0]?.usedBytes).toBe(0);
    await next.close();
    expect((await start()).errors).toEqual([]);
  });

  it("keeps the changes of commands that no relay saw", async () => {
    const { command, close, restore, start, time } = await backedUp();
    await close();
    for (const line of ["revoke ada --purge", "quota bob 5MB", "issue cy", "revoke default"])
      expect(await command(...line.split(" "))).toMatchObject({ code: 0, errors: [] });
    restore();
    const { credentials } = await start();
    expect(await credentials.list()).toMatchObject(CHANGED);
    time.advance(2);
    await eventually(async () => (await credentials.list())[0]?.usedBytes).toBe(0);
  });

  it("is repaired before a command changes a credential", async () => {
    const { credentials, command, close, restore, start } = await backedUp();
    await credentials.revoke("ada");
    await close();
    restore();
    await command("quota", "ada", "1MB");
    const [ada] = await (await start()).credentials.list();
    expect(ada).toMatchObject({ revoked: true, quotaBytes: 1e6 });
  });

  it("keeps a revocation although the default token was replaced since", async () => {
    const { folder, close, restore, start } = await backedUp();
    await close();
    rmSync(join(folder, "token"));
    const rotated = await start();
    await rotated.credentials.revoke("default");
    await rotated.close();
    restore();
    expect(new URL((await start()).url).pathname).toBe("/");
  });

  it("returns to the backup's credentials and messages if the advice is followed", async () => {
    const { credentials, close, restore, start, journal } = await backedUp();
    await credentials.revoke("ada", { purge: true });
    await close();
    rmSync(journal);
    restore();
    const next = await start();
    expect([await next.credentials.list(), next.errors]).toMatchObject([UNCHANGED, []]);
    await next.credentials.revoke("ada");
    expect((await readAll(clientOf(await next.issue("ada")), "c")).texts).toEqual(["old"]);
  });

  it("works after a start with a new database, which has no credentials", async () => {
    const { credentials, close, remove, restore, start } = await backedUp();
    await credentials.revoke("ada");
    await close();
    remove();
    const empty = await start();
    expect(await empty.credentials.list()).toMatchObject([{ name: "default" }]);
    await empty.issue("ada");
    await empty.close();
    restore();
    expect((await (await start()).credentials.list())[0]).toMatchObject({ revoked: true });
  });

  it("works for a database that version 0.2 created", async () => {
    const { close, restore, start, file, backup, journal } = await backedUp();
    await close();
    rmSync(journal);
    for (const each of [file, backup]) sql(each, "DELETE FROM aura_settings WHERE name = 'id'");
    const upgraded = await start();
    await upgraded.credentials.revoke("ada");
    await upgraded.close();
    restore();
    expect((await (await start()).credentials.list())[0]).toMatchObject({ revoked: true });
  });
});

describe("the default token after a restore", () => {
  async function rotated() {
    const relay = await backedUp();
    await relay.close();
    rmSync(join(relay.folder, "token"));
    return { ...relay, second: await relay.start() };
  }

  it("stays revoked, if it was replaced, revoked and issued again", async () => {
    const { second, restore, start } = await rotated();
    await second.credentials.revoke("default");
    const third = await second.issue("default");
    await second.close();
    restore();
    expect(new URL((await start()).url).pathname).toBe("/");
    await clientOf(third).append("c", bytesOf("new"));
  });

  it("is not replaced because the journal has missed a change of its file", async () => {
    const { journal, second, start, folder } = await rotated();
    await second.close();
    const stale = readFileSync(journal, "utf8");
    rmSync(join(folder, "token"));
    const third = await start();
    await third.credentials.revoke("default");
    await third.issue("default");
    await third.close();
    writeFileSync(journal, stale);
    expect(new URL((await start()).url).pathname).toBe("/");
  });

  it("is the one in the file, if that was restored too", async () => {
    const { url, folder, second, restore, start } = await rotated();
    await second.close();
    restore();
    writeFileSync(join(folder, "token"), new URL(url).pathname.slice(1));
    expect((await start()).url).toBe(url);
  });
});

describe("a repeated purge", () => {
  it("is over before a name that was issued again is served", async () => {
    const { credentials, issue, command, close, restore, start } = await backedUp();
    await credentials.revoke("ada", { purge: true });
    const ada = await issue("ada");
    await close();
    restore();
    await command("quota", "bob", "1MB");
    await start();
    expect((await readAll(clientOf(ada), "c")).texts).toEqual([]);
  });

  it("spares a name that version 0.2 has issued again", async () => {
    const { credentials, close, start, time, file } = await backedUp();
    await credentials.revoke("ada", { purge: true });
    await close();
    sql(file, `UPDATE aura_accounts SET token_hash = '${hashToken("again")}' WHERE name = 'ada'`);
    const next = await start();
    const ada = clientOf(new URL("again", next.url).href);
    await ada.append("c", bytesOf("new"));
    await checkDatabase(time);
    expect((await readAll(ada, "c")).texts).toEqual(["new"]);
    await next.credentials.revoke("ada");
    await next.close();
    const last = await start();
    await checkDatabase(time);
    expect((await last.credentials.list())[0]?.usedBytes).toBeGreaterThan(0);
  });

  it("spares the messages that version 0.2 stored later in the restored database", async () => {
    const { credentials, issue, close, restore, start, file } = await backedUp();
    await credentials.revoke("ada", { purge: true });
    const ada = await issue("ada");
    await close();
    restore();
    sql(file, "UPDATE aura_messages SET stored_at = unixepoch() + 3600");
    await start();
    expect((await readAll(clientOf(ada), "c")).texts).toEqual(["old"]);
  });

  it("spares the database of another relay of version 0.2", async () => {
    const [own, other] = [await backedUp(), await backedUp()];
    await own.close();
    rmSync(own.journal);
    for (const each of [own.file, other.backup])
      sql(each, "DELETE FROM aura_settings WHERE name = 'id'");
    const upgraded = await own.start();
    await upgraded.credentials.revoke("ada", { purge: true });
    await upgraded.issue("eve");
    await upgraded.close();
    own.remove();
    copyFileSync(other.backup, own.file);
    const { credentials, errors } = await own.start();
    expect([await credentials.list(), errors]).toMatchObject([UNCHANGED, []]);
  });
});

describe("the file credentials.jsonl", () => {
  it("holds no token, and does not grow without a change", async () => {
    const { url, issue, command, close, start, journal } = await backedUp();
    const cy = await issue("cy");
    await clientOf(cy).append("c", bytesOf("new"));
    await close();
    const text = readFileSync(journal, "utf8");
    for (const each of [url, cy]) expect(text).not.toContain(new URL(each).pathname.slice(1));
    await command("list");
    await (await start()).close();
    expect(readFileSync(journal, "utf8")).toBe(text);
  });

  it("is rewritten without the lines that no longer count", async () => {
    const { credentials, close, restore, start, journal } = await backedUp();
    await credentials.revoke("ada");
    await close();
    appendFileSync(journal, readFileSync(journal, "utf8").repeat(500));
    await (await start()).close();
    expect(readFileSync(journal, "utf8").trim().split("\n")).toHaveLength(4);
    restore();
    expect((await (await start()).credentials.list())[0]).toMatchObject({ revoked: true });
  });

  it("is not applied by list, which works on a locked database", async () => {
    const { credentials, command, close, restore, file } = await backedUp();
    await credentials.revoke("ada");
    await close();
    restore();
    await command("list");
    const other = new Sqlite(file);
    other.exec("BEGIN IMMEDIATE");
    expect(await command("list")).toMatchObject({ code: 0, errors: [] });
    other.exec("ROLLBACK");
  });

  it("is read past a line that was cut off", async () => {
    const { credentials, close, restore, start, journal } = await backedUp();
    appendFileSync(journal, '\n{"version":1,"na');
    await credentials.revoke("ada");
    await close();
    restore();
    expect((await (await start()).credentials.list())[0]).toMatchObject({ revoked: true });
  });

  it("is refused and left alone if a newer release wrote it", async () => {
    const { close, start, journal } = await backedUp();
    await close();
    appendFileSync(journal, '\n{"version":2}');
    const text = readFileSync(journal, "utf8");
    await expect(start()).rejects.toMatchObject({ code: "Outdated" });
    expect(readFileSync(journal, "utf8")).toBe(text);
  });

  it("stops nothing while it is unusable, and then catches up", async () => {
    const { credentials, errors, time, close, restore, start, journal } = await backedUp();
    rmSync(journal);
    mkdirSync(journal);
    await credentials.revoke("ada");
    expect(errors).toMatchObject([{ what: expect.stringMatching(/may undo.*it is a folder/) }]);
    rmSync(journal, { recursive: true });
    time.advance(2);
    await eventually(() => existsSync(journal)).toBe(true);
    await close();
    restore();
    expect((await (await start()).credentials.list())[0]).toMatchObject({ revoked: true });
  });

  it("is created only by the relay, which may run as another user than a command", async () => {
    const { command, close, journal } = await backedUp();
    await close();
    rmSync(journal);
    expect(await command("revoke", "ada")).toMatchObject({ code: 0, errors: [] });
    expect(existsSync(journal)).toBe(false);
  });
});
