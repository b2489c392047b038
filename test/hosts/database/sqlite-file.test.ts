import { mkdtempSync, rmSync, statSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setImmediate as nextTurn } from "node:timers/promises";
import Sqlite from "libsql";
import { expect, it, onTestFinished, vi } from "vitest";
import { RELAY } from "../../../hosts/database/owner.ts";
import { sqliteError } from "../../../hosts/database/sqlite-errors.ts";
import { SqliteFile } from "../../../hosts/database/sqlite-file.ts";
import { openSqlite } from "../../../hosts/relay/store/sqlite.ts";
import { virtualClock } from "../../../runtime/time/virtual-clock.ts";
import { wallClock } from "../../../runtime/time/wall-clock.ts";
import { temporaryFolder } from "../relay/harness.ts";

it("asks the drive to flush each commit, on macOS too", async () => {
  const folder = mkdtempSync(join(tmpdir(), "aura-sqlite-"));
  const file = new SqliteFile(join(folder, "a.db"), virtualClock(), RELAY);
  onTestFinished(async () => {
    await file.close();
    rmSync(folder, { recursive: true });
  });
  await file.configure("serve");
  const sql = "SELECT * FROM pragma_synchronous, pragma_fullfsync";
  expect(await file.read(() => file.all(sql))).toEqual([{ synchronous: 2, fullfsync: 1 }]);
});

it("neither writes nor checkpoints while another process does either", async () => {
  const [path, clock] = [join(temporaryFolder(), "a.db"), wallClock({ epochMs: 1 })];
  const relay = await openSqlite(path, clock, "serve");
  const command = new SqliteFile(path, clock, RELAY);
  await command.configure("manage");
  const other = new Sqlite(`${path}.lock/turn.db`, { timeout: 0 });
  onTestFinished(() => void other.close());
  const takeTurn = () => other.exec("BEGIN IMMEDIATE");
  await command.write(() => expect(takeTurn).toThrow("locked"));

  takeTurn();
  const logBytes = statSync(`${path}-wal`).size;
  const finished = vi.fn<() => void>();
  const calls = [relay.query("CREATE TABLE t (a)"), command.truncateFiles()];
  for (const call of calls) void call.then(finished);
  await nextTurn();
  expect(finished).not.toHaveBeenCalled();
  expect(statSync(`${path}-wal`).size).toBe(logBytes);
  other.exec("ROLLBACK");
  await Promise.all(calls);

  await relay.query("INSERT INTO t VALUES (1)");
  takeTurn();
  await command.close();
  expect(statSync(`${path}-wal`).size).toBeGreaterThan(0);
  other.exec("ROLLBACK");
  await relay.close();
});

it("a command makes no closing checkpoint beside a relay without that lock", async () => {
  const [path, clock] = [join(temporaryFolder(), "a.db"), wallClock({ epochMs: 1 })];
  const relay = await openSqlite(path, clock, "serve");
  onTestFinished(relay.close);
  rmSync(`${path}.lock/turn.db`);
  await (await openSqlite(path, clock, "manage")).close();
  expect(statSync(`${path}-wal`).size).toBeGreaterThan(0);
});

it("opens a path that has the special characters of a URI", async () => {
  const path = join(temporaryFolder(), "a ?mode=ro&b#c%41ü.db");
  const relay = await openSqlite(path, wallClock({ epochMs: 1 }), "serve");
  await relay.close();
  expect(statSync(path).size).toBeGreaterThan(0);
});

it.each([{}, { rawCode: 7 }, { code: "ENOMEM" }])(
  "quotes an unknown error with %o, and guesses no cause",
  (fields) => {
    const { message } = sqliteError(RELAY, "a.db", Object.assign(new Error("odd"), fields));
    expect(message).toMatch(/a\.db: odd\. Correct that, then try again\.$/);
  },
);
