/** In a Next.js project, generated imports have no extension. `test/install/` builds one. */
import { afterEach, beforeEach, expect, it } from "vitest";
import { rightSource, workbench } from "./workbench.ts";
import type { Workbench } from "./workbench.ts";

const compilerOptions = { module: "esnext", moduleResolution: "bundler", noEmit: true };
const next = { dependencies: { next: "16" } };

let bench: Workbench;
const configure = (file: string, value: object) => bench.write(file, JSON.stringify(value));
const scripts = () =>
  bench
    .list("generated")
    .map((file) => bench.read(`generated/${file}`))
    .join("");

beforeEach(async () => {
  bench = workbench();
  configure("tsconfig.json", { compilerOptions });
  // The first write adds parts.ts.
  bench.write("choreography.ts", rightSource);
  bench.write("choreography.ts", rightSource.replace("parts.ts", "parts.js"));
  await bench.aura("generate");
});
afterEach(() => bench.close());

it("regenerates scripts with .js with no other change", async () => {
  const before = scripts();
  expect(before).toContain('"../parts.js"');
  configure("package.json", next);
  expect(await bench.aura("generate", "--check")).toMatchObject({ code: 1 });
  await bench.aura("generate");
  expect(scripts()).toBe(before.replaceAll('.js"', '"'));
  expect(await bench.aura("generate", "--check")).toMatchObject({ code: 0 });
});

it.each<[string, Record<string, object>]>([
  ["a project without Next.js", { "package.json": {} }],
  [
    "Node's resolution",
    { "tsconfig.json": { compilerOptions: { module: "nodenext", noEmit: true } } },
  ],
  [
    "output of tsc",
    { "tsconfig.json": { compilerOptions: { ...compilerOptions, noEmit: false } } },
  ],
  [
    "a custom server that tsc compiles to ES modules",
    {
      "package.json": { ...next, type: "module" },
      "tsconfig.server.json": { extends: "./tsconfig.json", compilerOptions: { noEmit: false } },
    },
  ],
  [
    "a custom server in a subfolder, with Node's resolution",
    {
      "package.json": { ...next, type: "module" },
      "server/tsconfig.json": { compilerOptions: { module: "nodenext", noEmit: true } },
    },
  ],
])("keeps .js for %s", async (_, files) => {
  const before = scripts();
  for (const [file, value] of Object.entries({ "package.json": next, ...files }))
    configure(file, value);
  await bench.aura("generate");
  expect(scripts()).toBe(before);
});
