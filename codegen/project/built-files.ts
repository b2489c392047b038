/** Relates a workspace package's built files to its sources, and detects a build that is out of date. */
import { statSync } from "node:fs";
import { createRequire } from "node:module";
import { posix } from "node:path";
import type * as Esbuild from "esbuild";
import { ts } from "ts-morph";
import { emits, optionsIn } from "./builds.ts";
import { compilerHost } from "../files/compiler-host.ts";
import { fileOf } from "../reach/resolve.ts";
import type { Resolver } from "../reach/resolve.ts";

const builtEnding = /\.(?:[cm]?js|json)$/;
/** The usual output folders of bundlers, which no tsconfig names. */
const outputFolder = /^(?:dist|lib|build|out)\/(?:(?:esm?|[cm]js|node|browser)\/)?/;

/** Returns the file from which `path` was built, or `undefined` if it does not look like output. */
export function sourceOfBuilt(path: string): string | undefined {
  if (!builtEnding.test(path)) return undefined;
  const stem = path.replace(builtEnding, "");
  // An output folder can have a package.json that only sets the module type.
  const inner = packageAround(stem);
  const folders = inner === undefined ? [] : [inner, packageAround(inner) ?? []].flat();
  const stems = folders.flatMap((folder) => sourceStems(stem, folder));
  const exists = (each: string): boolean => each !== path && compilerHost.fileExists(each);
  if (path.endsWith(".json")) return stems.map((each) => `${each}.json`).find(exists);
  // A bundle and its chunks need not have the name of their entry.
  const entries = folders
    .filter((folder) => stem.startsWith(`${folder}/dist/`))
    .map((folder) => `${folder}/src/index`);
  const all = [...stems, ...entries];
  return [
    ...[stem, ...all].flatMap((each) => [".ts", ".tsx", ".mts", ".cts"].map((end) => each + end)),
    ...all.filter((each) => each.includes("/src/")).map((each) => `${each}.js`),
  ].find(exists);
}

/** The folder of the package.json nearest to `path`. */
export function packageAround(path: string): string | undefined {
  const manifest = ts.findConfigFile(posix.dirname(path), compilerHost.fileExists, "package.json");
  return manifest === undefined ? undefined : posix.dirname(manifest);
}

/** Returns where the package in `folder` may keep the source of `stem`, a path without its extension. */
function sourceStems(stem: string, folder: string): readonly string[] {
  const roots = [`${folder}/src`, folder];
  const configured = optionsIn(folder).flatMap(({ outDir, rootDir }) =>
    outDir !== undefined && stem.startsWith(`${outDir}/`)
      ? (rootDir === undefined ? roots : [rootDir]).map((root) => root + stem.slice(outDir.length))
      : [],
  );
  const inside = posix.relative(folder, stem);
  const usual = outputFolder.test(inside) ? roots : [];
  return [...configured, ...usual.map((root) => `${root}/${inside.replace(outputFolder, "")}`)];
}

/**
 * Returns a source of `built` that was written after it. Sources include the modules that a bundler
 * has merged into it.
 */
export function newerSource(built: string, source: string, resolver: Resolver): string | undefined {
  const separate = new Set(importsOf(built, resolver).map((path) => sourceOfBuilt(path) ?? path));
  const folder = `${packageAround(source)}/`;
  const sources = new Set([source]);
  for (const each of sources)
    for (const path of importsOf(each, resolver))
      if (path.startsWith(folder) && !separate.has(path)) sources.add(path);
  return [...sources].find((each) => modifiedAt(each) > modifiedAt(built));
}

/** The user's files that `path` imports. */
export function importsOf(path: string, resolver: Resolver): readonly string[] {
  return ts
    .preProcessFile(compilerHost.readFile(path) ?? "", true, true)
    .importedFiles.flatMap(({ fileName }) => fileOf(resolver.resolve(fileName, path)) ?? []);
}

/** Returns the JSON in `path` without its layout, or `undefined` if the file holds no JSON. */
export function jsonIn(path: string): string | undefined {
  try {
    return JSON.stringify(JSON.parse(compilerHost.readFile(path) ?? ""));
  } catch {
    return undefined;
  }
}

function modifiedAt(path: string): number {
  try {
    return statSync(path).mtimeMs;
  } catch {
    return 0;
  }
}

/** Returns whether `path` is in a folder to which a tsconfig of its package emits JavaScript. */
export function isCompilerOutput(path: string): boolean {
  const folder = packageAround(path);
  return (folder === undefined ? [] : optionsIn(folder))
    .filter(emits)
    .some(({ outDir }) => outDir !== undefined && path.startsWith(`${outDir}/`));
}

/** Returns `entry` and the files that it imports, directly or through other built files. */
export function filesOfBuild(entry: string, resolver: Resolver): readonly string[] {
  const files = new Set([entry]);
  for (const file of files)
    if (sourceOfBuilt(file) !== undefined)
      for (const path of importsOf(file, resolver)) files.add(path);
  return [...files];
}

/**
 * Returns whether `entry` and the files that it imports are known to hold the code of their sources.
 * This is false for a build that cannot be compared, such as a minified one.
 */
export function matchesSource(entry: string, resolver: Resolver): boolean {
  const source = sourceOfBuilt(entry);
  if (source === undefined) return true;
  if (filesOfBuild(entry, resolver).every((file) => isCompiledSource(file, resolver))) return true;
  try {
    return bundleOf(entry) === bundleOf(source);
  } catch {
    return false;
  }
}

/** Returns the code that `entry` takes from its own package, without types, comments and layout. */
function bundleOf(entry: string): string | undefined {
  // Most runs compare no bundles, so esbuild is loaded on demand.
  const load: (name: string) => typeof Esbuild = createRequire(import.meta.url);
  return load("esbuild").buildSync({
    entryPoints: [entry],
    bundle: true,
    packages: "external",
    platform: "neutral",
    minifyWhitespace: true,
    legalComments: "none",
    logLevel: "silent",
    write: false,
  }).outputFiles[0]?.text;
}

/**
 * Returns whether compiling the source of `built` gives its code, apart from comments and layout. A
 * file that is no build passes.
 */
export function isCompiledSource(built: string, resolver: Resolver): boolean {
  const source = sourceOfBuilt(built);
  if (source === undefined) return true;
  if (built.endsWith(".json")) return jsonIn(source) === jsonIn(built);
  const options = resolver.configs.governing(source)[0]?.options ?? {};
  const text = compilerHost.readFile(built) ?? "";
  const isModule = ts.isExternalModule(ts.createSourceFile(built, text, ts.ScriptTarget.Latest));
  const module = isModule ? ts.ModuleKind.ESNext : ts.ModuleKind.CommonJS;
  const compiled = (path: string, more: ts.CompilerOptions): string =>
    ts
      .transpileModule(compilerHost.readFile(path) ?? "", {
        fileName: path.endsWith("x") ? "module.tsx" : "module.ts",
        compilerOptions: {
          ...more,
          removeComments: true,
          sourceMap: false,
          inlineSourceMap: false,
        },
      })
      .outputText.replaceAll(/^"use strict";$|^export \{\};$/gm, "")
      .replaceAll(/\s*\n\s*/g, " ")
      .trim();
  const { target = ts.ScriptTarget.ESNext, rewriteRelativeImportExtensions = false } = options;
  return (
    compiled(source, { target, module, rewriteRelativeImportExtensions }) ===
    compiled(built, { target: ts.ScriptTarget.ESNext, module: ts.ModuleKind.Preserve })
  );
}
