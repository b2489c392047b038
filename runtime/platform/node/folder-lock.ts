/**
 * Locks a folder against other processes. These are operating system locks: they are released when
 * their process ends for any reason, and they work between containers.
 */
import type Database from "libsql";
import { isError } from "../../../dsl/support/built-ins.ts";
import { ProtocolError } from "../../../dsl/errors/errors.ts";
import { OWNER_ONLY, errorCode, fs, requireNodeModule } from "../node-host.ts";

type Unlock = () => void;
/**
 * The result of one locking method: an unlock function, `"busy"`, or an `Error` that says why the
 * method is unavailable.
 */
type LockResult = Unlock | "busy" | Error;

/**
 * The `open` flags that also lock the file, on systems that have them. Node passes them on but does
 * not name them: `O_EXLOCK` with `O_NONBLOCK` on macOS, and libuv's `UV_FS_O_EXLOCK` on Windows.
 */
const LOCKED_OPEN: Partial<Record<NodeJS.Platform, number>> = { darwin: 0x24, win32: 0x1000_0000 };

/**
 * Locks a folder, and returns a function that unlocks it. The file `lock` is never deleted, and
 * names the last process that held it.
 */
export function lockFolder(
  folder: string,
  refusal = (holder: string): Error => ledgerInUse(holder, folder),
): Unlock {
  const flag = LOCKED_OPEN[process.platform];
  const inUse = (): Error => refusal(readHolderName(folder));
  const file = openLockFile(folder, flag ?? 0, inUse);
  const held: Unlock[] = [() => fs().closeSync(file)];
  const unlock = (): void => held.splice(0).forEach((release) => release());
  try {
    if (flag === undefined) held.unshift(lockOpened(folder, file, inUse));
    fs().ftruncateSync(file);
    fs().writeSync(file, ownName());
    return unlock;
  } catch (error) {
    unlock();
    throw error;
  }
}

function openLockFile(folder: string, flag: number, inUse: () => Error): number {
  const { O_RDWR, O_CREAT } = fs().constants;
  try {
    return fs().openSync(`${folder}/lock`, O_RDWR | O_CREAT | flag, OWNER_ONLY);
  } catch (error) {
    throw ["EAGAIN", "EBUSY"].includes(errorCode(error)) ? inUse() : error;
  }
}

/**
 * Locks the open lock file where `open` cannot, as on Linux. Node has no call for this, so it uses
 * the `flock` program and a SQLite database. Either is enough: a minimal image lacks the program,
 * and a bundled application lacks the SQLite addon. Both locks are taken where both exist, since a
 * rival process may have only one.
 */
function lockOpened(folder: string, file: number, inUse: () => Error): Unlock {
  const program = lockWithProgram(file);
  if (program === "busy" || (isError(program) && holderHasItOpen(folder, file))) {
    throw inUse();
  }
  const sqlite = lockWithSqlite(`${folder}/lock.db`);
  if (sqlite === "busy") throw inUse();
  if (!isError(sqlite)) return sqlite;
  if (!isError(program)) return program;
  throw new ProtocolError({
    code: "Storage",
    what: `${folder} cannot be locked: ${sqlite.message.split("\n", 1).join()}; ${program.message}`,
    todo: "Install the libsql package beside your program or the flock command, and use a file system that supports locks",
  });
}

/**
 * Locks the file with the `flock` program. The lock belongs to the open file, so it outlives the
 * program and ends when the file is closed.
 */
function lockWithProgram(file: number): LockResult {
  const { status, error, stderr } = requireNodeModule("node:child_process").spawnSync(
    "flock",
    ["-n", "-x", "3"],
    {
      stdio: ["ignore", "ignore", "pipe", file],
      encoding: "utf8",
    },
  );
  if (status === 0) return () => undefined;
  return status === 1 && stderr === "" ? "busy" : (error ?? new Error(stderr.trim()));
}

function lockWithSqlite(path: string): LockResult {
  let database: Database.Database | undefined;
  try {
    const load: (name: "libsql") => typeof Database = requireNodeModule(
      "node:module",
    ).createRequire(import.meta.url);
    database = new (load("libsql"))(requireNodeModule("node:path").resolve(path), { timeout: 20 });
    fs().chmodSync(path, OWNER_ONLY);
    // The transaction never commits, so the file stays empty.
    database.exec("PRAGMA journal_mode = OFF; BEGIN IMMEDIATE");
    return () => void database?.close();
  } catch (error) {
    database?.close();
    if (errorCode(error) === "SQLITE_BUSY") return "busy";
    return isError(error) ? error : new Error(String(error));
  }
}

/**
 * Whether the process named in the lock file still has that file open, according to `/proc`. Used
 * where `flock` is unavailable, because SQLite's lock misses two kinds of holder. One has only
 * `flock`'s lock. The other has copied its own folder, since closing any descriptor of a file drops
 * a process's POSIX locks on it.
 */
function holderHasItOpen(folder: string, file: number): boolean {
  const pid = /^process (\d+) /.exec(readHolderName(folder))?.[1];
  if (pid === undefined) return false;
  const { dev, ino } = fs().fstatSync(file);
  try {
    return fs()
      .readdirSync(`/proc/${pid}/fd`)
      .some((descriptor) => {
        if (Number(pid) === process.pid && Number(descriptor) === file) return false;
        const open = fs().statSync(`/proc/${pid}/fd/${descriptor}`, { throwIfNoEntry: false });
        return open?.dev === dev && open.ino === ino;
      });
  } catch {
    return false; // The process has ended, or is not visible from here.
  }
}

function ownName(): string {
  return `process ${process.pid} on ${requireNodeModule("node:os").hostname()}`;
}

function ledgerInUse(holder: string, folder: string): ProtocolError {
  return new ProtocolError({
    code: "Storage",
    reason: "AlreadyOpen",
    what: `${holder} has the ledger in ${folder} open`,
    todo:
      holder === ownName()
        ? "That is the id of this process: close the folder before you open it again"
        : "close it there or end that process, or open another folder; deleting files does not help",
  });
}

/**
 * Returns the holder's name from the lock file. On Windows a locked file cannot be read by other
 * processes.
 */
function readHolderName(folder: string): string {
  const name = process.platform === "win32" ? "" : fs().readFileSync(`${folder}/lock`, "utf8");
  return name === "" ? "another process" : name;
}
