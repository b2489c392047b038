/** `--jobs` with real worker threads. Reads dist/. */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { cpSync, writeFileSync } from "node:fs";
import { createRequire } from "node:module";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { pathToFileURL } from "node:url";
import { describe, expect, it, onTestFinished } from "vitest";
import { temporaryFolder } from "../hosts/relay/harness.ts";
import { root } from "../tidy/source.ts";
import { install, run } from "./project.ts";

/**
 * A program that runs six items in two jobs, and prints their results. The main thread stays in its first item until
 * the worker has reached item 3, from the end. `item` is code that runs in every item, and `load` at the import.
 * `time` is the clock of the jobs.
 */
function program({ item = "", load = "", time = "undefined" }): string {
  const folder = temporaryFolder();
  const jobs = JSON.stringify(pathToFileURL(join(root, "dist/cli/jobs/jobs.js")).href);
  const batch = `
    import { isMainThread, workerData } from "node:worker_threads";
    const release = (gate) => (Atomics.store(gate, 0, 1), Atomics.notify(gate, 0));
    if (!isMainThread) process.on("exit", () => release(workerData.setup));
    ${load}
    export const batchOf = async (gate) => ({
      count: 6,
      run: async (index) => {
        if (isMainThread) Atomics.wait(gate, 0, 0);
        else if (index === 3) release(gate);
        ${item}
        return index + (isMainThread ? "m" : "w");
      },
    });`;
  const main = `
    import { runJobs } from ${jobs};
    import { batchOf } from "./batch.mjs";
    const setup = new Int32Array(new SharedArrayBuffer(4));
    await runJobs(await batchOf(setup), (result) => console.log(result), {
      source: { module: import.meta.resolve("./batch.mjs"), setup },
      jobs: 2,
      mustRepeat: (result) => result === process.argv[2],
      warn: console.error,
      time: ${time},
    });`;
  writeFileSync(join(folder, "batch.mjs"), batch);
  writeFileSync(join(folder, "main.mjs"), main);
  return join(folder, "main.mjs");
}

function outcome(code: Parameters<typeof program>[0], ...args: readonly string[]) {
  const { status, stdout, stderr } = run(root, program(code), ...args);
  return { status, stderr, printed: stdout.trim().replaceAll("\n", " ") };
}

/** A clock whose timers fire at once. */
const JUMPING = "{ epoch: () => 0, at: (_, due) => clearImmediate.bind(null, setImmediate(due)) }";

describe("jobs", () => {
  it("give results and output in order, each once", () => {
    const { printed } = outcome({ load: "console.log('loaded');", item: "console.log(index);" });
    expect(printed).toMatch(/^loaded 0 0m 1 1. 2 2. 3 3. 4 4w 5 5w$/);
  });

  it("repeat an item whose result is needed in the main thread", () => {
    expect(outcome({ item: "console.log(index);" }, "4w").printed).toMatch(/ 3 3. 4 4m 5 5w$/);
  });

  it("leave an item to the main thread if it does what a worker cannot", () => {
    const item = "try { process.chdir('.'); } catch { return 'failed'; }";
    expect(outcome({ item }).printed).toBe("0m 1m 2m 3m 4m 5m");
  });

  it("overflow the stack at about the same depth in every thread", () => {
    const item =
      "const down = (n) => n && 1 + down(n - 1); try { down(30_000); return 'deep'; } catch { down(5000); }";
    expect(outcome({ item }).printed).toMatch(/^0m 1. 2. 3. 4w 5w$/);
  });

  it.each([
    ["throws", "throw new Error('only here')"],
    ["exits", "process.exit(7)"],
    ["leaves a rejection unhandled", "void Promise.reject(new Error('only here'))"],
  ])("finish if a worker %s", (_, fault) => {
    expect(outcome({ item: `if (!isMainThread && index === 3) ${fault};` })).toEqual({
      status: 0,
      stderr: "",
      printed: "0m 1m 2m 3m 4w 5w",
    });
  });

  it.each([
    ["waits for ever", "await new Promise(() => setInterval(() => {}, 1000))"],
    ["loops for ever", "for (;;);"],
  ])("finish with a warning if a worker %s", (_, fault) => {
    const item = `if (!isMainThread && index === 3) ${fault};`;
    expect(outcome({ item, time: JUMPING })).toEqual({
      status: 0,
      stderr: "A worker did not end. Pass --jobs 1 if a module must load only once\n",
      printed: "0m 1m 2m 3m 4w 5w",
    });
  });

  it.each(["load", "item"])("do not terminate a worker that imports in its %s", (place) => {
    const compiler = pathToFileURL(createRequire(import.meta.url).resolve("ts-morph")).href;
    const code = `if (!isMainThread) {
      release(workerData.setup);
      while (Atomics.load(workerData.counters, 0) < 6);
      await import(${JSON.stringify(compiler)});
      (await import("node:fs")).writeSync(2, "imported");
    }`;
    expect(outcome({ [place]: code })).toEqual({
      status: 0,
      stderr: "imported",
      printed: expect.stringMatching(/^0m 1m 2m 3m 4m 5.$/),
    });
  });

  it("do not wait for a timer that a module leaves in a worker", () => {
    const load = "if (!isMainThread) setInterval(() => {}, 1000);";
    expect(outcome({ load })).toMatchObject({ status: 0, stderr: "" });
  });

  it("fail at the first failing item, though a worker met a later one first", () => {
    const item = "if (index === 2 || index === 4) throw new Error(`item ${index} failed`);";
    const { status, stderr, printed } = outcome({ item });
    expect([status, printed]).toEqual([1, "0m 1m"]);
    expect(stderr).toContain("item 2 failed");
    expect(stderr).not.toContain("item 4 failed");
  });

  it("exit as one job does if an item never settles", () => {
    const item = "if (index === 3) await new Promise(() => {});";
    expect(outcome({ item })).toMatchObject({ status: 13, printed: "0m 1m 2m" });
  });

  it("warn of a worker that cannot load, and finish", () => {
    expect(outcome({ load: "if (!isMainThread) throw new Error('the port is in use');" })).toEqual({
      status: 0,
      stderr: "Running with fewer jobs, since a worker cannot start: the port is in use\n",
      printed: "0m 1m 2m 3m 4m 5m",
    });
  });

  it("end at Ctrl+C while all threads are busy", async () => {
    const item = "if (index === 1 || index === 3) for (;;);";
    const child = spawn(process.execPath, [program({ item })]);
    onTestFinished(() => void child.kill("SIGKILL"));
    await once(child.stdout, "data");
    child.kill("SIGINT");
    expect(await once(child, "close")).toEqual([null, "SIGINT"]);
  });
});

/** With `MEET`, the main thread's second session waits until a worker has begun three. */
const trial = `
import { existsSync, writeFileSync } from "node:fs";
import { setTimeout } from "node:timers/promises";
import { isMainThread } from "node:worker_threads";
import { trial as checkout } from "./checkout/trial.ts";

const meeting = process.env["MEET"];
let sessions = 0;
export const trial = {
  ...checkout,
  holds: (ends) => (ends.some(({ error }) => error) ? "an order failed" : undefined),
  begin: async (setting) => {
    sessions += 1;
    if (meeting && !isMainThread && sessions === 3) writeFileSync(meeting, "");
    while (meeting && isMainThread && sessions === 2 && !existsSync(meeting)) await setTimeout(20);
    return checkout.begin(setting);
  },
};`;

it.each([
  ["simulate", ["--runs", "10", "--devices", "2", "--params", '{"item":"coffee"}']],
  ["attack", ["--only", "shop:", "--json"]],
])("the installed aura %s prints the same with one job and with two", async (name, flags) => {
  const project = temporaryFolder();
  install(project, "zod");
  cpSync("examples/02-checkout", join(project, "checkout"), { recursive: true });
  writeFileSync(join(project, "trial.ts"), trial);
  const aura = async (jobs: string, MEET: string) => {
    const command = ["node_modules/aura-choreography/aura.js", name, "trial.ts", "--jobs", jobs];
    const env = { ...process.env, MEET };
    const child = spawn(process.execPath, [...command, ...flags], { cwd: project, env });
    onTestFinished(() => void child.kill("SIGKILL"));
    const [out, [status]] = await Promise.all([text(child.stdout), once(child, "exit")]);
    return { status, out };
  };
  const one = await aura("1", "");
  expect(one).toEqual({ status: 1, out: expect.stringMatching(/Violated: |"shop:/) });
  expect(await aura("2", "met")).toEqual(one);
});
