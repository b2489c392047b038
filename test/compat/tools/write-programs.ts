/**
 * Stores a release's examples and documented programs, with the scripts that its generator writes for them.
 * Arguments: the folder of a built checkout of the release, and its name as `VERSION-COMMIT`.
 */
import { spawnSync } from "node:child_process";
import { existsSync, mkdirSync, readFileSync, readdirSync, rmSync, writeFileSync } from "node:fs";
import { basename, dirname, join, posix, resolve } from "node:path";
import { pack } from "./archive.ts";
import { programProject } from "./program-project.ts";

interface Manifest {
  readonly name: string;
  readonly bin: { readonly aura: string };
  readonly exports: Readonly<Record<string, string | { readonly default: string }>>;
}

const [checkout, name] = process.argv.slice(2);
if (checkout === undefined || name === undefined)
  throw new Error("Pass the folder of a built release, and its name as VERSION-COMMIT");
const release = resolve(checkout);
const read = (path: string): string => readFileSync(join(release, path), "utf8");
const manifest: Manifest = JSON.parse(read("package.json"));
const project = programProject(release);
const programs = join(project.folder, name);

/** Each entry point with its source file, those in the deepest folders first. */
const entryPoints = Object.entries(manifest.exports)
  .flatMap(([subpath, target]) =>
    typeof target === "string" || subpath === "."
      ? []
      : {
          specifier: posix.join(manifest.name, subpath),
          source: target.default.replace(/^\.\/dist\/(.*)\.js$/, "$1.ts"),
        },
  )
  .toSorted((a, b) => b.source.length - a.source.length);

function filesIn(folder: string, pattern: RegExp): readonly string[] {
  return readdirSync(join(release, folder), { recursive: true, encoding: "utf8" })
    .map((path) => posix.join(folder, path))
    .filter((path) => pattern.test(path) && !/\/(?:node_modules|dist)\//.test(path));
}

/** Early examples import the package's sources by path. This gives them the entry point that a user imports. */
function withEntryPoints(path: string, code: string): string {
  return code.replaceAll(/(?<=from ")\.\.\/[^"]+/g, (specifier) => {
    const source = posix.join(posix.dirname(path), specifier);
    const entry =
      entryPoints.find((each) => each.source === source) ??
      entryPoints.find((each) => source.startsWith(each.source.replace(/index\.ts$/, "")));
    return entry?.specifier ?? specifier;
  });
}

function write(path: string, code: string): void {
  mkdirSync(dirname(join(programs, path)), { recursive: true });
  writeFileSync(join(programs, path), withEntryPoints(path, code));
}

function generate(path: string): void {
  const command = [join(release, manifest.bin.aura), "generate", basename(path)];
  const { status, stderr } = spawnSync(process.execPath, command, {
    cwd: dirname(join(programs, path)),
    encoding: "utf8",
  });
  if (status !== 0) console.warn(`No scripts for ${path}: ${stderr}`);
}

/** A `ts` block stands alone. The `mts` blocks of a page are the files of one project, and import its choreographies. */
function writeBlocks(page: string): void {
  const text = read(page);
  const title = page.replace(/\.md$/, "").replaceAll("/", "-");
  for (const block of text.matchAll(/^ *```(m?ts|tsx)\b *(\S*)\n(.*?)^ *```/gms)) {
    const [, language, file = "", code = ""] = block;
    const line = text.slice(0, block.index).split("\n").length;
    const declared = /^export const (\w+) = choreography\(/m.exec(code)?.[1];
    const isImported = declared !== undefined && text.includes(`./generated/${declared}.`);
    const unnamed = `${declared ?? `line-${line}`}.${language === "tsx" ? "tsx" : "ts"}`;
    const own = `${title}/${/\.tsx?$/.test(file) ? file : unnamed}`;
    const path = language === "ts" && !isImported ? `blocks/${title}-${line}.ts` : own;
    // A type test has deliberate errors.
    if (path.endsWith(".test-d.ts")) continue;
    write(path, code);
    if (declared !== undefined && path === own) generate(path);
  }
}

/** Removes the files that the release itself refuses, such as excerpts and those that use its internals, and then those that import them. */
function removeRefused(): void {
  const errors = new Map(
    project
      .compile()
      .toReversed()
      .map(({ file, text }) => [file, text]),
  );
  for (const [file, text] of errors) {
    if (!file.startsWith(`${name}/`)) throw new Error(`${file}: ${text}`);
    console.warn(`Left out ${file}: ${text}`);
    rmSync(join(project.folder, file));
  }
  if (errors.size > 0) removeRefused();
}

try {
  if (!existsSync(join(release, "dist"))) throw new Error(`Run npm run build in ${release} first`);
  for (const path of ["examples", "docs"].flatMap((folder) => filesIn(folder, /\.tsx?$/)))
    write(path, read(path));
  for (const page of ["README.md", ...filesIn("docs", /\.md$/)]) writeBlocks(page);
  removeRefused();
  pack(programs, `test/compat/programs/${name}.json.br`);
} finally {
  project.remove();
}
