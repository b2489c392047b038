/** The lock of a folder, between real processes. */

import { type ChildProcess, spawn, spawnSync } from "node:child_process";
import { once } from "node:events";
import fs, { cpSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { buildSync } from "esbuild";
import { afterAll, afterEach, beforeAll, describe, expect, onTestFinished, test, vi } from "vitest";
import { nodeFiles } from "../../../runtime/platform/node-files.ts";
import { findProgram } from "../../tools.ts";
import { sized } from "../../seed.ts";

const scratch = mkdtempSync(join(tmpdir(), "aura-lock-"));
const program = join(scratch, "locker.mjs");
const processes: ChildProcess[] = [];

beforeAll(() => {
  symlinkSync(join(process.cwd(), "node_modules"), join(scratch, "node_modules"));
  buildSync({
    stdin: {
      contents: `import { nodeFiles } from "./runtime/platform/node-files.ts";
        process.on("message", ({ folder, at }) => {
          while (Date.now() < at);
          try {
            nodeFiles.lock(folder);
            process.send("in");
          } catch (error) {
            process.send(error.message);
          }
        });`,
      resolveDir: process.cwd(),
    },
    bundle: true,
    format: "esm",
    platform: "node",
    outfile: program,
  });
});
afterEach(() => processes.splice(0).forEach((child) => child.kill("SIGKILL")));
afterAll(() => rmSync(scratch, { recursive: true, force: true }));

function newFolder(): string {
  return mkdtempSync(join(scratch, "folder-"));
}

/** A process that locks the folders that it is sent. */
function start(command: string, args: readonly string[], env: NodeJS.ProcessEnv): ChildProcess {
  const child = spawn(command, args, { env, stdio: ["ignore", "inherit", "inherit", "ipc"] });
  processes.push(child);
  return child;
}

/** What came of it: `in`, or the error's message. */
async function lock(child: ChildProcess, folder: string, at = 0): Promise<string> {
  const told = once(child, "message");
  child.send({ folder, at });
  const [answer]: unknown[] = await told;
  return String(answer);
}

const noPrograms = { PATH: "/nowhere" };

describe.each([
  ["with", process.env],
  ["without", noPrograms],
])("the lock of a folder, %s the flock program", (_, env) => {
  const locker = (command = process.execPath, args = [program]) => start(command, args, env);

  test("goes with a process that is killed, also for one with the same process id", async () => {
    const folder = newFolder();
    const first = locker();
    expect(await lock(first, folder)).toBe("in");
    first.kill("SIGKILL");
    await once(first, "exit");
    const second = locker();
    // In a container, the first process has the same id each time.
    writeFileSync(join(folder, "lock"), `${second.pid}`);
    expect(await lock(second, folder)).toBe("in");
  });

  test("keeps out a process of another container", async () => {
    const folder = newFolder();
    expect(await lock(locker(), folder)).toBe("in");
    const isolated = ["--pid", "--fork", "--kill-child", "--mount-proc"];
    const contained = spawnSync("unshare", [...isolated, "true"]).status === 0;
    // Where there are no containers, this is what one would find: the id of no process that it sees.
    if (!contained) writeFileSync(join(folder, "lock"), "999999999");
    const other = contained
      ? locker(findProgram("unshare"), [...isolated, process.execPath, program])
      : locker();
    expect(await lock(other, folder)).toContain(`has the ledger in ${folder} open`);
  });

  test("is had by one of three that find it left by a dead process", async () => {
    const three = [locker(), locker(), locker()];
    for (let round = 0; round < sized(15, 100); round += 1) {
      const folder = newFolder();
      writeFileSync(join(folder, "lock"), "999999999");
      const at = Date.now() + 3;
      const answers = await Promise.all(three.map((child) => lock(child, folder, at)));
      expect(answers.filter((answer) => answer === "in")).toHaveLength(1);
    }
  });

  test("holds after the holder has copied its own folder", async () => {
    const folder = newFolder();
    onTestFinished(nodeFiles.lock(folder));
    cpSync(folder, newFolder(), { recursive: true });
    expect(await lock(locker(), folder)).toContain(`has the ledger in ${folder} open`);
  });
});

test("a bundled program without SQLite locks with flock, and refuses to go on without either", async () => {
  const alone = mkdtempSync(join(tmpdir(), "aura-bundled-"));
  onTestFinished(() => rmSync(alone, { recursive: true }));
  const args = [join(alone, "locker.mjs")];
  cpSync(program, join(alone, "locker.mjs"));
  const folder = newFolder();
  expect(await lock(start(process.execPath, args, { PATH: process.env["PATH"] }), folder)).toBe(
    "in",
  );
  expect(await lock(start(process.execPath, [program], noPrograms), folder)).toContain(
    "has the ledger",
  );
  const answer = await lock(start(process.execPath, args, noPrograms), newFolder());
  expect(answer).toContain(process.platform === "linux" ? "Install the libsql package" : "in");
});

test("a system that cannot sync folders works, and an I/O error is still reported", () => {
  let code = "EPERM";
  const refusing = vi.spyOn(fs, "fsyncSync").mockImplementation(() => {
    throw Object.assign(new Error(code), { code });
  });
  onTestFinished(() => refusing.mockRestore());
  const folder = join(newFolder(), "a", "b");
  nodeFiles.makeFolder(folder);
  nodeFiles.syncFolder(folder);
  expect(refusing).toHaveBeenCalledTimes(3);
  code = "EIO";
  expect(() => nodeFiles.syncFolder(folder)).toThrow("EIO");
});
