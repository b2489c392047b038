/** The plugin for unplugin. Bundlers differ in how they watch and report, so each has hooks of its own. */
import type { UnpluginOptions } from "unplugin";
import { esbuildHooks } from "./esbuild-hooks.ts";
import type { PluginOptions } from "./options.ts";
import { viteHooks } from "./vite-hooks.ts";
import { webpackHooks } from "./webpack-hooks.ts";

export function factory(options: PluginOptions | undefined): UnpluginOptions {
  return {
    name: "aura",
    enforce: "pre",
    vite: viteHooks(options),
    esbuild: { setup: (build) => esbuildHooks(build, options) },
    webpack: (compiler) => webpackHooks(compiler, options),
  };
}
