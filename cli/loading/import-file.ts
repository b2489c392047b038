/** Imports a user's module, which may be TypeScript. */
import loader from "node:module";
import { relative } from "node:path";
import { pathToFileURL } from "node:url";
import * as v from "valibot";
import { isFileError } from "../../codegen/files/text-file.ts";
import { fileError } from "../../dsl/errors/file-error.ts";
import { ProtocolError } from "../../dsl/index.ts";
import { errorMessage } from "../../dsl/support/built-ins.ts";
import { byName } from "../../runtime/event/by-name.ts";
import type { Exports } from "./module-exports.ts";
import * as hooks from "./typescript-hooks.ts";

/** The schema of a module namespace: an object of exports by name. */
const exportsShape = byName(v.unknown());

/** The `registerHooks` API of newer Node versions, which deprecate `register`. */
interface SyncHooks {
  readonly registerHooks?: (given: typeof hooks) => void;
}

let hasTypeScriptLoader = false;

/** Imports a user's module, first installing the loader hooks that run TypeScript. */
export async function importFile(path: string, cwd: string): Promise<Exports> {
  // If the CLI itself is running from TypeScript source, a TypeScript loader is already installed.
  if (!hasTypeScriptLoader && import.meta.url.endsWith(".js")) {
    const { registerHooks }: typeof loader & SyncHooks = loader;
    if (registerHooks === undefined) loader.register("./typescript-hooks.js", import.meta.url);
    else registerHooks(hooks);
    process.setSourceMapsEnabled(true);
  }
  hasTypeScriptLoader = true;
  try {
    return v.parse(exportsShape, await import(pathToFileURL(path).href));
  } catch (cause) {
    if (isFileError(cause))
      throw fileError("InvalidInput", `${relative(cwd, path)} cannot be loaded`, cause);
    const why = errorMessage(cause);
    throw unusable(
      `${relative(cwd, path)} cannot be loaded: ${why.replace(/\.$/, "")}`,
      "Fix that error first",
      cause,
    );
  }
}

export function unusable(what: string, todo: string, cause?: unknown): ProtocolError {
  return new ProtocolError({ code: "InvalidInput", what, todo, cause });
}
