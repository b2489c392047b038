/**
 * Stores what the manual of this build shows, as the guard of the next release's API: its names, its programs with the
 * scripts that this generator writes for them, and the lessons.
 */
import { execFileSync } from "node:child_process";
import { existsSync, mkdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { pack } from "./archive.ts";
import { readApi } from "./declarations.ts";
import { commandNames, shownNames } from "./names.ts";
import { programProject } from "./program-project.ts";
import type { ProgramRun } from "./program-project.ts";

const RELEASE = "test/compat/release";
/** The lessons that are servers. They are compiled, but not run. */
const SERVERS = /^examples\/(?:16-web-escrow|17-expenses|21-booking)\//;

const project = programProject();
const programs = join(project.folder, "programs");
const shipped = execFileSync("git", ["ls-files", "README.md", "docs", "examples"], {
  encoding: "utf8",
})
  .trim()
  .split("\n");
const pages = shipped.filter((path) => path.endsWith(".md"));
const read = (path: string): string => readFileSync(path, "utf8");
const runs: ProgramRun[] = [];
const choreographies: string[] = [];

function write(path: string, code: string): void {
  mkdirSync(dirname(join(programs, path)), { recursive: true });
  writeFileSync(join(programs, path), code);
}

/** The blocks of a page are the files of one folder. A block `text NAME.js` is what `NAME.ts` prints. */
function writeBlocks(page: string): void {
  const text = read(page);
  const folder = `manual/${page.replace(/\.md$/, "").replaceAll("/", "-")}`;
  for (const block of text.matchAll(/^ *```(m?ts|tsx|text)\b *(\S*)\n(.*?)^ *```/gms)) {
    const [, language, info = "", code = ""] = block;
    if (language === "text") {
      if (info.endsWith(".js"))
        runs.push({ file: `${folder}/${info.slice(0, -2)}ts`, output: code });
      continue;
    }
    // A type test has deliberate errors.
    if (info.endsWith(".test-d.ts")) continue;
    const line = text.slice(0, block.index).split("\n").length;
    const declared = /^export const (\w+) = choreography\(/m.exec(code)?.[1];
    const unnamed = `${declared ?? `line-${line}`}.${language === "tsx" ? "tsx" : "ts"}`;
    const path = `${folder}/${/\.tsx?$/.test(info) ? info : unnamed}`;
    write(path, code);
    if (declared !== undefined) choreographies.push(join(programs, path));
    if (info === "run") runs.push({ file: path });
  }
}

/** Removes the files that do not compile by themselves, such as excerpts, and then those that import them. */
function removeRefused(): void {
  const errors = new Map(
    project
      .compile()
      .toReversed()
      .map(({ file, text }) => [file, text]),
  );
  for (const [file, text] of errors) {
    if (!file.startsWith("programs/")) throw new Error(`${file}: ${text}`);
    console.warn(`Left out ${file}: ${text}`);
    rmSync(join(project.folder, file));
  }
  if (errors.size > 0) removeRefused();
}

/** The words in the code of the lessons and the manual. */
function shownWords(): ReadonlySet<string> {
  const code = shipped
    .filter((path) => /\.(?:md|tsx?)$/.test(path))
    .filter((path) => !/\/(?:generated|frozen)\//.test(path))
    .flatMap((path) =>
      path.endsWith(".md")
        ? (read(path).match(
            /^ *```.*?^ *```|^#{2,3} (?:class|function|type|const|default) \w+|`[^`\n]+`/gms,
          ) ?? [])
        : read(path).replaceAll(/\/\*.*?\*\/|\/\/ [^\n]*/gs, ""),
    );
  return new Set(code.join(" ").match(/\w+/g));
}

try {
  for (const path of shipped.filter((each) => /\.tsx?$|\/aura-frozen\.json$/.test(each))) {
    if (path.endsWith(".test-d.ts")) continue;
    write(path, read(path));
    if (/^docs\/|^examples\/\d[^/]*\/main\.ts$/.test(path) && !SERVERS.test(path))
      runs.push({ file: path });
  }
  for (const page of pages) writeBlocks(page);
  await project.aura("generate", ...choreographies);
  removeRefused();
  const lost = runs.filter(({ file }) => !existsSync(join(programs, file)));
  if (lost.length > 0) throw new Error(`${lost.map(({ file }) => file).join(", ")} must compile`);
  write("runs.json", JSON.stringify(runs));
  pack(programs, `${RELEASE}/programs.json.br`);
  const names = [...shownNames(await readApi(), shownWords()), ...(await commandNames())];
  writeFileSync(`${RELEASE}/names.txt`, `${names.join("\n")}\n`);
} finally {
  project.remove();
}
