/**
 * Access to Node's modules for code that needs a file system, with a `Storage` error on platforms
 * that have none.
 */
import { isError } from "../../dsl/support/built-ins.ts";
import { ProtocolError } from "../../dsl/errors/errors.ts";
import { nodeModule } from "./node-module.ts";
import type { NodeModules } from "./node-module.ts";

/** The file mode that lets only the owner read and write. */
export const OWNER_ONLY = 0o600;

export const fs = (): NodeModules["node:fs"] => requireNodeModule("node:fs");

export function requireNodeModule<Name extends keyof NodeModules>(name: Name): NodeModules[Name] {
  return nodeModule(name) ?? noFileSystem();
}

/** Returns the `code` of a Node error, such as `"ENOENT"`, or an empty string. */
export function errorCode(error: unknown): string {
  return isError(error) && "code" in error ? String(error.code) : "";
}

export function noFileSystem(): never {
  throw new ProtocolError({
    code: "Storage",
    what: "this platform has no file system",
    todo: "In a browser, open the device with `Home`, which uses IndexedDB",
  });
}
