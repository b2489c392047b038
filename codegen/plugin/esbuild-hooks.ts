/**
 * Installs the plugin's esbuild hooks. esbuild does not tell a plugin whether it is in watch mode,
 * so the hooks always list the files to watch.
 */
import { existsSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, isAbsolute, join, relative } from "node:path";
import { threadId } from "node:worker_threads";
import type { PartialMessage, PluginBuild } from "esbuild";
import { refuseServedCode } from "./esbuild-served.ts";
import { LiveScripts } from "./live-scripts.ts";
import type { BundlerResolve, Failure } from "./live-scripts.ts";
import type { PluginOptions } from "./options.ts";
import { lineAt } from "./sources.ts";
import { poll } from "./watch.ts";

export function esbuildHooks(build: PluginBuild, options: PluginOptions | undefined): void {
  const { absWorkingDir = process.cwd(), outdir, outfile } = build.initialOptions;
  const outputs = [outdir, outfile].flatMap((path) => path ?? []);
  const scripts = new LiveScripts(absWorkingDir, options, outputs);
  let hasListedWatchFiles = false;
  const reminder = new RebuildReminder(scripts);
  build.onDispose(() => reminder.close());
  const bundler: BundlerResolve = async (specifier, importer) => {
    const from = { importer, resolveDir: dirname(importer) };
    const { path } = await build.resolve(specifier, { ...from, kind: "import-statement" });
    return isAbsolute(path) ? path : undefined;
  };
  build.onStart(async () => {
    reminder.build = "running";
    // If the first refresh changed a script, an error or a warning, the generator has run. Refresh
    // again, because esbuild would miss a file that was saved meanwhile.
    const { changes, hasNews } = scripts.refresh();
    if (hasNews || changes.length > 0) scripts.refresh();
    hasListedWatchFiles = false;
    const misresolved = await scripts.misresolved(bundler);
    return {
      errors: [...scripts.failures, ...misresolved].map((failure) =>
        messageOf(failure, scripts.root),
      ),
      warnings: scripts.warnings.map((text) => ({ text })),
    };
  });
  // This hook only registers files to watch. Since it returns no contents, the next loader handles
  // the file.
  build.onLoad({ filter: /./ }, () => {
    if (hasListedWatchFiles) return undefined;
    hasListedWatchFiles = true;
    // Watch only TypeScript sources. JavaScript may be the output of another build that watches
    // this one's, which would loop.
    const sources = scripts.sources.filter((path) => /\.[cm]?tsx?$/.test(path));
    return {
      watchFiles: [...new Set([...scripts.files, ...sources, reminder.file])],
      watchDirs: scripts.folders.filter(existsSync),
    };
  });
  refuseServedCode(build, scripts);
  build.onEnd(() => {
    // esbuild misses a source that was saved before it began to watch it.
    const { changes, hasNews } = scripts.refresh();
    reminder.build = hasNews || changes.length > 0 ? "outdated" : "current";
  });
}

let reminders = 0;

/**
 * Writes a temporary file, which esbuild watches, after a change that esbuild would miss: a
 * replaced link, or a file that appears where an import was looked for.
 */
class RebuildReminder {
  readonly file = join(tmpdir(), `aura-watch-${process.pid}-${threadId}-${(reminders += 1)}`);
  /** The state of the last build. It also counts as running once the next one has been asked for. */
  build: "running" | "current" | "outdated" = "running";
  readonly #stop: () => void;
  #count = 0;

  constructor(scripts: LiveScripts) {
    this.#stop = poll(() => {
      if (this.build === "outdated" || (this.build === "current" && scripts.hasChanged()))
        this.#remind();
    }, "unref");
  }

  close(): void {
    this.#stop();
    if (this.#count > 0) rmSync(this.file, { force: true });
  }

  #remind(): void {
    try {
      // The name is predictable, so never write through what another user may have put there.
      rmSync(this.file, { force: true });
      writeFileSync(this.file, String(this.#count + 1), { flag: "wx" });
      this.#count += 1;
    } catch {
      // Without a temporary folder, only the changes that esbuild sees itself start a build.
    }
    this.build = "running";
  }
}

function messageOf({ message: text, place }: Failure, root: string): PartialMessage {
  if (place === undefined) return { text };
  const { file, line, column } = place;
  const lineText = lineAt(place);
  return { text, location: { file: relative(root, file), line, column: column - 1, lineText } };
}
