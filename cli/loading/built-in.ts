/** Resolves `builtin:dkd` and the like to the package's own protocols, wherever it is installed. */
import { existsSync, readdirSync } from "node:fs";
import { extname, join } from "node:path";
import { fileURLToPath } from "node:url";
import { ProtocolError } from "../../dsl/index.ts";

const PREFIX = "builtin:";

export function isBuiltIn(protocol: string): boolean {
  return protocol.startsWith(PREFIX);
}

/**
 * Returns the folder of a built-in protocol.
 * @throws ProtocolError `InvalidInput` unless the package has a trial of that name
 */
export function builtInFolder(protocol: string): string {
  const root = fileURLToPath(new URL("../../protocols", import.meta.url));
  const trial = `trial${extname(import.meta.url)}`;
  const names = readdirSync(root).filter((name) => existsSync(join(root, name, trial)));
  const name = protocol.slice(PREFIX.length);
  if (names.includes(name)) return join(root, name);
  throw new ProtocolError({
    code: "InvalidInput",
    what: `${protocol} is not a built-in protocol`,
    todo: `After ${PREFIX} name one of ${names.join(", ")}`,
  });
}
