/** The package as its users get it. Reads dist/, which `npm run build` makes. */
import { execFileSync } from "node:child_process";
import { readFileSync, statSync } from "node:fs";
import { join, relative } from "node:path";
import { ts } from "ts-morph";
import { describe, expect, it } from "vitest";
import { compile, openProject } from "../../codegen/compile.ts";
import { findChoreographies } from "../../codegen/generate.ts";
import manifest from "../../package.json" with { type: "json" };
import { publishedFolders, root } from "../tidy/source.ts";
import { tarball } from "./project.ts";

/** Output of Node, run in the repository; a failure throws with what it wrote. */
function node(...args: readonly string[]): string {
  return execFileSync(process.execPath, args, { cwd: root, encoding: "utf8" });
}

/** Names that `aura-choreography/<folder>` exports, to a program outside of vitest. */
function exportsOf(folder: string): readonly string[] {
  const script = `console.log(Object.keys(await import("${manifest.name}/${folder}")).join("\\n"))`;
  return node("--input-type=module", "--eval", script).trim().split("\n").toSorted();
}

const project = openProject();

/** The choreographies of `file` without their functions, and without types, which compiled ones do not have. */
function stepsIn(file: string): unknown {
  const { choreographies, problems } = compile(project.addSourceFileAtPath(join(root, file)));
  expect(problems, file).toEqual([]);
  const left = new Set(["last", "names", "place", "scripts", "text"]);
  const text = JSON.stringify(
    choreographies.map(({ global }) => global),
    (key, value: unknown) => (left.has(key) ? undefined : value),
  );
  return JSON.parse(text);
}

describe("the built package", () => {
  it("is there", () => {
    expect(statSync(join(root, "dist"), { throwIfNoEntry: false }), "npm run build").toBeDefined();
  });

  it.each([
    ["dsl", "dsl"],
    ["codegen", "codegen"],
    ["runtime", "runtime"],
    ["protocols", "protocols"],
    ["agent", "hosts/device"],
    ["server", "hosts/server"],
    ["client", "hosts/client"],
    ["relay", "hosts/relay"],
  ])("exports %s as its sources do", async (entry, folder) => {
    const sources: object = await import(join(root, folder, "index.ts"));
    expect(exportsOf(entry)).toEqual(Object.keys(sources).toSorted());
  });

  it("is declared without the declarations of a library", () => {
    const entries = ["dsl/index", "protocols/index", "runtime/index", "runtime/node"];
    const files = [...entries, "runtime/conformance/index", "runtime/schema"].map((entry) =>
      join(root, "dist", `${entry}.d.ts`),
    );
    const options = { module: ts.ModuleKind.NodeNext, noLib: true, types: [] };
    const read = ts.createProgram(files, options).getSourceFiles();
    const libraries = read.filter(({ fileName }) => fileName.includes("/node_modules/"));
    expect(read.length).toBeGreaterThan(files.length);
    expect(libraries.map(({ fileName }) => fileName)).toEqual([]);
  });

  it("has choreographies that the generator reads as it reads their sources", () => {
    const sources = findChoreographies(join(root, "protocols")).map((path) => relative(root, path));
    expect(sources.length).toBeGreaterThan(8);
    for (const source of sources) {
      const compiled = join("dist", source.replace(/ts$/, "js"));
      expect(stepsIn(compiled), source).toEqual(stepsIn(source));
    }
  });

  it("exports its manifest", () => {
    const script = `console.log(import.meta.resolve("${manifest.name}/package.json"))`;
    expect(node("--input-type=module", "--eval", script)).toContain("/package.json");
  });

  it("has the command aura", () => {
    const path = join(root, manifest.bin.aura);
    expect(readFileSync(path, "utf8")).toMatch(/^#!\/usr\/bin\/env node\n/);
    expect(node(path, "--help")).toMatch(/^Usage: aura /);
  });

  it("brings its build, its licence and its documents, and nothing else", () => {
    const listing = execFileSync("tar", ["-tzf", tarball()], { encoding: "utf8" });
    const files = listing
      .replaceAll(/^package\//gm, "")
      .trim()
      .split("\n");
    const tops = files.map((path) => path.split("/").slice(0, path.startsWith("dist/") ? 2 : 1));
    expect(new Set(tops.map((top) => top.join("/")))).toEqual(
      new Set([
        ...[
          "CHANGELOG.md",
          "CONTRIBUTING.md",
          "LICENSE",
          "README.md",
          "aura.js",
          "docs",
          "examples",
          "package.json",
        ],
        ...[...publishedFolders, "cli", "index.js", "index.d.ts"].map((folder) => `dist/${folder}`),
      ]),
    );
  });
});
