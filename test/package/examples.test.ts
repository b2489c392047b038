/** The examples compile in a new project when copied as examples/README.md describes. Reads dist/. */
import { mkdirSync, mkdtempSync, readFileSync, readdirSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { afterAll, expect, it } from "vitest";
import { root } from "../tidy/source.ts";
import { install, run, tsc } from "./project.ts";

const guide = readFileSync(join(root, "examples/README.md"), "utf8");
const sources = readdirSync(join(root, "examples"), { recursive: true, encoding: "utf8" })
  .filter((file) => file.endsWith(".ts") && !file.includes("/generated/"))
  // A project of its own, which test/examples/notes copies and compiles.
  .filter((file) => !file.startsWith("15-notes/"))
  .map((file) => ({ file, text: readFileSync(join(root, "examples", file), "utf8") }));

const project = mkdtempSync(join(tmpdir(), "aura-examples-"));
afterAll(() => rmSync(project, { recursive: true, force: true }));

it("the guide names every package that an example imports", () => {
  const packages = sources.flatMap(({ text }) =>
    [...text.matchAll(/ from "(?!\.|node:|aura-choreography)((?:@[\w-]+\/)?[\w-]+)/g)].map(([, name]) => name),
  );
  expect(packages).toContain("@noble/hashes");
  expect(packages.filter((name) => !guide.includes(`\`${name}\``))).toEqual([]);
});

it("copied examples generate and compile", { timeout: 300_000 }, () => {
  install(project);
  for (const { file, text } of sources) {
    mkdirSync(dirname(join(project, file)), { recursive: true });
    writeFileSync(join(project, file), text);
  }
  const compilerOptions = {
    module: "nodenext",
    lib: ["es2023", "dom"],
    types: ["node"],
    strict: true,
    skipLibCheck: true,
    rewriteRelativeImportExtensions: true,
    noEmit: true,
  };
  writeFileSync(join(project, "tsconfig.json"), JSON.stringify({ compilerOptions }));
  const generated = run(project, "node_modules/aura-choreography/aura.js", "generate");
  expect(generated).toMatchObject({ status: 0, stderr: "" });
  expect(tsc("typescript", project)).toBe("");
});
