/**
 * The programs of the tutorial and the guides, each page in a new project with the packed package. A block marked
 * `mts NAME.ts` is a file, and one marked `text NAME.js` is what that program prints. `diff NAME.ts` is a
 * mistake, whose error is in the next `text tsc`. `sh run` is an `npx` command that must succeed, and
 * `text aura` a part of what it prints. Reads dist/.
 */
import { execFile } from "node:child_process";
import { mkdirSync, mkdtempSync, readFileSync, readdirSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { basename, join } from "node:path";
import { promisify } from "node:util";
import { afterAll, beforeAll, expect, it } from "vitest";
import manifest from "../../package.json" with { type: "json" };
import { aura } from "../codegen/workbench.ts";
import { sampledVersions, versions } from "../messages/compilers.ts";
import { install, tsc, unwrapped } from "./project.ts";

const folder = mkdtempSync(join(tmpdir(), "aura-guides-"));
beforeAll(() => install(folder, "zod", "tsd"));
afterAll(() => rmSync(folder, { recursive: true, force: true }));

// test/install builds the Next.js guide.
const guides = readdirSync("docs/guides")
  .filter((name) => name.endsWith(".md") && name !== "nextjs.md")
  .map((name) => `docs/guides/${name}`);

const commands: Readonly<Record<string, string>> = {
  aura: join(manifest.name, manifest.bin.aura),
  tsd: "tsd/dist/cli.js",
};

function node(project: string, ...args: readonly string[]) {
  // On Node 24, automerge-repo's throttle causes this warning whenever a call comes late.
  const quiet = "--disable-warning=TimeoutNegativeWarning";
  return promisify(execFile)(process.execPath, [quiet, ...args], {
    cwd: project,
    timeout: 180_000,
  });
}

/** What `check` returns while `diff` is applied to the file. */
function withDiff(path: string, diff: string, check: () => string): string {
  const original = readFileSync(path, "utf8");
  const without = (lines: RegExp) => diff.replaceAll(lines, "").replaceAll(/^./gm, "");
  writeFileSync(path, original.replace(without(/^\+.*\n/gm), without(/^-.*\n/gm)));
  const result = check();
  writeFileSync(path, original);
  return result;
}

/** Adds the `exclude` that a page tells its reader to put into tsconfig.json. */
function addExclude(project: string, page: string): void {
  const exclude = /`("exclude": .*?)`/.exec(readFileSync(page, "utf8"))?.[1];
  const path = join(project, "tsconfig.json");
  if (exclude !== undefined)
    writeFileSync(path, readFileSync(path, "utf8").replace("{", `{ ${exclude},`));
}

it.each(guides)("%s begins with a program and its output", (page) => {
  const [opening] = readFileSync(page, "utf8").split(/^## /m);
  expect(opening).toMatch(/^```text \S+\.js$/m);
});

it.each([
  ...sampledVersions.map((version) => ["docs/learn/tutorial.md", version] as const),
  ...guides.map((page) => [page, "7.0"] as const),
])("%s prints what it says, on TypeScript %s", { timeout: 360_000 }, async (page, version) => {
  const project = join(folder, `${basename(page, ".md")}-${version}`);
  mkdirSync(project);
  tsc(versions[version], project, ["--init", "--types", "node"]);
  addExclude(project, page);
  const blocks = readFileSync(page, "utf8").matchAll(/```(mts|text|js|diff|sh) (\S+)\n(.*?)```/gs);
  let compiled = false;
  let errors = "";
  let printed = "";
  // A choreography may come before the files that it imports.
  const ungenerated: string[] = [];
  const generate = async () => {
    for (const file of ungenerated.splice(0))
      expect(await aura(project, ["generate", file])).toMatchObject({ code: 0, errors: [] });
  };
  const compile = () => {
    if (!compiled) expect(tsc(versions[version], project)).toBe("");
    compiled = true;
  };
  for (const [, language, file = "", text = ""] of blocks) {
    if (language !== "mts") await generate();
    if (language === "mts") {
      compiled = false;
      writeFileSync(join(project, file), text);
      if (/^export const \w+ = choreography\(/m.test(text)) ungenerated.push(file);
    } else if (language === "js") {
      // An excerpt of a generated file.
      expect(unwrapped(readFileSync(join(project, file), "utf8"))).toContain(unwrapped(text));
    } else if (language === "diff") {
      compiled = false;
      errors = withDiff(join(project, file), text, () => tsc(versions[version], project));
    } else if (language === "sh") {
      if (file !== "run") continue;
      const [, name = "", ...args] = text.trim().split(" ");
      const command = join(folder, "node_modules", commands[name] ?? name);
      printed = (await node(project, command, ...args)).stdout;
    } else if (file === "aura") {
      expect(printed.replaceAll(/ +/g, " ")).toContain(text.replaceAll(/ +/g, " "));
    } else if (file === "tsc") {
      expect(errors.slice(0, text.length)).toBe(text);
    } else {
      compile();
      expect(await node(project, file)).toMatchObject({ stdout: text, stderr: "" });
    }
  }
  await generate();
  compile();
});
