/**
 * Adapts generated imports to Next.js. Its bundler, Turbopack, does not find `x.ts` for `./x.js`,
 * and its `tsconfig.json` forbids `./x.ts`.
 */
import { dirname, join } from "node:path";
import { ts } from "ts-morph";
import * as v from "valibot";
import { emits, optionsIn } from "./builds.ts";
import { compilerHost } from "../files/compiler-host.ts";
import { noteListing } from "../files/inputs.ts";
import { entriesOf } from "./generated-files.ts";
import { packageFolder } from "./project-files.ts";
import { nearestConfig, readConfig } from "../reach/tsconfig.ts";
import { isSpecifier } from "../reach/syntax.ts";

const withNext = v.object({ next: v.string() });
const nextManifest = v.union([
  v.object({ dependencies: withNext }),
  v.object({ devDependencies: withNext }),
]);
const esmManifest = v.object({ type: v.literal("module") });

/**
 * Returns the text to write to the TypeScript file `path`. In a Next.js project, relative imports
 * lose their `.js`. This is the last step, so no digest depends on it.
 */
export function withResolvableImports(path: string, text: string): string {
  if (!/\.tsx?$/.test(path) || !omitsExtensions(path)) return text;
  return specifiersIn(ts.createSourceFile(path, text, ts.ScriptTarget.Latest, true))
    .filter((specifier) => /^\.\.?\/.*\.js$/.test(specifier.text))
    .reduceRight((rest, { end }) => rest.slice(0, end - '.js"'.length) + rest.slice(end - 1), text);
}

function specifiersIn(node: ts.Node, found: ts.StringLiteralLike[] = []): ts.StringLiteralLike[] {
  if (ts.isStringLiteralLike(node) && isSpecifier(node)) found.push(node);
  node.forEachChild((child) => void specifiersIn(child, found));
  return found;
}

/**
 * Returns whether `path` is in a Next.js project that only the bundler builds, so that its imports
 * can go without extensions.
 */
function omitsExtensions(path: string): boolean {
  const config = nearestConfig(path);
  if (config === undefined) return false;
  const manifest = join(packageFolder(dirname(config)), "package.json");
  const fields: unknown = ts.readConfigFile(manifest, compilerHost.readFile).config;
  if (!v.is(nextManifest, fields)) return false;
  const { moduleResolution, noEmit } = readConfig(config).options;
  const runsOnNode = v.is(esmManifest, fields) && hasNodeConfig(dirname(config));
  return moduleResolution === ts.ModuleResolutionKind.Bundler && noEmit === true && !runsOnNode;
}

/**
 * Returns whether `folder` or a subfolder has a tsconfig for Node, as a custom server does. ES
 * modules there need their extensions.
 */
function hasNodeConfig(folder: string): boolean {
  noteListing(folder, "");
  const subfolders = entriesOf(folder).filter((entry) => entry.isDirectory());
  return [folder, ...subfolders.map(({ name }) => `${folder}/${name}`)]
    .flatMap(optionsIn)
    .some(
      (options) => emits(options) || options.moduleResolution !== ts.ModuleResolutionKind.Bundler,
    );
}
