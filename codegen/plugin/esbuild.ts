/** The plugin for esbuild. Its type is structural, so that it fits every version of esbuild. */
import { createEsbuildPlugin } from "unplugin";
import { factory } from "./factory.ts";
import type { PluginOptions } from "./options.ts";

export type { PluginOptions } from "./options.ts";

/** Generates scripts on each build and change, and fails the build if a browser bundle gets a served role's actions. @tier everyday */
export default function aura(options?: PluginOptions): {
  name: string;
  setup(build: object): void | Promise<void>;
} {
  return createEsbuildPlugin<PluginOptions | undefined, false>(factory)(options);
}
