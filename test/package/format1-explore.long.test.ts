import { spawnSync } from "node:child_process";
import { mkdirSync, symlinkSync, writeFileSync } from "node:fs";
import { dirname, join, resolve } from "node:path";
import { expect, it } from "vitest";
import { temporaryFolder } from "../hosts/relay/harness.ts";
import impure from "../compat/fixtures/format-1-impure.json" with { type: "json" };

it("explores the scripts of version 0.1, although a later rule refuses their helper's clock", () => {
  const cwd = temporaryFolder();
  for (const [path, text] of Object.entries({
    ...impure,
    "tsconfig.json": "{}",
    "package.json": '{ "type": "module" }',
  })) {
    mkdirSync(dirname(join(cwd, path)), { recursive: true });
    writeFileSync(join(cwd, path), text);
  }
  mkdirSync(join(cwd, "node_modules"));
  symlinkSync(resolve("."), join(cwd, "node_modules/aura-choreography"), "junction");
  const aura = (...args: string[]) =>
    spawnSync(process.execPath, [resolve("aura.js"), ...args], { cwd, encoding: "utf8" });
  expect(aura("check", "p/choreography.ts").status).toBe(1);
  const { status, stderr } = aura("explore", "p", "--out", "page.html");
  expect([status, stderr.includes("incomplete")]).toEqual([0, false]);
});
