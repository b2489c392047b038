/** Determines whether a project's imports end in `.ts` or in `.js`. */
import { posix } from "node:path";
import { ts } from "ts-morph";
import { readConfig } from "../reach/resolve.ts";

/**
 * Returns the extension with which a file beside `path` imports a TypeScript module: `.js`, unless
 * the nearest `tsconfig.json` allows `.ts`. Without a tsconfig it returns `withoutConfig`.
 */
export function moduleExtension(path: string, withoutConfig: ".ts" | ".js" = ".ts"): ".ts" | ".js" {
  const config = ts.findConfigFile(posix.dirname(path), (file) => ts.sys.fileExists(file));
  if (config === undefined) return withoutConfig;
  const { allowImportingTsExtensions, rewriteRelativeImportExtensions } =
    readConfig(config)?.options ?? {};
  const isAllowed = allowImportingTsExtensions === true || rewriteRelativeImportExtensions === true;
  return isAllowed ? ".ts" : ".js";
}
