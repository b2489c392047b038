/** The bundler plugin from the packed package, in a project that has neither Vite nor webpack. */
import { expect, it } from "vitest";
import { deal, shop } from "../codegen/plugin/shop.ts";
import { install, run, tsc } from "./project.ts";

const build = `import { build } from "esbuild";
import aura from "aura-choreography/esbuild";
import forVite from "aura-choreography/vite";
import forWebpack from "aura-choreography/webpack";
export const others = [forVite({ served: ["shop"] }), forWebpack()];
await build({ entryPoints: ["src/page.ts"], bundle: true, outfile: "out/page.js", plugins: [aura()] });
`;

it("builds a page, and its types need no bundler", () => {
  const project = shop({ "build.js": build, "build.ts": build });
  project.remove("node_modules");
  install(project.folder);
  project.write("src/terms.ts", deal({ within: "21s" }));
  expect(run(project.folder, "build.js")).toMatchObject({ status: 0, stderr: "" });
  expect(project.read("out/page.js")).toContain('"21s"');
  const compilerOptions = { module: "nodenext", strict: true, noEmit: true, types: [] };
  project.write("tsconfig.json", JSON.stringify({ compilerOptions, files: ["build.ts"] }));
  expect(tsc("typescript", project.folder)).toBe("");
});
