/**
 * Runs one bundler with the plugin in watch mode, on `main.ts` in the working folder. After each
 * build it prints a line with the errors, or with the bundle's digest. The development server is
 * asked for a script again and again instead.
 */
import { existsSync, readFileSync } from "node:fs";
import { createRequire } from "node:module";
import { resolve } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import * as esbuild from "esbuild";
import * as vite from "vite";
import webpack from "webpack";
import forEsbuild from "../../codegen/plugin/esbuild.ts";
import forVite from "../../codegen/plugin/vite.ts";
import forWebpack from "../../codegen/plugin/webpack.ts";

const digest = /[0-9a-f]{64}/;
const entry = resolve("main.ts");
const bundle = resolve("out/main.js");
/** Only the plugin resolves `rules`, so no watcher of the bundler helps it. */
const external = ["aura-choreography/dsl", "aura-choreography/runtime/schema", "valibot", "rules"];

function report(errors: readonly unknown[]): void {
  const code = errors.length === 0 && existsSync(bundle) ? readFileSync(bundle, "utf8") : "";
  console.log(digest.exec(code)?.[0] ?? `failed: ${JSON.stringify(errors.map(String))}`);
}

const bundlers: Readonly<Record<string, () => unknown>> = {
  esbuild: async () => {
    const reporting: esbuild.Plugin = {
      name: "report",
      setup: (build) => build.onEnd(({ errors }) => report(errors.map(({ text }) => text))),
    };
    const context = await esbuild.context({
      entryPoints: [entry],
      outfile: bundle,
      bundle: true,
      external,
      logLevel: "silent",
      plugins: [forEsbuild(), reporting],
    });
    await context.watch();
  },
  vite: async () => {
    const output = { entryFileNames: "main.js" };
    const watcher = await vite.build({
      configFile: false,
      logLevel: "silent",
      plugins: [forVite()],
      build: { outDir: "out", watch: {}, rolldownOptions: { input: entry, external, output } },
    });
    if (!("on" in watcher)) throw new Error("Vite does not watch");
    watcher.on("event", (event) => {
      if (event.code === "BUNDLE_END") report([]);
      if (event.code === "ERROR") report([event.error]);
    });
  },
  "vite dev": async () => {
    const leavingExternal: vite.Plugin = {
      name: "external",
      enforce: "pre",
      resolveId: (id) => (external.includes(id) ? { id, external: true } : undefined),
    };
    const server = await vite.createServer({
      configFile: false,
      logLevel: "silent",
      plugins: [forVite(), leavingExternal],
      server: { middlewareMode: true, ws: false, preTransformRequests: false },
      optimizeDeps: { noDiscovery: true },
    });
    for (;;) {
      const line = await server.transformRequest("/src/generated/bid.a.ts").then(
        (served) => digest.exec(served?.code ?? "")?.[0],
        (error: unknown) => `failed: ${JSON.stringify(String(error))}`,
      );
      console.log(line);
      await sleep(100);
    }
  },
  webpack: () => {
    const transformer = createRequire(import.meta.url).resolve("esbuild");
    webpack({
      mode: "development",
      devtool: false,
      entry,
      externals: external,
      output: { path: resolve("out"), filename: "main.js" },
      resolve: { extensionAlias: { ".js": [".ts", ".js"] }, alias: { rules: false } },
      module: { rules: [{ test: /\.ts$/, loader: "./loader.cjs", options: { transformer } }] },
      plugins: [forWebpack()],
    }).watch({}, (error, stats) => report(error ? [error] : (stats?.compilation.errors ?? [])));
  },
};

await bundlers[process.argv[2] ?? ""]?.();
