/** The plugin's webpack hooks, for single builds and watch mode. */
import { dirname, resolve } from "node:path";
import type { WebpackCompiler } from "unplugin";
import { LiveScripts } from "./live-scripts.ts";
import type { BundlerResolve, Refreshed } from "./live-scripts.ts";
import type { PluginOptions } from "./options.ts";
import { watchScripts } from "./watch.ts";

export function webpackHooks(compiler: WebpackCompiler, options: PluginOptions | undefined): void {
  const { hooks, context, webpack } = compiler;
  const { path } = compiler.options.output;
  const scripts = new LiveScripts(context, options, path === undefined ? [] : [path]);
  let stop: (() => void) | undefined;
  /** Evicts regenerated files from webpack's caches, which would otherwise serve their old text. */
  const evictChanged = ({ changes }: Refreshed): void => {
    if (changes.length > 0) compiler.inputFileSystem?.purge?.();
    for (const change of changes)
      compiler.fileTimestamps?.delete(resolve(scripts.root, change.path));
  };
  hooks.beforeRun.tap("aura", () => evictChanged(scripts.refresh()));
  hooks.watchRun.tap("aura", () => {
    evictChanged(scripts.refresh());
    stop ??= watchScripts(scripts, {
      refreshed: (result) => {
        evictChanged(result);
        // Force a rebuild only for changed errors or warnings. webpack notices changed scripts
        // itself.
        if (result.hasNews) compiler.watching?.invalidate();
      },
      failed: (error) => compiler.getInfrastructureLogger("aura").error(error),
    });
  });
  hooks.watchClose.tap("aura", () => {
    stop?.();
    stop = undefined;
  });
  let hasLeak = false;
  // In development, webpack writes a bundle in spite of its errors.
  hooks.shouldEmit.tap("aura", () => (hasLeak ? false : undefined));
  hooks.thisCompilation.tap("aura", (compilation, { normalModuleFactory }) => {
    const resolver = normalModuleFactory.getResolver("normal", { dependencyType: "esm" });
    const bundler: BundlerResolve = (specifier, from) =>
      new Promise((found) =>
        resolver.resolve({ issuer: from }, dirname(from), specifier, {}, (_, file) =>
          found(typeof file === "string" ? file : undefined),
        ),
      );
    const errorOf = (text: string) => new webpack.WebpackError(`aura: ${text}`);
    compilation.errors.push(...scripts.failures.map(({ message }) => errorOf(message)));
    compilation.hooks.finishModules.tapPromise("aura", async (modules) => {
      const { web, node } = compiler.options.externalsPresets;
      const files = [...modules].flatMap((module) => module.nameForCondition() ?? []);
      const leaks = web === true && node !== true ? scripts.served.leaksIn(files) : [];
      hasLeak = leaks.length > 0;
      compilation.errors.push(...leaks.map(errorOf));
      const misresolved = await scripts.misresolved(bundler);
      compilation.errors.push(...misresolved.map(({ message }) => errorOf(message)));
      compilation.warnings.push(...scripts.warnings.map(errorOf));
    });
  });
}
