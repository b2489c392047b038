/** The stored fixtures, unpacked for one test. */
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { onTestFinished } from "vitest";
import { unpack } from "./tools/archive.ts";

export function unpacked(format: number): string {
  const folder = mkdtempSync(join(tmpdir(), "aura-compat-"));
  onTestFinished(() => rmSync(folder, { recursive: true, force: true, maxRetries: 5 }));
  unpack(new URL(`fixtures/format-${format}.json.br`, import.meta.url), folder);
  return folder;
}
