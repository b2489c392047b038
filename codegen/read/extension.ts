/** Determines whether a project's imports end in `.ts` or in `.js`. */
import { Configs } from "../reach/tsconfig.ts";
import type { Config } from "../reach/tsconfig.ts";

/**
 * Returns the extension with which a file beside `path` imports a TypeScript module: `.js`, unless
 * the nearest `tsconfig.json` and the projects that compile the file allow `.ts`. A referenced
 * project alone does not select `.ts`, because that would outdate existing scripts.
 * Without a tsconfig it returns `withoutConfig`.
 */
export function moduleExtension(path: string, withoutConfig: ".ts" | ".js" = ".ts"): ".ts" | ".js" {
  const configs = new Configs();
  const [nearest, reference] = configs.around(path);
  if (nearest === undefined) return withoutConfig;
  const isAllowed =
    allowsTs(nearest) && (reference === undefined || configs.governing(path).every(allowsTs));
  return isAllowed ? ".ts" : ".js";
}

function allowsTs({ options }: Config): boolean {
  return (
    options.allowImportingTsExtensions === true || options.rewriteRelativeImportExtensions === true
  );
}
