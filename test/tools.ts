/** Programs that some tests need. Without one its tests are reported as skipped, or fail under `REQUIRE_TOOLS=1`. */
import { existsSync } from "node:fs";
import { delimiter, join } from "node:path";
import { test } from "vitest";

export function findProgram(...names: readonly string[]): string | undefined {
  const folders = (process.env["PATH"] ?? "").split(delimiter);
  return names.flatMap((name) => folders.map((folder) => join(folder, name))).find(existsSync);
}

export function testWith(...programs: readonly (string | undefined)[]) {
  return programs.includes(undefined) && process.env["REQUIRE_TOOLS"] !== "1" ? test.skip : test;
}
