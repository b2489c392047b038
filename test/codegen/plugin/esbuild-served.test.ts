/** How esbuild, with its default platform and its order of plugins, treats a served role's actions. */
import { existsSync, readFileSync } from "node:fs";
import { join } from "node:path";
import * as esbuild from "esbuild";
import { expect, it } from "vitest";
import forEsbuild from "../../../codegen/plugin/esbuild.ts";
import { server, shop } from "./shop.ts";

const refusal = "holds actions of 'shop'";

function build(options: esbuild.BuildOptions, files: Record<string, string> = {}) {
  const { folder } = shop({ "src/server.ts": server, ...files });
  const result = esbuild.build({
    absWorkingDir: folder,
    outdir: "out",
    bundle: true,
    packages: "external",
    logLevel: "silent",
    ...options,
    plugins: [...(options.plugins ?? []), forEsbuild()],
  });
  return { result, has: (file: string) => existsSync(join(folder, "out", file)) };
}

it("builds a server that leaves the platform at its default", async () => {
  const { result, has } = build({ entryPoints: ["src/server.ts"] });
  await result;
  expect(has("server.js")).toBe(true);
});

it.each<[string, esbuild.BuildOptions]>([
  ["a server for the browser", { entryPoints: ["src/server.ts"], platform: "browser" }],
  ["a page beside a server", { entryPoints: { server: "src/server.ts", page: "src/page.ts" } }],
])("refuses %s", async (_, options) => {
  await expect(build(options).result).rejects.toThrow(refusal);
});

it("refuses a page whose server hides its role in a wrapper", async () => {
  const { result } = build(
    { entryPoints: ["src/page.ts"] },
    {
      "src/server.ts": `import { serve } from "aura-choreography/server";
export const host = (protocol: never, role: string) => serve(protocol, { role });`,
      "src/client.ts": `import { connect } from "aura-choreography/client";
export const open = (protocol: never) => connect(protocol, { role: "customer" });`,
    },
  );
  await expect(result).rejects.toThrow(refusal);
});

it("leaves no bundle if an earlier plugin loads the files", async () => {
  const loader: esbuild.Plugin = {
    name: "loader",
    setup: (each) =>
      each.onLoad({ filter: /\.ts$/ }, ({ path }) => ({
        contents: readFileSync(path),
        loader: "ts",
      })),
  };
  const { result, has } = build({ entryPoints: ["src/page.ts"], plugins: [loader] });
  await expect(result).rejects.toThrow(refusal);
  expect(has("page.js")).toBe(false);
});
