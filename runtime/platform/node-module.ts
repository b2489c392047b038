/** Node's own modules where there are some, found so that bundlers for browsers do not look. */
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

/** What is used of Node's `process`. */
interface Host {
  readonly process?: {
    getBuiltinModule?<Name extends keyof NodeModules>(name: Name): NodeModules[Name];
  };
}

/** `undefined` in browsers and in runtimes older than Node 20.16. */
export function nodeModule<Name extends keyof NodeModules>(
  name: Name,
): NodeModules[Name] | undefined {
  const host: Host = globalThis;
  return host.process?.getBuiltinModule?.(name);
}
