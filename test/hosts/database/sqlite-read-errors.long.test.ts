/** A read that the disk fails must not pass for a successful one. A preloaded library injects it into SQLite's child process. */
import { execFileSync } from "node:child_process";
import { cpSync, existsSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, onTestFinished, vi } from "vitest";
import { acrossCopies } from "../../../dsl/support/across-copies.ts";
import { RELAY } from "../../../hosts/database/owner.ts";
import { SqliteFile } from "../../../hosts/database/sqlite-file.ts";
import { wallClock } from "../../../runtime/time/wall-clock.ts";
import { testWith, tools } from "../../tools.ts";
import { temporaryFolder } from "../relay/harness.ts";

/** While the file `$TRIGGER` exists, the first read far into a file fails, and deletes it. */
const FAILING_READ = `
  #define _GNU_SOURCE
  #include <errno.h>
  #include <stdlib.h>
  #include <sys/syscall.h>
  #include <unistd.h>
  ssize_t pread64(int file, void *bytes, size_t length, off64_t offset) {
    if (offset < 40000 || unlink(getenv("TRIGGER")) != 0) return syscall(SYS_pread64, file, bytes, length, offset);
    errno = EIO;
    return -1;
  }`;
const CHECK = "SELECT (SELECT sum(a) FROM t) AS sum, * FROM pragma_integrity_check";

function open(folder: string): SqliteFile {
  const file = new SqliteFile(join(folder, "a.db"), wallClock({ epochMs: 1 }), RELAY);
  onTestFinished(() => file.close());
  return file;
}

testWith("gcc", "procfs").each(["a recovery", "a checkpoint"])(
  "a failed read in %s loses no commit",
  async (during) => {
    const [build, folder, crashed] = [temporaryFolder(), temporaryFolder(), temporaryFolder()];
    const [library, trigger] = [join(build, "read.so"), join(build, "trigger")];
    execFileSync(tools.gcc ?? "", ["-shared", "-fPIC", "-xc", "-o", library, "-"], {
      input: FAILING_READ,
    });
    const shared = acrossCopies<{ child?: unknown }>("sqlite-process.2", {});
    const { child } = shared;
    onTestFinished(() => void ((shared.child = child), vi.unstubAllEnvs()));
    vi.stubEnv("LD_PRELOAD", library).stubEnv("TRIGGER", trigger);
    shared.child = undefined;

    const first = open(folder);
    await first.configure("serve");
    await first.query("CREATE TABLE t (a, padding)");
    for (let n = 0; n < 20; n += 1) await first.query("INSERT INTO t VALUES (1, randomblob(3000))");
    cpSync(folder, crashed, { recursive: true });
    const file = during === "a recovery" ? open(crashed) : first;
    writeFileSync(trigger, "");
    await file.truncateFiles().catch(() => undefined);
    expect(existsSync(trigger)).toBe(false);
    await file.truncateFiles();
    await file.close();
    const reopened = open(file === first ? folder : crashed);
    expect(await reopened.query(CHECK)).toEqual([{ sum: 20, integrity_check: "ok" }]);
  },
);
