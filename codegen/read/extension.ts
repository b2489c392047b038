/** How a project's files may name its modules: by their source, or by what they are compiled to. */
import { posix } from "node:path";
import { ts } from "ts-morph";
import { readConfig } from "../reach/resolve.ts";

/**
 * The ending by which a file beside `path` names a TypeScript module: `.js`, unless the options of
 * the nearest `tsconfig.json` allow `.ts`. Without such a file nothing forbids `.ts`.
 */
export function moduleExtension(path: string, withoutConfig: ".ts" | ".js" = ".ts"): ".ts" | ".js" {
  const config = ts.findConfigFile(posix.dirname(path), (file) => ts.sys.fileExists(file));
  if (config === undefined) return withoutConfig;
  const { allowImportingTsExtensions, rewriteRelativeImportExtensions } =
    readConfig(config)?.options ?? {};
  const isAllowed = allowImportingTsExtensions === true || rewriteRelativeImportExtensions === true;
  return isAllowed ? ".ts" : ".js";
}
