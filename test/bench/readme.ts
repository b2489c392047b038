/** The README's programs, as printed. */
import { execFileSync } from "node:child_process";
import { mkdirSync, mkdtempSync, readFileSync, realpathSync } from "node:fs";
import { rmSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { firstLoad } from "./first-load.ts";
import type { FirstLoad } from "./first-load.ts";

/** @param info the text after the block's opening fence */
export function readmeBlock(root: string, info: string): string {
  const readme = readFileSync(join(root, "README.md"), "utf8");
  const [, text] = new RegExp(`\`\`\`${info}\n(.*?)\`\`\``, "s").exec(readme) ?? [];
  if (text === undefined) throw new Error(`README.md has no block of ${info}`);
  return text;
}

/** Bundles the client with Zod, in a project that links to the built checkout `root`. */
export async function readmeClient(
  root: string,
  contract: string = readmeBlock(root, "ts"),
): Promise<FirstLoad> {
  const cwd = realpathSync(mkdtempSync(join(tmpdir(), "aura-bench-")));
  try {
    mkdirSync(join(cwd, "node_modules"));
    symlinkSync(root, join(cwd, "node_modules/aura-choreography"), "junction");
    symlinkSync(join(root, "node_modules/zod"), join(cwd, "node_modules/zod"), "junction");
    writeFileSync(join(cwd, "sale.ts"), contract);
    writeFileSync(join(cwd, "client.ts"), readmeBlock(root, "mts client.ts"));
    execFileSync(process.execPath, [join(root, "aura.js"), "generate", "sale.ts"], { cwd });
    return await firstLoad(cwd, { entryPoints: { stdin: "client.ts" } });
  } finally {
    rmSync(cwd, { recursive: true });
  }
}
