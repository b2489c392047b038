/** The plugin's Vite hooks, for `vite build` and `vite dev`. */
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { isAbsolute, join } from "node:path";
import type { VitePlugin } from "unplugin";
import { LiveScripts } from "./live-scripts.ts";
import type { BundlerResolve } from "./live-scripts.ts";
import type { PluginOptions } from "./options.ts";
import { DevServer, errorOf } from "./vite-dev.ts";
import { watchScripts } from "./watch.ts";

export function viteHooks(options: PluginOptions | undefined): Partial<VitePlugin> {
  let scripts: LiveScripts;
  let logError: (error: unknown) => void;
  let cacheFolder = "";
  let isSsrBuild = false;
  let dev: DevServer | undefined;
  let trigger: RebuildTrigger | undefined;
  // Vite bundles each worker by itself, without the page's plugins.
  const inWorker: VitePlugin = {
    name: "aura",
    buildEnd() {
      refuseServedCode(this, scripts);
    },
  };
  return {
    config: () => ({ worker: { plugins: () => [inWorker] } }),
    configResolved({ root, build, logger, cacheDir }) {
      cacheFolder = cacheDir;
      scripts = new LiveScripts(root, options, [build.outDir]);
      logError = (error) => logger.error(`[aura] ${String(error)}`);
      isSsrBuild = Boolean(build.ssr);
      dev = undefined;
    },
    configureServer(server) {
      dev = new DevServer(server, scripts);
    },
    async buildStart() {
      if (dev !== undefined) return;
      scripts.refresh();
      if (this.meta.watchMode)
        this.addWatchFile((trigger ??= rebuildTrigger(scripts, logError)).file);
      const misresolved = await scripts.misresolved(resolverOf(this, cacheFolder));
      for (const warning of scripts.warnings) this.warn(warning);
      const failures = [...scripts.failures, ...misresolved];
      if (failures.length > 0) this.error(errorOf(failures));
    },
    resolveId(id, _importer, hookOptions) {
      // Fail the import with the generator's errors. Otherwise the page would run a stale script,
      // or Vite would only report a missing one. Vite's dependency scan (`scan`) is exempt.
      const failures =
        dev === undefined || Reflect.get(hookOptions, "scan") === true ? [] : dev.failuresFor(id);
      if (failures.length > 0) this.error(errorOf(failures));
    },
    async transform(_code, id, hookOptions) {
      const leaks = hookOptions?.ssr === true ? [] : (dev?.leaksIn(id) ?? []);
      if (leaks.length > 0) this.error(errorOf(leaks));
      const misresolved = (await dev?.misresolvedFor(id, resolverOf(this, cacheFolder))) ?? [];
      if (misresolved.length > 0) this.error(errorOf(misresolved));
    },
    async handleHotUpdate({ file, read }) {
      return dev?.changed(file, read);
    },
    buildEnd() {
      // Vite 5 has no environments, so there any build but an SSR build counts as one for browsers.
      const isClient =
        "environment" in this ? this.environment.config.consumer === "client" : !isSsrBuild;
      if (dev === undefined && isClient) refuseServedCode(this, scripts);
    },
    closeWatcher() {
      trigger?.close();
      trigger = undefined;
    },
  };
}

interface Bundling {
  getModuleIds(): Iterable<string>;
  error(message: string): never;
}

function refuseServedCode(bundle: Bundling, scripts: LiveScripts): void {
  const leaks = scripts.served.leaksIn(bundle.getModuleIds());
  if (leaks.length > 0) bundle.error(leaks.join("\n"));
}

interface Resolving {
  resolve(specifier: string, from: string): Promise<{ readonly id: string } | null>;
}

/** Leaves out virtual modules, and the dependencies that Vite has bundled into `cacheFolder`. */
function resolverOf(context: Resolving, cacheFolder: string): BundlerResolve {
  return async (specifier, from) => {
    const { id = "" } = (await context.resolve(specifier, from)) ?? {};
    return isAbsolute(id) && !id.startsWith(cacheFolder) ? id.replace(/\?.*/, "") : undefined;
  };
}

interface RebuildTrigger {
  readonly file: string;
  close(): void;
}

/**
 * Returns a temporary file that is rewritten whenever the scripts or their errors change. A plugin
 * cannot ask `vite build --watch` for a build, but it can make Vite watch this file.
 */
function rebuildTrigger(scripts: LiveScripts, failed: (error: unknown) => void): RebuildTrigger {
  const folder = mkdtempSync(join(tmpdir(), "aura-watch-"));
  const file = join(folder, "changes");
  let count = 0;
  const touch = (): void => writeFileSync(file, String((count += 1)));
  touch();
  const stop = watchScripts(scripts, {
    refreshed: ({ changes, hasNews }) => {
      if (hasNews || changes.length > 0) touch();
    },
    failed,
  });
  return {
    file,
    close: () => {
      stop();
      rmSync(folder, { recursive: true, force: true });
    },
  };
}
