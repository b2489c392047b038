/** The time from saving one contract to the report of `aura generate --watch`, among few and among many. */
import { spawn } from "node:child_process";
import { once } from "node:events";
import {
  existsSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { createInterface } from "node:readline";
import { setTimeout } from "node:timers/promises";
import { ownFolder, releaseFolder } from "./checkouts.ts";
import { median } from "./timing.ts";

const EDITS = 9;
/** Lets the watcher finish with the events of its own writes, which count as an edit's CPU time. */
const PAUSE_MS = 250;

export async function benchWatch(print: (line: string) => void): Promise<void> {
  const release = releaseFolder(print);
  const checkouts = {
    "this build": ownFolder,
    ...(release !== undefined && { BENCH_RELEASE: release }),
  };
  for (const [name, checkout] of Object.entries(checkouts)) {
    const [few, many] = [await timeEdits(checkout, 5), await timeEdits(checkout, 50)];
    for (const kind of ["wall", "CPU"] as const) {
      const ratio = (many[kind] / few[kind]).toFixed(2);
      print(
        `${name}, ${kind}: ${few[kind].toFixed(0)} ms among 5, ${many[kind].toFixed(0)} ms among 50 (${ratio}×)`,
      );
    }
  }
}

function contract(number: number, minutes: number): string {
  return `import { choreography, one } from "aura-choreography/dsl";
import * as z from "zod";
import { MAX } from "../limits.js";
export const deal = choreography("deal-${number}", { roles: { buyer: one, shop: one }, session: "Ask . Quote . Agree", within: "${minutes}m" })
  .send("Ask", { by: "buyer", to: "shop", schema: z.string() })
  .send("Quote", { by: "shop", to: "buyer", schema: z.int().max(MAX), payload: ({ Ask }) => Ask.length })
  .send("Agree", { by: "buyer", to: "shop", schema: z.boolean() })
  .returns("Agree");
`;
}

/** Returns the median times of an edit, in a project of `count` contracts. */
async function timeEdits(checkout: string, count: number): Promise<Record<"wall" | "CPU", number>> {
  const cwd = mkdtempSync(join(tmpdir(), "aura-bench-"));
  const write = (path: string, text: string): void => {
    mkdirSync(dirname(join(cwd, path)), { recursive: true });
    writeFileSync(join(cwd, path), text);
  };
  write("package.json", '{ "type": "module" }');
  write("tsconfig.json", '{ "compilerOptions": { "module": "nodenext" } }');
  write("src/limits.ts", "export const MAX = 1000;");
  for (let at = 0; at < count; at += 1) write(`src/${at}/choreography.ts`, contract(at, 1));
  mkdirSync(join(cwd, "node_modules"));
  symlinkSync(join(checkout, "node_modules/zod"), join(cwd, "node_modules/zod"), "junction");
  const words = [join(checkout, "dist/cli/main.js"), "generate", "--watch"];
  const watcher = spawn(process.execPath, words, { cwd, stdio: ["ignore", "pipe", "inherit"] });
  const exit = once(watcher, "exit");
  const lines = createInterface(watcher.stdout)[Symbol.asyncIterator]();
  try {
    await untilReport(lines);
    await setTimeout(PAUSE_MS);
    const [wall, cpu]: [number[], number[]] = [[], []];
    for (let edit = 0; edit < EDITS; edit += 1) {
      const [start, used] = [performance.now(), cpuMsOf(watcher.pid)];
      write("src/0/choreography.ts", contract(0, edit + 2));
      await untilReport(lines);
      wall.push(performance.now() - start);
      await setTimeout(PAUSE_MS);
      cpu.push(cpuMsOf(watcher.pid) - used);
    }
    return { wall: median(wall), CPU: median(cpu) };
  } finally {
    watcher.kill();
    await exit;
    rmSync(cwd, { recursive: true });
  }
}

async function untilReport(lines: AsyncIterator<string>): Promise<void> {
  const { done, value } = await lines.next();
  if (done === true) throw new Error("aura generate --watch has ended");
  if (value !== "Watching for changes") await untilReport(lines);
}

/** The CPU time of a process, which Linux counts in ticks of 10 ms; NaN on other systems. */
function cpuMsOf(pid: number | undefined): number {
  const path = `/proc/${pid}/stat`;
  if (!existsSync(path)) return Number.NaN;
  const [user, system] = readFileSync(path, "utf8")
    .replace(/^.*\) /, "")
    .split(" ")
    .slice(11);
  return (Number(user) + Number(system)) * 10;
}
