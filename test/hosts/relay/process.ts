/** `aura relay` as a process that ends with the test. It needs a build. */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { expect, onTestFinished } from "vitest";

export async function relayProcess(args: readonly string[], port = "0") {
  const child = spawn(process.execPath, ["aura.js", "relay", "--port", port, ...args]);
  const exit = once(child, "exit");
  const kill = (signal: NodeJS.Signals = "SIGKILL") => (child.kill(signal), exit);
  onTestFinished(async () => void (await kill()));
  let errors = "";
  child.stderr.on("data", (data) => (errors += String(data)));
  const output = String(
    await Promise.race([once(child.stdout, "data"), once(child.stderr, "data")]),
  );
  expect(output).toContain("Devices reach");
  return { url: /wss?:\S+/.exec(output)?.[0] ?? "", kill, errors: () => errors };
}
