/**
 * Module loader hooks that run a user's TypeScript without checking its types. They await nothing, so they
 * serve both `module.registerHooks` and, on Node 20, `module.register`.
 */
import { statSync } from "node:fs";
import { createRequire } from "node:module";
import type { LoadFnOutput, LoadHookContext, ResolveHookContext } from "node:module";
import { fileURLToPath } from "node:url";
import type * as morph from "ts-morph";
import { readSource } from "../codegen/text-file.ts";

/** The folder of the package, with its slash. */
const home = new URL("../../", import.meta.url).href;

/**
 * Finds modules as the compiler does: `./x.js` and `./x` can be `x.ts`. The language and the runtime are
 * always those of the running command, since two copies would not recognise each other's errors.
 */
export function resolve<Found>(
  specifier: string,
  context: ResolveHookContext,
  next: (specifier: string, context: ResolveHookContext) => Found,
): Found {
  if (/^aura-choreography(?:\/|$)/.test(specifier)) {
    return next(specifier, { ...context, parentURL: import.meta.url });
  }
  const source = sourceOf(specifier, context.parentURL ?? home);
  if (source === undefined) return next(specifier, context);
  const inPackage = source.startsWith(home) ? source.slice(home.length) : "";
  const [, own] = /^((?:dsl|runtime)\/.*)\.ts$/.exec(inPackage) ?? [];
  return next(own === undefined ? source : `${home}dist/${own}.js`, context);
}

export function load<Loaded>(
  url: string,
  context: LoadHookContext,
  next: (url: string, context: LoadHookContext) => Loaded,
): Loaded | LoadFnOutput {
  if (!isSource(url)) return next(url, context);
  const path = fileURLToPath(url);
  return { format: "module", shortCircuit: true, source: transpile(path, readSource(path)) };
}

function isSource(url: string): boolean {
  return /\.m?ts$/.test(url);
}

/** The URL of the TypeScript file that is meant. A source prefers it to compiled output, which can be stale. */
function sourceOf(specifier: string, parent: string): string | undefined {
  if (!/^(?:\.|file:)/.test(specifier) || !parent.startsWith("file:")) return undefined;
  const { href } = new URL(specifier, parent);
  const isFile = (url: string): boolean =>
    statSync(new URL(url), { throwIfNoEntry: false })?.isFile() === true;
  if (!isSource(parent) && !isSource(href) && (isFile(href) || parent.includes("/node_modules/")))
    return undefined;
  const spellings = /\.m?[jt]s$/.test(href)
    ? [href.replace(/js$/, "ts")]
    : [`${href}.ts`, ...(isFile(href) ? [] : [`${href}/index.ts`])];
  return spellings.find(isFile);
}

function transpile(path: string, text: string): string {
  // Loaded here, so that a protocol in JavaScript does without the compiler.
  const require: (name: "ts-morph") => typeof morph = createRequire(import.meta.url);
  const { ts } = require("ts-morph");
  const { outputText, diagnostics = [] } = ts.transpileModule(text, {
    fileName: path,
    reportDiagnostics: true,
    compilerOptions: {
      module: ts.ModuleKind.ESNext,
      target: ts.ScriptTarget.ES2022,
      // So that the stack of an error has the lines that its author wrote.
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
