/** Loads a dependency synchronously. */
import { requireNodeModule } from "../node-host.ts";

/**
 * Loads a package's ES module, the copy that applications share. Given only the name, `require`
 * could find a separate CommonJS copy.
 */
export function requireModule(name: string): unknown {
  const path = requireNodeModule("node:url").fileURLToPath(import.meta.resolve(name));
  return requireNodeModule("node:module").createRequire(path)(path);
}
