/** Finds choreographies by the text of a project's sources, in files of any name. */
import { existsSync } from "node:fs";
import { dirname, join, resolve, sep } from "node:path";
import { entriesOf } from "./generated-files.ts";
import { instanceNames } from "./instance-search.ts";
import { projectFiles } from "./project-files.ts";
import { Configs } from "../reach/tsconfig.ts";
import { generatedFolder } from "../read/source.ts";
import { readText } from "../files/text-file.ts";

/** The sources under `folder` that declare a choreography. */
export function declaringSources(folder: string): readonly string[] {
  const { sources } = projectFiles(folder);
  return sources.filter((path) => declaresChoreography(path, textOf(path))).toSorted();
}

/**
 * Returns the {@link declaringSources} whose generated modules are imported by some source under
 * `folder`.
 */
export function importedChoreographies(folder: string): readonly string[] {
  const texts = projectFiles(folder).sources.map((path) => ({ path, text: textOf(path) }));
  const imports = texts.flatMap(({ path, text }) =>
    [...text.matchAll(/["']([^"'\n]*)\/generated\/([^"'\n/.]+)\.[^"'\n/]+["']/g)].map(
      // An alias such as "@/poll" can stand for any folder.
      ([, from = "", name]) => ({
        name,
        from: from.startsWith(".") ? resolve(path, "..", from) : undefined,
      }),
    ),
  );
  // Take every call of the form `("name", {` as a possible header, and look for an import of that
  // name's generated files.
  const isImported = (path: string, text: string): boolean =>
    [
      ...[...text.matchAll(/\(\s*["']([^"'\n]+)["']\s*,\s*\{/g)].map(([, declared]) => declared),
      ...instanceNames(path, text),
    ].some((declared) =>
      imports.some(({ name, from = dirname(path) }) => name === declared && from === dirname(path)),
    );
  return texts
    .flatMap(({ path, text }) =>
      declaresChoreography(path, text) && isImported(path, text) ? path : [],
    )
    .toSorted();
}

function textOf(path: string): string {
  const text = readText(path);
  return typeof text === "string" ? text : "";
}

export function declaresChoreography(path: string, text: string): boolean {
  return assignsChoreographyCall(path, text) || instanceNames(path, text).length > 0;
}

/**
 * Returns whether the text assigns a `choreography(…)` call to a top-level constant. In JavaScript
 * the constant must be exported, and build output does not count.
 */
function assignsChoreographyCall(path: string, text: string): boolean {
  if (!/\.[cm]?[jt]sx?$/.test(path) || !/\bchoreography\b/.test(text)) return false;
  const alias = /\bchoreography\s+as\s+(\w+)/.exec(text)?.[1] ?? "choreography";
  const opening = String.raw`const\s+[\w$]+[^=;]*=\s*(?:[\w$]+\s*\.\s*)?${alias}\s*\(`;
  if (/\.[cm]?tsx?$/.test(path)) return new RegExp(`^(?:export\\s+)?${opening}`, "m").test(text);
  return new RegExp(`^export\\s+${opening}`, "m").test(text) && !isCompiled(path);
}

/**
 * Returns whether a JavaScript file looks like build output: it is in `outDir`, beside its
 * TypeScript source, or beside compiled scripts.
 */
function isCompiled(path: string): boolean {
  const outDirs = new Configs().around(path).flatMap(({ options }) => options.outDir ?? []);
  if (outDirs.some((outDir) => path.startsWith(join(outDir, sep)))) return true;
  const scripts = entriesOf(join(dirname(path), generatedFolder)).map(({ name }) => name);
  const onlyCompiled = scripts.length > 0 && !scripts.some((name) => name.endsWith(".protocol.ts"));
  return onlyCompiled || existsSync(path.replace(/js(x?)$/, "ts$1"));
}
