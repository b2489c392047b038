/** The application uses the store's files, or the connection's process ends. This process's libsql is the second library. */
import { execFileSync } from "node:child_process";
import { once } from "node:events";
import fs, {
  copyFileSync,
  cpSync,
  readFileSync,
  readdirSync,
  renameSync,
  rmSync,
  statSync,
  symlinkSync,
} from "node:fs";
import { dirname, join } from "node:path";
import { setImmediate as nextTurn } from "node:timers/promises";
import { Worker } from "node:worker_threads";
import Sqlite from "libsql";
import { describe, expect, it, onTestFinished, vi } from "vitest";
import { acrossCopies } from "../../../dsl/support/across-copies.ts";
import { RELAY } from "../../../hosts/database/owner.ts";
import { SqliteFile } from "../../../hosts/database/sqlite-file.ts";
import { sqliteReader } from "../../../hosts/database/sqlite-reader.ts";
import { openSqlite } from "../../../hosts/relay/store/sqlite.ts";
import { wallClock } from "../../../runtime/time/wall-clock.ts";
import { testWith } from "../../tools.ts";
import { temporaryFolder } from "../relay/harness.ts";
import { FINE, expenses, mia, taxi } from "../server/workflows/office.ts";

const INSERT = "INSERT INTO t VALUES (randomblob(3000))";
const CHECK = "SELECT (SELECT count(*) FROM t), * FROM pragma_integrity_check";
const contentsOf = (path: string) => new Sqlite(path).prepare(CHECK).raw().all().flat();

async function withOneRow() {
  const folder = temporaryFolder();
  const path = join(folder, "a.db");
  const file = new SqliteFile(path, wallClock({ epochMs: 1 }), RELAY);
  onTestFinished(() => file.close());
  await file.configure("serve", "PRAGMA secure_delete = ON");
  await file.write(() => file.exec(`CREATE TABLE t (a); ${INSERT}`));
  const afterCrash = () => {
    const copy = temporaryFolder();
    cpSync(folder, copy, { recursive: true });
    return contentsOf(join(copy, "a.db"));
  };
  return { path, file, afterCrash };
}

function signalChild(signal: NodeJS.Signals): void {
  const children = readFileSync("/proc/thread-self/children", "utf8").trim().split(" ");
  // An earlier test's child may still be listed, as a zombie.
  const own = children.find((pid) =>
    /\(aura-sqlite\) [^Z]/.test(readFileSync(`/proc/${pid}/stat`, "utf8")),
  );
  process.kill(Number(own), signal);
}

testWith("sqlite3")("a copy of the files does not release their locks", async () => {
  const { path, file, afterCrash } = await withOneRow();
  const log = statSync(`${path}-wal`).ino;
  expect(afterCrash()).toEqual([1, "ok"]);
  execFileSync("sqlite3", [path, CHECK]);
  expect(statSync(`${path}-wal`).ino).toBe(log);
  await file.query(INSERT);
  expect(afterCrash()).toEqual([2, "ok"]);
});

it("a worker thread makes whole backups during writes and checkpoints", async () => {
  const { path, file, afterCrash } = await withOneRow();
  const backups = temporaryFolder();
  const program = `const [path, backups] = require("node:worker_threads").workerData;
    for (let n = 0; n < 10; n++) {
      const own = new (require("libsql"))(path, { timeout: 5000 });
      own.exec("VACUUM INTO '" + backups + "/" + n + "'");
      own.close();
    }`;
  const worker = new Worker(program, { eval: true, workerData: [path, backups] });
  const exit = once(worker, "exit");
  let rows = 1;
  for (; worker.threadId > 0; rows += 1)
    await Promise.all([file.truncateFiles(), file.query(INSERT), nextTurn()]);
  await exit;
  expect(afterCrash()).toEqual([rows, "ok"]);
  const checks = readdirSync(backups).map((name) => contentsOf(join(backups, name))[1]);
  expect(checks).toEqual(Array(10).fill("ok"));
});

it.each([["-wal"], ["-shm"], ["-wal", "-shm"]])(
  "deleting %s loses no write (%#)",
  async (...ends) => {
    const { path, file, afterCrash } = await withOneRow();
    const remove = () => ends.forEach((end) => rmSync(path + end));
    remove();
    await file.query(INSERT);
    expect(afterCrash()).toEqual([2, "ok"]);
    await file.write(() => (remove(), file.exec(INSERT)));
    expect(afterCrash()).toEqual([3, "ok"]);
    expect(await file.query("PRAGMA secure_delete")).toEqual([{ secure_delete: 1 }]);
  },
);

it.each([
  ["file", "use"],
  ["file", "close"],
  ["folder", "use"],
  ["folder", "close"],
])("a moved %s has every write after the next %s", async (what, next) => {
  const { path, file } = await withOneRow();
  const [moved, copy] = [join(temporaryFolder(), "a.db"), join(temporaryFolder(), "a.db")];
  if (what === "file") renameSync(path, moved);
  else renameSync(dirname(path), dirname(moved));
  if (next === "close") await file.close();
  await expect(file.query(INSERT)).rejects.toThrow(next === "use" ? "begins empty" : "closed");
  copyFileSync(moved, copy);
  expect(contentsOf(copy)).toEqual([1, "ok"]);
});

it("leaves the log to a database that has replaced the file", async () => {
  const { path, file, afterCrash } = await withOneRow();
  await file.truncateFiles();
  renameSync(path, `${path}.old`);
  copyFileSync(`${path}.old`, path);
  const other = new Sqlite(path);
  other.exec(INSERT);
  await file.close();
  expect(afterCrash()).toEqual([2, "ok"]);
  other.close();
});

const CHECKPOINT = "PRAGMA wal_checkpoint(TRUNCATE)";
describe.each([
  { ends: ["-shm"], sql: INSERT, says: "written", rows: 4 },
  { ends: ["-shm"], sql: `${INSERT}; ${CHECKPOINT}`, says: "written", rows: 4 },
  { ends: ["-shm"], sql: `${CHECKPOINT}; ${INSERT}; ${INSERT}`, says: "written", rows: 5 },
  { ends: ["-wal", "-shm"], sql: CHECK, says: "written", rows: 3 },
  { ends: ["-wal", "-shm"], sql: "CREATE TABLE v (a)", says: "were discarded", rows: 2 },
  {
    ends: ["-wal", "-shm"],
    sql: `INSERT INTO u VALUES (zeroblob(9000)); ${CHECKPOINT}`,
    says: "may be lost",
    rows: 1,
  },
])("without $ends, another program's $sql", ({ ends, sql, says, rows }) => {
  testWith("sqlite3")("does no damage", async () => {
    const { path, file, afterCrash } = await withOneRow();
    await file.query("CREATE TABLE u (a)");
    await file.truncateFiles();
    await file.query(INSERT);
    for (const end of ends) rmSync(path + end);
    execFileSync("sqlite3", [path, sql]);
    for (const next of [CHECK, INSERT])
      expect(await file.query(next).then(() => "written", String)).toContain(says);
    await file.close();
    expect(afterCrash()).toEqual([rows, "ok"]);
  });
});

it.each(["", "-wal", "-shm"])("a command is refused while a relay lacks a.db%s", async (end) => {
  const [path, clock] = [join(temporaryFolder(), "a.db"), wallClock({ epochMs: 1 })];
  const relay = await openSqlite(path, clock, "serve");
  rmSync(path + end);
  let now = 0;
  const command = openSqlite(path, { ...clock, epoch: () => (now += 10_000) }, "manage");
  await expect(command).rejects.toThrow("Stop the relay");
  await relay.close();
  await (await openSqlite(path, clock, "manage")).close();
});

it("a write fails if the database is deleted before its commit", async () => {
  const { path, file } = await withOneRow();
  await expect(file.write(() => (file.exec(INSERT), rmSync(path)))).rejects.toThrow("deleted");
});

it("a DELETE that meets a lock leaves the connection usable", async () => {
  const { path, file, afterCrash } = await withOneRow();
  const other = new Sqlite(path);
  other.exec("BEGIN IMMEDIATE");
  const deletion = file.query("\n  DELETE FROM t RETURNING 1");
  await nextTurn();
  other.exec(`${INSERT}; COMMIT`);
  expect(await deletion).toHaveLength(2);
  await file.query(INSERT);
  expect(afterCrash()).toEqual([1, "ok"]);
});

it.each([
  "INSERT INTO t VALUES (zeroblob(1e6)) RETURNING 1",
  "INSERT INTO t (rowid) VALUES (7), (1) RETURNING 1",
  "SELECT json(column1) FROM (VALUES ('1'), ('{'))",
  "DELETE FROM missing",
])("the failure of %s leaves the connection usable", async (sql) => {
  const { file, afterCrash } = await withOneRow();
  file.exec("PRAGMA max_page_count = 20");
  await expect(file.query(sql)).rejects.toMatchObject({ code: "Storage" });
  await file.query(INSERT);
  expect(afterCrash()).toEqual([2, "ok"]);
});

testWith("procfs")(
  "the child outlasts a supervisor's signals, and is replaced if killed",
  async () => {
    const { file, afterCrash } = await withOneRow();
    await file.write(() => (signalChild("SIGTERM"), signalChild("SIGINT"), file.exec(INSERT)));
    const killed = file.write(() => (file.exec(INSERT), signalChild("SIGKILL")));
    await expect(killed).rejects.toThrow(/aura-sqlite .* has ended/);
    await file.query(INSERT);
    expect(afterCrash()).toEqual([3, "ok"]);
  },
);

testWith("procfs")("a killed child's commits are synced before they are read", async () => {
  const { path, file } = await withOneRow();
  const synced: number[] = [];
  const sync = vi.spyOn(fs, "fsyncSync").mockImplementation((descriptor) => {
    synced.push(fs.fstatSync(descriptor).ino);
  });
  onTestFinished(() => sync.mockRestore());
  await expect(file.read(() => signalChild("SIGKILL"))).rejects.toThrow("has ended");
  expect(await file.read(() => synced.slice())).toEqual([statSync(`${path}-wal`).ino]);
});

it("without a child process, it warns, and takes no write once its log is gone", async () => {
  const shared = acrossCopies<{ child?: unknown }>("sqlite-process.2", {});
  const [{ child }, { execPath }] = [shared, process];
  const warn = vi.spyOn(process, "emitWarning").mockReturnValue();
  onTestFinished(() => {
    [shared.child, process.execPath] = [child, execPath];
    warn.mockRestore();
  });
  [shared.child, process.execPath] = [undefined, join(temporaryFolder(), "node")];
  const { path, file, afterCrash } = await withOneRow();
  expect(warn).toHaveBeenCalledWith(expect.any(String), { code: "AURA_SQLITE_IN_PROCESS" });
  await expect(file.query("SELECT json($1) AS a", ["{"])).rejects.toThrow("JSON");
  expect(await file.query("SELECT json($1) AS a", ["1"])).toEqual([{ a: "1" }]);
  rmSync(`${path}-wal`);
  await expect(file.query(INSERT)).rejects.toThrow("-wal or -shm file was deleted");
  expect(afterCrash()).toEqual([1, "ok"]);
});

testWith("sqlite3")("the manual's backup of a running server restores its sessions", async () => {
  const office = await expenses("SQLite");
  const [{ store = "" }, backup] = [office.cluster, temporaryFolder()];
  await office.service.start(taxi);
  expect(await office.steps()).toEqual(["Approve"]);
  execFileSync("sqlite3", [
    "-readonly",
    `${store}/sessions.db`,
    ".timeout 5000",
    `VACUUM INTO '${backup}/sessions.db'`,
  ]);
  copyFileSync(`${store}/server.key`, `${backup}/server.key`);
  await office.service.cancel("taxi");
  await office.restart({ store: backup });
  await office.service.answer("taxi", "Approve", FINE, { user: mia });
  expect(await office.steps()).toEqual(["Settled"]);
});

it.each([0, 1])(
  "a database that returns from another disk after %d starts is whole",
  async (starts) => {
    const warn = vi.spyOn(process, "emitWarning").mockReturnValue();
    onTestFinished(() => warn.mockRestore());
    const { path, file, afterCrash } = await withOneRow();
    const moved = join(temporaryFolder(), "a.db");
    copyFileSync(path, moved);
    rmSync(path);
    await expect(file.query(INSERT)).rejects.toThrow("moved");
    await file.close();
    if (starts > 0) {
      const empty = new SqliteFile(path, wallClock({ epochMs: 1 }), RELAY);
      await empty.configure("serve");
      await empty.close();
      const [, kept = ""] = /writes are in (\S+)\. /.exec(String(warn.mock.lastCall?.[0])) ?? [];
      copyFileSync(kept, `${path}-wal`);
    }
    copyFileSync(moved, path);
    expect(afterCrash()).toEqual([1, "ok"]);
  },
);

it("a start through a link keeps the log of its missing target", async () => {
  const warn = vi.spyOn(process, "emitWarning").mockReturnValue();
  onTestFinished(() => warn.mockRestore());
  const [folder, clock] = [temporaryFolder(), wallClock({ epochMs: 1 })];
  const [link, target] = [join(folder, "a.db"), join(temporaryFolder(), "a.db")];
  symlinkSync(target, join(folder, "between"));
  symlinkSync("between", link);
  fs.writeFileSync(`${target}-wal`, "latest writes");
  await (await openSqlite(link, clock, "serve")).close();
  const [, kept = ""] = /writes are in (\S+)\. /.exec(String(warn.mock.lastCall?.[0])) ?? [];
  expect(readFileSync(kept, "utf8")).toBe("latest writes");
});

it.each(["unmounted/a.db", "a.db"])("a link to %s is refused", async (target) => {
  const link = join(temporaryFolder(), "a.db");
  symlinkSync(target, link);
  const opening = openSqlite(link, wallClock({ epochMs: 1 }), "serve");
  await expect(opening).rejects.toMatchObject({ code: "Storage" });
  expect(readdirSync(dirname(link))).toEqual(["a.db"]);
});

it("neither a reader nor a start deletes the log beside an empty database", async () => {
  const warn = vi.spyOn(process, "emitWarning").mockReturnValue();
  onTestFinished(() => warn.mockRestore());
  const [path, clock] = [join(temporaryFolder(), "a.db"), wallClock({ epochMs: 1 })];
  fs.writeFileSync(path, "");
  fs.writeFileSync(`${path}-wal`, "latest writes");
  const reader = sqliteReader(path, clock, RELAY);
  expect(await reader.query("SELECT name FROM sqlite_schema")).toEqual([]);
  await reader.close();
  await (await openSqlite(path, clock, "serve")).close();
  const [, kept = ""] = /writes are in (\S+)\. /.exec(String(warn.mock.lastCall?.[0])) ?? [];
  expect(readFileSync(kept, "utf8")).toBe("latest writes");
});

it("a write after a crash does not rest on the inherited log, whose fsync may have failed", async () => {
  const [folder, crashed, clock] = [
    temporaryFolder(),
    temporaryFolder(),
    wallClock({ epochMs: 1 }),
  ];
  const first = await openSqlite(join(folder, "a.db"), clock, "serve");
  onTestFinished(first.close);
  await first.query("CREATE TABLE t (a)");
  cpSync(folder, crashed, { recursive: true });
  const log = join(crashed, "a.db-wal");
  const inherited = readFileSync(log);
  const second = await openSqlite(join(crashed, "a.db"), clock, "serve");
  onTestFinished(second.close);
  await second.query(INSERT);
  expect(readFileSync(log).subarray(0, inherited.length).equals(inherited)).toBe(false);
});
