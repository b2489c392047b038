/** Runs test files with vitest, and measures them. */
import { spawnSync } from "node:child_process";
import { mkdtempSync, readFileSync, readdirSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { delimiter, dirname, join } from "node:path";
import { ed25519 } from "@noble/curves/ed25519.js";
import { isLong } from "./plan.ts";
import type { Times } from "./plan.ts";

type Environment = Readonly<Record<string, string>>;

function vitest(node: string, files: readonly string[], env: Environment): boolean {
  // Without a file, vitest would run them all.
  if (files.length === 0) return true;
  const PATH = [dirname(node), process.env["PATH"]].join(delimiter);
  const { status, error } = spawnSync(node, ["node_modules/vitest/vitest.mjs", "run", ...files], {
    stdio: "inherit",
    env: { ...process.env, ...env, PATH },
  });
  if (error !== undefined) throw new Error(`${node} cannot be started: ${error.message}`);
  return status === 0;
}

/** Returns whether all files pass. The long ones run on `NODE_24` if that is set, because it needs less CPU. */
export function run(files: readonly string[], env: Environment = {}): boolean {
  const node24 = process.env["NODE_24"] ?? "";
  if (node24 === "") return vitest(process.execPath, files, env);
  const short = files.filter((file) => !isLong(file));
  const verdicts = [
    vitest(process.execPath, short, env),
    vitest(node24, files.filter(isLong), env),
  ];
  return !verdicts.includes(false);
}

/** The milliseconds of a fixed computation, which tell how fast this machine is. */
function yardstick(): number {
  const key = new Uint8Array(32);
  const attempts = Array.from({ length: 10 }, () => {
    const start = performance.now();
    for (let count = 0; count < 100; count += 1) ed25519.sign(key, key);
    return performance.now() - start;
  });
  return Math.min(...attempts);
}

/**
 * Returns the seconds that the files would take on a machine whose yardstick is `reference`, or `undefined` if one
 * fails. A test may not be skipped for a missing program, since its file would then seem faster than it is in CI.
 */
export function measure(files: readonly string[], reference: number): Times | undefined {
  const scale = reference / yardstick();
  const folder = mkdtempSync(join(tmpdir(), "aura-times-"));
  // The long files otherwise get more workers than cores, which slows each of them down.
  const env = { AURA_TIMES: folder, REQUIRE_TOOLS: "1", VITEST_MAX_WORKERS: "2" };
  try {
    if (!run(files, env)) return undefined;
    const entries = readdirSync(folder).flatMap((name) =>
      Object.entries(JSON.parse(readFileSync(join(folder, name), "utf8")) as Times),
    );
    return Object.fromEntries(
      entries.map(([file, seconds]) => [file, Math.ceil(seconds * scale * 10) / 10]),
    );
  } finally {
    rmSync(folder, { recursive: true });
  }
}
