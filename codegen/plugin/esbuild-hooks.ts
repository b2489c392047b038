/**
 * Installs the plugin's esbuild hooks. esbuild does not tell a plugin whether it is in watch mode,
 * so the hooks always list the files to watch.
 */
import { existsSync } from "node:fs";
import { relative } from "node:path";
import type { PartialMessage, PluginBuild } from "esbuild";
import { LiveScripts } from "./live-scripts.ts";
import type { Failure } from "./live-scripts.ts";
import type { PluginOptions } from "./options.ts";
import { lineAt } from "./sources.ts";

export function esbuildHooks(build: PluginBuild, options: PluginOptions | undefined): void {
  const { absWorkingDir = process.cwd(), outdir, outfile, platform } = build.initialOptions;
  const outputs = [outdir, outfile].flatMap((path) => path ?? []);
  const scripts = new LiveScripts(absWorkingDir, options, outputs);
  let hasListedWatchFiles = false;
  build.onStart(() => {
    // If the first refresh changed a script, an error or a warning, the generator has run. Refresh
    // again, because esbuild would miss a file that was saved meanwhile.
    const { changes, hasNews } = scripts.refresh();
    if (hasNews || changes.length > 0) scripts.refresh();
    hasListedWatchFiles = false;
    return {
      errors: scripts.failures.map((failure) => messageOf(failure, scripts.root)),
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
      watchFiles: [...new Set([...scripts.files, ...sources])],
      watchDirs: scripts.folders.filter(existsSync),
    };
  });
  const isBrowser = platform === undefined || platform === "browser";
  // The metafile lists the bundle's inputs, which are needed to warn if a server-side role's code
  // leaks into a browser bundle.
  if (isBrowser) build.initialOptions.metafile = true;
  build.onEnd(async ({ metafile, warnings }) => {
    const leakWarnings = isBrowser ? scripts.leaks(Object.keys(metafile?.inputs ?? {})) : [];
    // esbuild misses a source that was saved before it began to watch it. Regenerating here changes
    // the watched scripts, which starts the next build.
    scripts.refresh();
    // esbuild does not reliably print the warnings that `onEnd` returns, so add them to the build's
    // result and print them here.
    const messages = leakWarnings.map((text) => ({
      id: "",
      pluginName: "aura",
      text,
      location: null,
      notes: [],
      detail: undefined,
    }));
    warnings.push(...messages);
    await print(messages, build);
  });
}

async function print(warnings: PartialMessage[], build: PluginBuild): Promise<void> {
  const { logLevel, color = process.stderr.isTTY } = build.initialOptions;
  if (warnings.length === 0 || logLevel === "silent" || logLevel === "error") return;
  const texts = await build.esbuild.formatMessages(warnings, { kind: "warning", color });
  process.stderr.write(texts.join(""));
}

function messageOf({ message: text, place }: Failure, root: string): PartialMessage {
  if (place === undefined) return { text };
  const { file, line, column } = place;
  const lineText = lineAt(place);
  return { text, location: { file: relative(root, file), line, column: column - 1, lineText } };
}
