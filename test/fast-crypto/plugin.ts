/** Makes the tests' cryptography cheaper, with the same results. The soak run and child processes do without this. */
import { fileURLToPath } from "node:url";
import type { Plugin } from "vitest/config";

export const xWing = "@hpke/hybridkem-x-wing";

const here = (path: string): string => fileURLToPath(new URL(path, import.meta.url));
const CACHED = /^\..*\/(ristretto|vault|voprf|voting-key)\.ts$/;
const OF_X_WING = new Map([
  ["@hpke/common", here("x25519.ts")],
  ["mlkem", here("mlkem.ts")],
]);

/**
 * Tests build the same seeded accounts many times, so a worker computes each of their keys once. A test that imports one
 * of these modules itself gets the original.
 */
export const cachedKeys: Plugin = {
  name: "cached-keys",
  enforce: "pre",
  async resolveId(id, importer = "") {
    const [, name] = CACHED.exec(id) ?? [];
    if (name === undefined || importer.startsWith(here("../"))) return undefined;
    const resolved = await this.resolve(id, importer);
    return resolved?.id === here(`../../runtime/crypto/${name}.ts`) ? here(`${name}.ts`) : resolved;
  },
};

/** Only for the long tests, so that `npm test` runs X-Wing as it is shipped. */
export const fastXWing: Plugin = {
  name: "fast-x-wing",
  enforce: "pre",
  resolveId: (id, importer = "") => (importer.includes(xWing) ? OF_X_WING.get(id) : undefined),
};
