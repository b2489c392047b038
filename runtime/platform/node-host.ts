/** Node's modules for code that browsers load but never call. */
import { nodeModule } from "./node-module.ts";
import type { NodeModules } from "./node-module.ts";
import { noFileSystem } from "./no-file-system.ts";

export const OWNER_ONLY = 0o600;

export const fs = (): NodeModules["node:fs"] => needed("node:fs");

export function needed<Name extends keyof NodeModules>(name: Name): NodeModules[Name] {
  return nodeModule(name) ?? noFileSystem();
}

export function errorCode(error: unknown): string {
  return error instanceof Error && "code" in error ? String(error.code) : "";
}
