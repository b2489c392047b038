/**
 * Bundles the simulator with a user's protocol into one script, which is embedded in the explorer
 * page and run there in a web worker. That lets the page simulate new "what if" scenarios without a
 * server.
 */
import { resolve } from "node:path";
import { fileURLToPath } from "node:url";
import type { Plugin } from "esbuild";
import { Resolver } from "../../codegen/reach/resolve.ts";
import { readSource } from "../../codegen/files/text-file.ts";
import { errorMessage } from "../../dsl/support/built-ins.ts";
import { ProtocolError } from "../../dsl/index.ts";
import type { TrialSource } from "../loading/load.ts";

/** The package's root folder, with a trailing slash. */
const packageRoot = fileURLToPath(new URL("../../../", import.meta.url));

/**
 * Returns the source of the worker script. Its entry point is generated: it imports the user's
 * modules, and passes them to `serve` in `worker.ts`.
 * @throws ProtocolError `InvalidInput` if the modules cannot be bundled for a browser
 */
export async function bundleWorker(source: TrialSource): Promise<string> {
  const { modules, protocol, exported, params, roles, cwd } = source;
  const actions = source.actions.map((file) => resolve(cwd, file));
  // Import esbuild lazily, so that it is loaded only when a page is built.
  const { build } = await import("esbuild");
  const paths = [...modules, ...actions];
  const names = paths.map((_, at) => `module${at}`);
  const own = names.slice(0, modules.length);
  const actionNames = names.slice(modules.length);
  const lines = [
    `import { serve } from ${JSON.stringify(fileURLToPath(new URL("worker.js", import.meta.url)))};`,
    ...paths.map((path, at) => `import * as ${names[at]} from ${JSON.stringify(path)};`),
    `serve([${own.join()}], ${JSON.stringify({ protocol, exported })}, { modules: [${actionNames.join()}], ...${JSON.stringify({ params, roles })} }, globalThis);`,
  ];
  try {
    const { outputFiles } = await build({
      stdin: { contents: lines.join("\n"), resolveDir: packageRoot },
      bundle: true,
      minify: true,
      write: false,
      format: "iife",
      target: "es2022",
      logLevel: "silent",
      plugins: [singleRuntimePlugin, tsconfigPlugin()],
    });
    return outputFiles[0]?.text ?? "";
  } catch (cause) {
    throw new ProtocolError({
      code: "InvalidInput",
      what: `the protocol cannot run in a browser: ${errorMessage(cause)}`,
      todo: "Correct that. Its trial and actions cannot use Node-only imports",
      cause,
    });
  }
}

/**
 * An esbuild plugin that resolves every import of the DSL and the runtime to the CLI's own compiled
 * copy, whether it names the package or, as the built-in protocols do, a relative path to its
 * sources. With two copies in the bundle, neither would recognize the other's error classes.
 *
 * `build.resolve` calls this plugin again, so its own calls are marked with `pluginData` to end the
 * recursion.
 */
const singleRuntimePlugin: Plugin = {
  name: "one runtime",
  setup: (build) => {
    build.onLoad({ filter: /\.[cm]?ts$/ }, ({ path }) => ({
      contents: readSource(path),
      loader: "ts",
    }));
    // A protocol uses only the DSL from the package's root export, so bundle nothing else.
    build.onResolve({ filter: /^aura-choreography$/ }, ({ kind }) =>
      build.resolve("aura-choreography/dsl", { kind }),
    );
    build.onResolve({ filter: /^aura-choreography\// }, ({ path, kind, pluginData }) =>
      pluginData === packageRoot
        ? undefined
        : build.resolve(path, { kind, resolveDir: packageRoot, pluginData: packageRoot }),
    );
    build.onResolve({ filter: /^\./ }, async ({ path, kind, resolveDir, pluginData }) => {
      if (pluginData === packageRoot) return undefined;
      const found = await build.resolve(path, { kind, resolveDir, pluginData: packageRoot });
      if (!found.path.startsWith(packageRoot)) return found;
      const [, own] =
        /^((?:dsl|runtime)\/.*)\.ts$/.exec(found.path.slice(packageRoot.length)) ?? [];
      return own === undefined ? found : { ...found, path: `${packageRoot}dist/${own}.js` };
    });
  },
};

/**
 * Returns an esbuild plugin that resolves aliases and workspace packages as the generator does.
 * esbuild reads neither project references nor `customConditions`.
 */
function tsconfigPlugin(): Plugin {
  const resolver = new Resolver();
  return {
    name: "tsconfig",
    setup: (build) =>
      build.onResolve({ filter: /^[^./]/, namespace: "file" }, ({ path, importer }) => {
        const from = importer.replaceAll("\\", "/");
        if (importer.startsWith(resolve(packageRoot, "dist")) || from.includes("/node_modules/"))
          return undefined;
        const found = resolver.resolve(path, from);
        if (found.kind !== "own" || found.path === found.types) return undefined;
        // esbuild chooses among a package's builds, since one of them may be for browsers.
        const isPackageBuild = /\.[cm]?js$/.test(found.path) && !resolver.isRedirected(path, from);
        return isPackageBuild ? undefined : { path: resolve(found.path) };
      }),
  };
}
