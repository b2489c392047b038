/** Vite, esbuild and webpack with the plugin, each behind the same two functions. */
import { readFileSync } from "node:fs";
import { createRequire } from "node:module";
import { join } from "node:path";
import * as esbuild from "esbuild";
import * as vite from "vite";
import { onTestFinished } from "vitest";
import webpack from "webpack";
import forEsbuild from "../../../codegen/plugin/esbuild.ts";
import type { PluginOptions } from "../../../codegen/plugin/options.ts";
import forVite from "../../../codegen/plugin/vite.ts";
import forWebpack from "../../../codegen/plugin/webpack.ts";
import type { Workbench } from "../workbench.ts";

interface Built {
  readonly code: string;
  readonly errors: string;
  readonly warnings: readonly string[];
}

interface Settings extends PluginOptions {
  readonly forNode?: boolean;
  readonly alias?: Record<string, string>;
}

interface Bundler {
  readonly name: string;
  build(project: Workbench, settings?: Settings): Promise<Built>;
  /** @returns the builds so far; the array grows until the test ends */
  watch(project: Workbench): Promise<readonly Built[]>;
}

function built({ folder }: Workbench, errors: string, warnings: readonly string[]): Built {
  const code = errors === "" ? readFileSync(join(folder, "out/page.js"), "utf8") : "";
  return { code, errors, warnings };
}

function esbuildOptions(project: Workbench, settings: Settings, builds: Built[]) {
  const record: esbuild.Plugin = {
    name: "record",
    setup: (build) =>
      build.onEnd(({ errors, warnings }) => {
        const texts = warnings.map(({ text }) => text);
        builds.push(built(project, errors.map(({ text }) => text).join("\n"), texts));
      }),
  };
  return {
    absWorkingDir: project.folder,
    entryPoints: ["src/page.ts"],
    outfile: "out/page.js",
    bundle: true,
    alias: settings.alias ?? {},
    logLevel: "silent",
    ...(settings.forNode === true && { platform: "node" }),
    plugins: [forEsbuild(settings), record],
  } satisfies esbuild.BuildOptions;
}

const withEsbuild: Bundler = {
  name: "esbuild",
  build: async (project, settings = {}) => {
    const builds: Built[] = [];
    const failure = await esbuild.build(esbuildOptions(project, settings, builds)).catch(String);
    return builds[0] ?? built(project, JSON.stringify(failure), []);
  },
  watch: async (project) => {
    const builds: Built[] = [];
    const context = await esbuild.context(esbuildOptions(project, {}, builds));
    onTestFinished(() => context.dispose());
    await context.watch();
    return builds;
  },
};

function viteConfig(project: Workbench, settings: Settings, warnings: string[]): vite.InlineConfig {
  return {
    root: project.folder,
    configFile: false,
    customLogger: { ...vite.createLogger("silent"), warn: (text) => void warnings.push(text) },
    logLevel: "warn",
    resolve: { alias: settings.alias ?? {} },
    plugins: [forVite(settings)],
    build: {
      outDir: "out",
      minify: false,
      ssr: settings.forNode === true,
      rolldownOptions: {
        input: join(project.folder, "src/page.ts"),
        output: { entryFileNames: "page.js" },
      },
    },
  };
}

const withVite: Bundler = {
  name: "Vite",
  build: async (project, settings = {}) => {
    const warnings: string[] = [];
    const errors = await vite.build(viteConfig(project, settings, warnings)).then(() => "", String);
    return built(project, errors, warnings);
  },
  watch: async (project) => {
    const [builds, warnings]: [Built[], string[]] = [[], []];
    const config = viteConfig(project, {}, warnings);
    const watcher = await vite.build(vite.mergeConfig(config, { build: { watch: {} } }));
    if (!("on" in watcher)) throw new Error("Vite does not watch");
    onTestFinished(() => watcher.close());
    watcher.on("event", (event) => {
      if (event.code === "BUNDLE_END" || event.code === "ERROR")
        builds.push(
          built(project, "error" in event ? event.error.message : "", warnings.splice(0)),
        );
    });
    return builds;
  },
};

function webpackCompiler(project: Workbench, settings: Settings): webpack.Compiler {
  const transformer = JSON.stringify(createRequire(import.meta.url).resolve("esbuild"));
  project.write(
    "loader.cjs",
    `module.exports = (text) => require(${transformer}).transformSync(text, { loader: "ts" }).code;`,
  );
  return webpack({
    context: project.folder,
    mode: "development",
    devtool: false,
    resolve: { alias: settings.alias ?? {} },
    target: settings.forNode === true ? "node" : "web",
    entry: "./src/page.ts",
    output: { path: join(project.folder, "out"), filename: "page.js" },
    module: { rules: [{ test: /\.ts$/, loader: "./loader.cjs" }] },
    plugins: [forWebpack(settings)],
  });
}

function webpackBuilt(project: Workbench, error: Error | null, stats?: webpack.Stats): Built {
  const { errors = [], warnings = [] } = stats?.compilation ?? {};
  const texts = warnings.map(({ message }) => message);
  return built(project, [error ?? [], ...errors].flat().join("\n"), texts);
}

const withWebpack: Bundler = {
  name: "webpack",
  build: (project, settings = {}) =>
    new Promise((resolve) =>
      webpackCompiler(project, settings).run((error, stats) =>
        resolve(webpackBuilt(project, error, stats)),
      ),
    ),
  watch: async (project) => {
    const builds: Built[] = [];
    const watching = webpackCompiler(project, {}).watch({}, (error, stats) =>
      builds.push(webpackBuilt(project, error, stats)),
    );
    onTestFinished(() => new Promise<void>((resolve) => watching?.close(() => resolve())));
    return builds;
  },
};

export const bundlers: readonly Bundler[] = [withEsbuild, withVite, withWebpack];
