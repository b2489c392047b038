/**
 * Joins the compiled modules into a few shared chunks for Node, which spends about a millisecond on each file that it
 * loads. Bundlers keep the separate modules: they can drop whole files, and replace some for a browser.
 */
import { isAbsolute, posix } from "node:path";
import { build } from "rolldown";
import type { PreRenderedChunk } from "rolldown";
import manifest from "./package.json" with { type: "json" };

const FOLDER = "dist/node";

const entries = Object.values(manifest.exports).flatMap((target): [string, string][] =>
  typeof target === "string"
    ? []
    : [[posix.relative(FOLDER, target.node).replace(/\.js$/, ""), target.default]],
);

/** Names a chunk after the folder that most of its modules come from, since stack traces show that name. */
function nameOf({ moduleIds }: PreRenderedChunk): string {
  const counts = new Map<string, number>();
  for (const id of moduleIds.filter((each) => isAbsolute(each))) {
    const folders = id.split(/[\\/]/).slice(0, -1);
    const name = folders
      .slice(folders.lastIndexOf("dist") + 1)
      .slice(0, 2)
      .join("-");
    counts.set(name, (counts.get(name) ?? 0) + 1);
  }
  const [name] = [...counts].reduce(
    (most, each) => (each[1] > most[1] ? each : most),
    ["shared", 0],
  );
  return `chunks/${name}.js`;
}

await build({
  input: Object.fromEntries(entries),
  external: (id) => !id.startsWith(".") && !isAbsolute(id),
  platform: "neutral",
  tsconfig: false,
  // The "use client" of the React entry point stays at the top of its file.
  checks: { moduleLevelDirective: false, pluginTimings: false },
  output: {
    dir: FOLDER,
    chunkFileNames: nameOf,
    // Stack traces keep the functions' own names, and a comment in the chunk names each module.
    keepNames: true,
    minifyInternalExports: false,
    comments: false,
  },
});
