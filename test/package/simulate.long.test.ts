/** `aura simulate` as it is built: a protocol in TypeScript, run by Node alone. */
import { execFileSync } from "node:child_process";
import { join } from "node:path";
import { expect, it } from "vitest";
import { root } from "../tidy/source.ts";

it("runs a protocol of this repository", () => {
  const args = [
    "simulate",
    "examples/09-lottery",
    "--runs",
    "2",
    "--devices",
    "2",
    "--faults",
    "none",
  ];
  const command = [join(root, "dist/cli/main.js"), ...args];
  const printed = execFileSync(process.execPath, command, { cwd: root, encoding: "utf8" });
  expect(printed).toMatch(
    /^examples\/09-lottery: 2 runs\. The roles ended with\n +4 {2}a result\n/,
  );
});
