/** Fails an esbuild build for browsers that includes a served role's actions. */
import { rmSync } from "node:fs";
import { resolve } from "node:path";
import type { BuildOptions, PluginBuild } from "esbuild";
import type { LiveScripts } from "./live-scripts.ts";

export function refuseServedCode(build: PluginBuild, scripts: LiveScripts): void {
  const { platform, entryPoints = [], write } = build.initialOptions;
  if (platform !== undefined && platform !== "browser") return;
  const errorsIn = (modules: readonly string[]) => {
    const leaks = scripts.served.leaksIn(modules);
    // "browser" is also the default, which the build of a server may simply have left.
    const entries = platform === undefined && leaks.length > 0 ? pathsOf(entryPoints) : [];
    const isServer = entries.length > 0 && entries.every((each) => scripts.served.isServer(each));
    return isServer ? [] : leaks.map((text) => ({ text }));
  };
  // An error while loading keeps esbuild from writing the bundle.
  build.onLoad({ filter: /./, namespace: "file" }, ({ path }) => {
    const errors = errorsIn([path]);
    return errors.length > 0 ? { errors } : undefined;
  });
  // That hook misses the files that an earlier plugin loads. The metafile lists those too, but only
  // once the bundle has been written.
  build.initialOptions.metafile = true;
  build.onEnd(({ metafile }) => {
    const errors = errorsIn(Object.keys(metafile?.inputs ?? {}));
    if (errors.length > 0 && write !== false)
      for (const path of Object.keys(metafile?.outputs ?? {}))
        rmSync(resolve(scripts.root, path), { force: true });
    return { errors };
  });
}

function pathsOf(entryPoints: NonNullable<BuildOptions["entryPoints"]>): readonly string[] {
  return Object.values<string | { readonly in: string }>(entryPoints).map((each) =>
    typeof each === "string" ? each : each.in,
  );
}
