/**
 * Module loader hooks that run a user's TypeScript without checking its types. They await nothing, so they
 * serve both `module.registerHooks` and, on Node 20, `module.register`.
 */
import { statSync } from "node:fs";
import type { LoadFnOutput, LoadHookContext, ResolveHookContext } from "node:module";
import { fileURLToPath, pathToFileURL } from "node:url";
import { ts } from "ts-morph";
import { Resolver } from "../../codegen/reach/resolve.ts";
import { readSource } from "../../codegen/files/text-file.ts";

/** The URL of the package's root folder, with a trailing slash. */
const packageRoot = new URL("../../../", import.meta.url).href;

/**
 * A URL suffix that marks JSON imported by a TypeScript source. As in CommonJS and bundlers, such
 * an import needs no attribute.
 */
const JSON_MODULE_SUFFIX = "?as-module";
const resolver = new Resolver();

/**
 * Resolves modules as the compiler does: `./x.js` and `./x` can mean `x.ts`. The DSL and the
 * runtime always resolve to the running CLI's copy, since two copies would not recognise each
 * other's errors.
 */
export function resolve<Found>(
  specifier: string,
  context: ResolveHookContext,
  next: (specifier: string, context: ResolveHookContext) => Found,
): Found {
  if (/^aura-choreography(?:\/|$)/.test(specifier))
    return next(specifier, { ...context, parentURL: import.meta.url });
  const source =
    typeScriptUrlFor(specifier, context.parentURL ?? packageRoot) ??
    resolveByTsconfig(specifier, context);
  if (source === undefined) return next(specifier, context);
  const inPackage = source.startsWith(packageRoot) ? source.slice(packageRoot.length) : "";
  const [, runtimePath] = /^((?:dsl|runtime)\/.*)\.ts$/.exec(inPackage) ?? [];
  return next(runtimePath === undefined ? source : `${packageRoot}dist/${runtimePath}.js`, context);
}

export function load<Loaded>(
  url: string,
  context: LoadHookContext,
  next: (url: string, context: LoadHookContext) => Loaded,
): Loaded | LoadFnOutput {
  if (url.endsWith(JSON_MODULE_SUFFIX)) {
    return { format: "module", shortCircuit: true, source: jsonModule(fileURLToPath(url)) };
  }
  if (!isSource(url)) return next(url, context);
  const path = fileURLToPath(url);
  return { format: "module", shortCircuit: true, source: transpile(path, readSource(path)) };
}

function isSource(url: string): boolean {
  return /\.(?:[cm]?ts|tsx)$/.test(url);
}

/**
 * Returns the URL of the TypeScript file that a relative import refers to. TypeScript importers
 * prefer it to compiled output, which may be stale.
 */
function typeScriptUrlFor(specifier: string, parent: string): string | undefined {
  if (!/^(?:\.|file:)/.test(specifier) || !parent.startsWith("file:")) return undefined;
  const { href } = new URL(specifier, parent);
  const isFile = (url: string): boolean =>
    statSync(new URL(url), { throwIfNoEntry: false })?.isFile() === true;
  // A JavaScript importer keeps Node's resolution if the file exists, or if the importer is an
  // installed package.
  if (!isSource(parent) && !isSource(href) && (isFile(href) || parent.includes("/node_modules/")))
    return undefined;
  const spellings = /\.m?[jt]s$/.test(href)
    ? [href.replace(/js$/, "ts")]
    : [`${href}.ts`, ...(isFile(href) ? [] : [`${href}/index.ts`])];
  return spellings.find(isFile);
}

/**
 * Resolves an import to one of the user's files according to the tsconfig that governs the importer, for example
 * through a path alias.
 */
function resolveByTsconfig(
  specifier: string,
  { parentURL = packageRoot, conditions }: ResolveHookContext,
): string | undefined {
  // The digest follows the tsconfig from a workspace package's built files too.
  const isBuilt =
    parentURL.startsWith("file:") &&
    !parentURL.startsWith(`${packageRoot}dist/`) &&
    !parentURL.includes("/node_modules/") &&
    !/^(?:\.|\/|file:)/.test(specifier);
  if (!(isSource(parentURL) || isBuilt) || new Set(conditions).has("require")) return undefined;
  const found = resolver.resolve(specifier, fileURLToPath(parentURL).replaceAll("\\", "/"));
  // Leave packages to Node, and also a declaration file that has no code (`path` then equals
  // `types`).
  if (found.kind !== "own" || found.path === found.types) return undefined;
  return pathToFileURL(found.path).href + (found.path.endsWith(".json") ? JSON_MODULE_SUFFIX : "");
}

/**
 * Converts a JSON file to an ES module, with the value as its default export and each top-level key
 * as a named one.
 */
function jsonModule(path: string): string {
  const text = readSource(path);
  const value: unknown = JSON.parse(text);
  const keys = typeof value === "object" && !Array.isArray(value) ? Object.keys(value ?? {}) : [];
  const named = keys
    .filter((key) => key !== "default")
    .map((key) => JSON.stringify(key))
    .map((key, at) => `const field${at} = value[${key}]; export { field${at} as ${key} };`);
  return [
    `const value = JSON.parse(${JSON.stringify(text)}); export default value;`,
    ...named,
  ].join("\n");
}

function transpile(path: string, text: string): string {
  const { outputText, diagnostics = [] } = ts.transpileModule(text, {
    // Rename `.cts`, so that every source is compiled as an ES module.
    fileName: path.replace(/\.cts$/, ".ts"),
    reportDiagnostics: true,
    compilerOptions: {
      module: ts.ModuleKind.ESNext,
      jsx: ts.JsxEmit.ReactJSX,
      target: ts.ScriptTarget.ES2022,
      // Source maps make stack traces point at the user's original lines.
      inlineSourceMap: true,
    },
  });
  const [problem] = diagnostics;
  if (problem === undefined) return outputText;
  const { line = 0, character = 0 } =
    problem.file?.getLineAndCharacterOfPosition(problem.start ?? 0) ?? {};
  const what = ts.flattenDiagnosticMessageText(problem.messageText, " ");
  throw new SyntaxError(`${path}:${line + 1}:${character + 1}: ${what}`);
}
