/** The plugin for webpack. Its type is structural, so that it fits every version of webpack. */
import { createWebpackPlugin } from "unplugin";
import { factory } from "./factory.ts";
import type { PluginOptions } from "./options.ts";

export type { PluginOptions } from "./options.ts";

/** Generates scripts on each build and change, and fails the build if a browser bundle gets a served role's actions. @tier everyday */
export default function aura(options?: PluginOptions): { apply(compiler: object): void } {
  return createWebpackPlugin<PluginOptions | undefined, false>(factory)(options);
}
