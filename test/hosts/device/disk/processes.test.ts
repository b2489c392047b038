/** Processes that begin at once on one folder: none loses what another has. */
import { spawn } from "node:child_process";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { buildSync } from "esbuild";
import { afterAll, beforeAll, expect, test } from "vitest";

const scratch = mkdtempSync(join(tmpdir(), "aura-processes-"));
const program = join(scratch, "starter.mjs");

beforeAll(() => {
  buildSync({
    stdin: {
      contents: `import { KeyStore } from "./hosts/device/index.ts";
        import { systemEntropy, toHex } from "./runtime/index.ts";
        const [folder, at] = process.argv.slice(2);
        while (Date.now() < Number(at));
        const keys = Array.from({ length: 40 }, (_, round) => {
          const store = new KeyStore({ folder: folder + "/" + round, random: systemEntropy });
          const key = store.loadOrMake("device", () => systemEntropy(32));
          store.save("shared", systemEntropy(100_000));
          if (store.load("shared").length !== 100_000) throw new Error("half a file");
          return toHex(key);
        });
        console.log(keys.join(" "));`,
      resolveDir: process.cwd(),
    },
    bundle: true,
    format: "esm",
    platform: "node",
    outfile: program,
  });
});
afterAll(() => rmSync(scratch, { recursive: true, force: true }));

async function start(folder: string, at: number): Promise<string> {
  const child = spawn(process.execPath, [program, folder, String(at)], {
    stdio: ["ignore", "pipe", "inherit"],
  });
  let said = "";
  for await (const part of child.stdout) said += String(part);
  return said.trim();
}

test("all have the secrets of the first, and what each saves is whole", async () => {
  const at = Date.now() + 1000;
  const [first, ...others] = await Promise.all([1, 2, 3].map(() => start(scratch, at)));
  expect(first?.split(" ")).toHaveLength(40);
  expect(others).toEqual([first, first]);
}, 30_000);
