/** Runs programs as a user's shell would. */
import { execFile, spawn } from "node:child_process";
import { once } from "node:events";
import { expect, onTestFinished } from "vitest";

const env = {
  ...Object.fromEntries(
    Object.entries(process.env).filter(
      ([name]) => !/^(?:VITEST|NODE_ENV$|TEST$|FORCE_COLOR$)/.test(name),
    ),
  ),
  NO_COLOR: "1",
  DO_NOT_TRACK: "1",
  NEXT_TELEMETRY_DISABLED: "1",
  DENO_NO_UPDATE_CHECK: "1",
};

export function run(cwd: string, program: string, ...args: readonly string[]): Promise<string> {
  return new Promise((resolve, reject) => {
    const child = execFile(program, args, { cwd, env }, (error, stdout) =>
      error === null ? resolve(stdout) : reject(new Error(`${error.message}\n${stdout}`)),
    );
    child.stdin?.end();
  });
}

export interface Started {
  readonly output: () => string;
  readonly prints: (text: string) => Promise<void>;
  readonly kill: () => Promise<void>;
}

/** The program and its children end with the test. */
export function start(cwd: string, program: string, ...args: readonly string[]): Started {
  const child = spawn(program, args, { cwd, env, detached: true });
  const closed = once(child, "close");
  let output = "";
  for (const stream of [child.stdout, child.stderr]) stream.on("data", (text) => (output += text));
  const kill = async (): Promise<void> => {
    if (child.pid !== undefined && (child.exitCode ?? child.signalCode) === null)
      process.kill(-child.pid, "SIGKILL");
    await closed;
  };
  onTestFinished(async ({ task }) => {
    await kill();
    if (task.result?.state === "fail") console.error(output);
  });
  return {
    kill,
    output: () => output,
    prints: async (text) => {
      await expect.poll(() => output, { timeout: 60_000 }).toContain(text);
    },
  };
}
