/** The simulator and a protocol as one script, which a page can run by itself. */
import { fileURLToPath } from "node:url";
import type { Plugin } from "esbuild";
import { readSource } from "../../codegen/files/text-file.ts";
import { errorMessage } from "../../dsl/support/built-ins.ts";
import { ProtocolError } from "../../dsl/index.ts";

/** The folder of the package, with its slash. */
const home = fileURLToPath(new URL("../../../", import.meta.url));

/**
 * @param modules with the trial of the protocol, or its scripts
 * @param actions the modules of `--actions`
 * @param params those of `--params`
 * @throws ProtocolError `InvalidInput` where they need what a browser does not have
 */
export async function bundled(
  modules: readonly string[],
  actions: readonly string[],
  params: unknown,
): Promise<string> {
  // Only here: whoever imports the package gets none of it.
  const { build } = await import("esbuild");
  const all = [...modules, ...actions];
  const names = all.map((_, at) => `module${at}`);
  const own = names.slice(0, modules.length);
  const added = names.slice(modules.length);
  const lines = [
    `import { serve } from ${JSON.stringify(fileURLToPath(new URL("worker.js", import.meta.url)))};`,
    ...all.map((path, at) => `import * as ${names[at]} from ${JSON.stringify(path)};`),
    `serve([${own.join()}], { modules: [${added.join()}], params: ${JSON.stringify(params)} }, globalThis);`,
  ];
  try {
    const { outputFiles } = await build({
      stdin: { contents: lines.join("\n"), resolveDir: home },
      bundle: true,
      minify: true,
      write: false,
      format: "iife",
      target: "es2022",
      logLevel: "silent",
      plugins: [oneRuntime],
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

/** The language and the runtime are always those of the command: of two copies, neither knew the errors of the other. */
const oneRuntime: Plugin = {
  name: "one runtime",
  setup: (build) => {
    build.onLoad({ filter: /\.[cm]?ts$/ }, ({ path }) => ({
      contents: readSource(path),
      loader: "ts",
    }));
    // Of the root export, a protocol uses only the language.
    build.onResolve({ filter: /^aura-choreography$/ }, ({ kind }) =>
      build.resolve("aura-choreography/dsl", { kind }),
    );
    build.onResolve({ filter: /^aura-choreography\// }, ({ path, kind, pluginData }) =>
      pluginData === home
        ? undefined
        : build.resolve(path, { kind, resolveDir: home, pluginData: home }),
    );
    build.onResolve({ filter: /^\./ }, async ({ path, kind, resolveDir, pluginData }) => {
      if (pluginData === home) return undefined;
      const found = await build.resolve(path, { kind, resolveDir, pluginData: home });
      if (!found.path.startsWith(home)) return found;
      const [, own] = /^((?:dsl|runtime)\/.*)\.ts$/.exec(found.path.slice(home.length)) ?? [];
      return own === undefined ? found : { ...found, path: `${home}dist/${own}.js` };
    });
  },
};
