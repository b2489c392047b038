import { createRequire } from "node:module";
import type { Plugin } from "vite";

/** Resolves the package's name to this repository's build. The example imports it by name, and it is not installed here. */
export const thisPackage: Plugin = {
  name: "this-package",
  enforce: "pre",
  resolveId: (name) =>
    /^aura-choreography(\/|$)/.test(name) ? createRequire(import.meta.url).resolve(name) : null,
};
