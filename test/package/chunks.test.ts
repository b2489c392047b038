/** Node loads the package from a few shared chunks, and bundlers from its separate modules. Reads dist/. */
import { execFileSync } from "node:child_process";
import { mkdirSync, mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { build } from "esbuild";
import { describe, expect, it, onTestFinished } from "vitest";
import type { GenerateReport } from "../../codegen/index.ts";
import manifest from "../../package.json" with { type: "json" };
import { root } from "../tidy/source.ts";

const entries = Object.entries(manifest.exports).flatMap(([subpath, target]) =>
  typeof target === "string" ? [] : [{ name: manifest.name + subpath.slice(1), ...target }],
);

/** The JSON that a program prints. */
function printed(program: string): unknown {
  const words = ["--input-type=module", "--eval", program];
  return JSON.parse(execFileSync(process.execPath, words, { cwd: root, encoding: "utf8" }));
}

describe("in Node", () => {
  it.each([
    ["aura-choreography", 100],
    ["aura-choreography/server", 70],
    ["aura-choreography/dsl", 15],
  ])("%s loads at most %i of the package's files", (name, most) => {
    const files = printed(`
      import { Session } from "node:inspector";
      await import("${name}");
      const [session, urls] = [new Session(), []];
      session.connect();
      session.on("Debugger.scriptParsed", ({ params }) => urls.push(params.url));
      session.post("Debugger.enable");
      const dist = new URL("dist/", import.meta.resolve("${manifest.name}/package.json")).href;
      console.log(JSON.stringify(urls.filter((url) => url.startsWith(dist)).map((url) => url.slice(dist.length))));`) as string[];
    expect(files.length).toBeGreaterThan(0);
    expect(files.length).toBeLessThanOrEqual(most);
    expect(files.filter((file) => !file.startsWith("node/"))).toEqual([]);
  });

  it("the entry points have the modules' exports, with their names, and share the same values", () => {
    // Each export is described by its function name, and by the first export that has the same value.
    const [chunks, modules] = printed(`
      async function exportsOf(specifiers) {
        const [values, rows] = [[], []];
        for (const specifier of specifiers)
          for (const [name, value] of Object.entries(await import(specifier)))
            rows.push([name, value?.name, values.push(value) && values.indexOf(value)]);
        return rows;
      }
      console.log(JSON.stringify([
        await exportsOf(${JSON.stringify(entries.map((entry) => entry.name))}),
        await exportsOf(${JSON.stringify(entries.map((entry) => entry.module))}),
      ]));`) as [unknown[], unknown[]];
    expect(chunks.length).toBeGreaterThan(300);
    expect(chunks).toEqual(modules);
  });

  it("a stack trace names the functions, and a line of readable code", () => {
    const { stack, line } = printed(`
      import { readFileSync } from "node:fs";
      import { serve } from "aura-choreography/server";
      try {
        serve(undefined, {});
      } catch ({ stack }) {
        const [, url, at] = /at serve \\((file:.*):(\\d+):\\d+\\)/.exec(stack);
        console.log(JSON.stringify({ stack, line: readFileSync(new URL(url), "utf8").split("\\n")[at - 1] }));
      }`) as { stack: string; line: string };
    expect(stack).toContain("/dist/node/");
    expect(line.length).toBeLessThan(200);
  });

  it("the generator finds the built-in protocols that a choreography calls", () => {
    const cwd = mkdtempSync(join(tmpdir(), "aura-chunks-"));
    onTestFinished(() => rmSync(cwd, { recursive: true }));
    mkdirSync(join(cwd, "node_modules"));
    symlinkSync(root, join(cwd, "node_modules", manifest.name));
    const page = readFileSync(join(root, "docs/internals/protocols/locking.md"), "utf8");
    writeFileSync(
      join(cwd, "choreography.ts"),
      /## In a choreography[^]*?```ts\n([^]*?)```/.exec(page)?.[1] ?? "",
    );
    const { refused, outcomes } = printed(`
      import { generate } from "aura-choreography/codegen";
      console.log(JSON.stringify(generate(${JSON.stringify({ cwd })})));`) as GenerateReport;
    expect(refused).toEqual([]);
    expect(outcomes).toContainEqual({ path: "generated/rename.writer.ts", status: "written" });
  });
});

it.each(["browser", "node"] as const)("a bundle for %s has no chunk", async (platform) => {
  const { metafile } = await build({
    stdin: { contents: `export * from "aura-choreography/client";`, resolveDir: root },
    absWorkingDir: root,
    bundle: true,
    write: false,
    metafile: true,
    format: "esm",
    platform,
  });
  const files = Object.keys(metafile.inputs);
  expect(files).toContain("dist/hosts/client/index.js");
  expect(files.filter((file) => file.startsWith("dist/node/"))).toEqual([]);
});
