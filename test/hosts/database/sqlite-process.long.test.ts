/** The life of SQLite's child process, in programs of their own. Reads dist/. */
import { spawnSync } from "node:child_process";
import { cpSync, mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { build } from "esbuild";
import { describe, expect } from "vitest";
import { root } from "../../tidy/source.ts";
import { testWith } from "../../tools.ts";
import { temporaryFolder } from "../relay/harness.ts";

const test = testWith("procfs");
const MODULES = join(root, "node_modules");
const PRELUDE = `
  import fs from "node:fs";
  import { once } from "node:events";
  import { Worker, isMainThread } from "node:worker_threads";
  import Sqlite from "libsql";
  import { openSqlite } from "${root}/dist/hosts/relay/store/sqlite.js";
  import { wallClock } from "${root}/dist/runtime/time/wall-clock.js";
  const folder = process.cwd();
  const open = (name = "a") => openSqlite(folder + "/" + name, wallClock({ epochMs: 1 }), "manage");
  const use = (database) => database.query("SELECT 1").then(() => "works", (error) => error.message);
  const say = (value) => fs.writeSync(1, value + "\\n");
  const children = () => fs.readdirSync("/proc/self/task")
    .flatMap((task) => fs.readFileSync("/proc/self/task/" + task + "/children", "utf8").match(/\\d+/g) ?? []);
  const killChild = () => children().forEach((pid) => process.kill(Number(pid), "SIGKILL"));
  const useAllFiles = () => {
    // libsql aborts if it lacks the descriptors for its first use.
    new Sqlite(":memory:").exec("SELECT 1");
    const files = [];
    try { for (;;) files.push(fs.openSync("/dev/null")); } catch {}
    return (count) => files.splice(0, count).forEach((file) => fs.closeSync(file));
  };
  const useNode = (script) => fs.writeFileSync((process.execPath = folder + "/node"), "#!/bin/sh\\n" + script, { mode: 0o700 });`;
const OPEN_ONCE = `
  const database = await open();
  say(await use(database));
  say(children().length);
  await database.close();`;

interface Setting {
  readonly folder?: string;
  readonly flags?: readonly string[];
  readonly env?: NodeJS.ProcessEnv;
}

/** Bundles the program as the manual does, and runs it. Without `env`, libsql is on `NODE_PATH`. */
async function run(program: string, { folder = temporaryFolder(), flags = [], env }: Setting = {}) {
  await build({
    stdin: { contents: PRELUDE + program, resolveDir: root },
    outfile: join(folder, "main.mjs"),
    bundle: true,
    platform: "node",
    format: "esm",
    external: ["libsql"],
  });
  cpSync(join(MODULES, "libsql"), join(folder, "node_modules/libsql"), { recursive: true });
  const command = ["-c", 'ulimit -n 200; exec "$@"', "sh", process.execPath, ...flags, "main.mjs"];
  const { status, stdout, stderr } = spawnSync("sh", command, {
    cwd: folder,
    env: env ?? { NODE_PATH: MODULES },
    encoding: "utf8",
    timeout: 6_000,
  });
  expect(status, stderr).toBe(0);
  const warnings = stderr.split("\n").filter((line) => line.includes("AURA_SQLITE_IN_PROCESS"));
  return { said: stdout.trim().split("\n"), warnings };
}

describe("the child ends", () => {
  test("with its last connection, and starts again for the next", async () => {
    const program = `
      const [a, b] = [await open("a"), await open("b")];
      await a.close();
      await a.close();
      say(children().length + " " + (await use(b)));
      const closing = b.close();
      const c = await open("c");
      await closing;
      say(children().length + " " + (await use(c)));
      await c.close();
      say(children().length);`;
    expect(await run(program)).toEqual({ said: ["1 works", "1 works", "0"], warnings: [] });
  });

  test("after a failed open", async () => {
    const program = `
      fs.writeFileSync("a", "no database ".repeat(99));
      await open().catch(() => say(children().length));`;
    expect(await run(program)).toEqual({ said: ["0"], warnings: [] });
  });

  test.each([
    ["closes", "await database.close()"],
    ["closes and exits", "await database.close(); process.exit()"],
    ["never closes", ""],
    ["uses it whenever it is idle", 'process.on("beforeExit", () => use(database))', "any"],
  ])("with a worker that %s", async (_, ending, left = "0") => {
    const program = `
      if (isMainThread) {
        await once(new Worker(new URL(import.meta.url)), "exit");
        say(children().length);
      } else {
        const database = await open();
        say(children().length);
        ${ending};
      }`;
    const said = ["1", left === "any" ? expect.any(String) : left];
    expect(await run(program)).toEqual({ said, warnings: [] });
  });

  test("with a process that never closes", async () => {
    const [pid] = (await run("await open(); say(children());")).said;
    const state = () => spawnSync("cat", [`/proc/${pid}/stat`], { encoding: "utf8" }).stdout;
    await expect.poll(state).toMatch(/^$|\) Z/);
  });
});

describe("the child finds its parent's modules", () => {
  const IN_CHILD = { said: ["works", "1"], warnings: [] };
  const hook = (method: string) => `
    const Module = require("node:module");
    const original = Module.${method};
    require("node:fs").appendFileSync(__dirname + "/runs", "once");
    Module.${method} = (name, ...rest) =>
      original(/^(@|detect-libc)/.test(name) ? "${MODULES}/" + name : name, ...rest);`;

  test.each([[[]], [["--preserve-symlinks"]], [["--inspect=127.0.0.1:0"]]])(
    "on NODE_PATH, with the flags %j",
    async (flags) => expect(await run(OPEN_ONCE, { flags })).toEqual(IN_CHILD),
  );

  test.each([
    ["_resolveFilename", { env: { NODE_OPTIONS: "--require ./hook.cjs" } }],
    ["_resolveFilename", { env: {}, flags: ["--import", "./hook.cjs"] }],
    ["_load", { env: {}, flags: ["--require", "./hook.cjs"] }],
  ])("through a hook on %s, which it does not run (%j)", async (method, setting) => {
    const folder = temporaryFolder();
    writeFileSync(join(folder, "hook.cjs"), hook(method));
    expect(await run(OPEN_ONCE, { folder, ...setting })).toEqual(IN_CHILD);
    expect(readFileSync(join(folder, "runs"), "utf8")).toBe("once");
  });

  test("after the working directory is deleted", async () => {
    const folder = temporaryFolder();
    mkdirSync(join(folder, "old"));
    const program = `process.chdir("old"); fs.rmdirSync("../old"); ${OPEN_ONCE}`;
    expect(await run(program, { folder })).toEqual(IN_CHILD);
  });
});

describe.each([
  ['process.execPath = folder + "/node"', /spawn .*node ENOENT.*missing/],
  ['fs.writeFileSync((process.execPath = folder + "/node"), "")', /EACCES.*Allow/],
  ['useNode("echo no libc >&2; exit 127")', /code 127, and printed "no libc"/],
  ['useNode("kill -9 $$")', /SIGKILL.*out of memory/],
  ['useNode("exec /bin/sleep 99"); Atomics.wait = () => {}', /not answer within 20 s.*threads/],
  ["useAllFiles()(4)", /EMFILE.*ulimit -n/],
  ['fs.rmSync("node_modules/libsql/auth.js")', /ENOENT.*libsql\/auth\.js/],
  ['process.execPath = "/opt/shop"', /\/opt\/shop may be a packaged application/],
  ['process.versions.electron = "30"', /runs in Electron/],
  ['process.getBuiltinModule("node:sea").isSea = () => true', /single executable/],
])("after %s", (fault, cause) => {
  test("a warning gives the cause, and the store works", async () => {
    expect(await run(`${fault}; say(await use(await open()));`)).toEqual({
      said: ["works"],
      warnings: [expect.stringMatching(cause)],
    });
  });

  test("a killed child's connection fails with the cause", async () => {
    const program = `
      const database = await open();
      killChild();
      say(await use(database));
      ${fault};
      say(await use(database));
      await database.close();
      say(children().length);`;
    expect(await run(program)).toEqual({
      said: [expect.stringMatching(/has ended: it got SIGKILL/), expect.stringMatching(cause), "0"],
      warnings: [],
    });
  });
});

test("a cause is warned of once, and a child starts when it is gone", async () => {
  const program = `
    const { execPath } = process;
    process.execPath = folder + "/node";
    await (await open("b")).close();
    await (await open("c")).close();
    process.execPath = execPath;
    const database = await open();
    killChild();
    await use(database);
    const free = useAllFiles();
    say(await use(database));
    free(Infinity);
    say((await use(database)) + " " + children().length);`;
  expect(await run(program)).toEqual({
    said: [expect.stringContaining("EMFILE"), "works 1"],
    warnings: [expect.stringContaining("ENOENT")],
  });
});

test("under Node's permission model, the warning names the flag that helps", async () => {
  const model = process.allowedNodeEnvironmentFlags.has("--permission")
    ? "--permission"
    : "--experimental-permission";
  const flags = [model, "--allow-fs-read=*", "--allow-fs-write=*", "--allow-addons"];
  expect(await run(OPEN_ONCE, { flags })).toEqual({
    said: ["works", "0"],
    warnings: [expect.stringContaining("Pass --allow-child-process")],
  });
  expect(await run(OPEN_ONCE, { flags: [...flags, "--allow-child-process"] })).toEqual({
    said: ["works", "1"],
    warnings: [],
  });
});
