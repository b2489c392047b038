/**
 * Loads Node's built-in modules at run time, without imports that a browser bundler would try to
 * resolve.
 */
import type * as child from "node:child_process";
import type * as crypto from "node:crypto";
import type * as fs from "node:fs";
import type * as http from "node:http";
import type * as module from "node:module";
import type * as os from "node:os";
import type * as path from "node:path";
import type * as url from "node:url";

export interface NodeModules {
  readonly "node:child_process": typeof child;
  readonly "node:crypto": typeof crypto;
  readonly "node:fs": typeof fs;
  readonly "node:http": typeof http;
  readonly "node:module": Pick<typeof module, "createRequire">;
  readonly "node:os": typeof os;
  readonly "node:path": typeof path;
  readonly "node:url": typeof url;
}

/** The part of Node's `process` that this module uses. */
interface Host {
  readonly process?: {
    getBuiltinModule?<Name extends keyof NodeModules>(name: Name): NodeModules[Name];
  };
}

/** Returns a built-in Node module, or `undefined` in browsers and before Node 20.16. */
export function nodeModule<Name extends keyof NodeModules>(
  name: Name,
): NodeModules[Name] | undefined {
  const host: Host = globalThis;
  return host.process?.getBuiltinModule?.(name);
}
