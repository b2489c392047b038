/** What `aura new` writes beside a protocol. That it compiles and runs: test/package/first-day.long.test.ts. */
import { afterEach, beforeEach, expect, it } from "vitest";
import { workbench } from "../codegen/workbench.ts";
import type { Workbench } from "../codegen/workbench.ts";

let bench: Workbench;
beforeEach(() => {
  bench = workbench();
});
afterEach(() => bench.close());

const manifest = (scripts: object) => JSON.stringify({ name: "app", scripts, type: "module" });
const built = () => (JSON.parse(bench.read("package.json")) as { scripts: object }).scripts;

it("gives the project a build that generates first, so that no old script is compiled", async () => {
  bench.write("package.json", manifest({ test: "node test.js" }));
  const { code, out } = await bench.aura("new", "poll");
  expect(code).toBe(0);
  expect(built()).toEqual({ test: "node test.js", build: "aura generate && tsc" });
  expect(out.at(-1)).toBe(
    "Next: npm run build, then node dist/poll/test.js and node dist/poll/main.js",
  );
});

it("leaves a build that is there alone, and says what it lacks", async () => {
  bench.write("package.json", manifest({ build: "vite build" }));
  const { out } = await bench.aura("new", "poll");
  expect(built()).toEqual({ build: "vite build" });
  expect(out.at(-2)).toContain('Start your build with "aura generate"');
});

it("writes into a source folder, with imports that Node's type stripping resolves", async () => {
  const compilerOptions = { rootDir: "src", outDir: "out", rewriteRelativeImportExtensions: true };
  bench.write("package.json", manifest({}));
  bench.write("tsconfig.json", JSON.stringify({ compilerOptions, include: ["src"] }));
  const { out } = await bench.aura("new", "src/poll");
  expect(out.at(-1)).toContain("node out/poll/main.js");
  expect(bench.read("src/poll/main.ts")).toContain('"./generated/poll.protocol.ts"');
});

it.each([
  ["module", 'set "outDir": "dist" in tsconfig.json'],
  ["commonjs", 'set "outDir": "dist" in tsconfig.json and "type": "module" in package.json'],
])("says how to keep .js files out of the sources of a %s project", async (type, advice) => {
  const compilerOptions = { module: "nodenext", verbatimModuleSyntax: true };
  bench.write("package.json", JSON.stringify({ type }));
  bench.write("tsconfig.json", JSON.stringify({ compilerOptions }));
  const { out } = await bench.aura("new", "poll");
  expect(out.at(-2)).toBe(`To keep .js files out of your sources, ${advice}`);
});

it("follows the reference of a tsconfig.json without sources", async () => {
  bench.write("tsconfig.json", '{ "files": [], "references": [{ "path": "./app.json" }] }');
  bench.write("app.json", '{ "compilerOptions": { "noEmit": true }, "include": ["src"] }');
  expect((await bench.aura("new", "src/poll")).out.at(-1)).toContain("npx tsx src/poll/main.ts");
});

it("refuses a folder whose scripts would never be regenerated", async () => {
  expect((await bench.aura("new", "dist")).errors.join()).toContain("skips folders named dist");
});
