/** Every tool resolves the package to the same files, whatever its export conditions. Reads dist/. */
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { build } from "esbuild";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import manifest from "../../package.json" with { type: "json" };
import { root } from "../tidy/source.ts";
import { install, run } from "./project.ts";

it("no entry point depends on an export condition", () => {
  const targets = Object.values(manifest.exports).filter((each) => typeof each !== "string");
  expect(new Set(targets.map((each) => Object.keys(each).join()))).toEqual(
    new Set(["types,default"]),
  );
});

describe("under Vitest", () => {
  const project = mkdtempSync(join(tmpdir(), "aura-one-copy-"));
  const files: Readonly<Record<string, string>> = {
    "node_modules/library/package.json": '{ "type": "module", "exports": "./index.js" }',
    "node_modules/library/index.js": 'export { Home } from "aura-choreography";',
    // Vite resolves the tests of jsdom and happy-dom as a client's code.
    "dom.js":
      'export default { name: "dom", viteEnvironment: "client", setup: () => ({ teardown() {} }) };',
    "vitest.config.js": `
      import { defaultClientConditions, defaultServerConditions } from "vite";
      const workspace = {
        resolve: { conditions: ["source", ...defaultClientConditions] },
        ssr: { resolve: { conditions: ["source", ...defaultServerConditions] } },
      };
      const projects = ["node", "./dom.js"].map((environment) => ({
        ...workspace,
        test: { name: environment, environment },
      }));
      export default { test: { projects, maxWorkers: 1 } };`,
    "home.test.js": `
      import { Home } from "aura-choreography";
      import * as library from "library";
      import { expect, test } from "vitest";
      test("one class", () => expect(library.Home === Home).toBe(true));`,
  };
  beforeAll(() => {
    install(project, "vite", "vitest");
    for (const [path, text] of Object.entries(files)) {
      mkdirSync(dirname(join(project, path)), { recursive: true });
      writeFileSync(join(project, path), text);
    }
  });
  afterAll(() => rmSync(project, { recursive: true }));

  it("a test and an installed library share one Home, with a workspace's condition", () => {
    const { stdout } = run(project, "node_modules/vitest/vitest.mjs", "run", "--reporter=json");
    expect(JSON.parse(stdout)).toMatchObject({ numPassedTests: 2, success: true });
  });
});

describe.each(["browser", "node"] as const)("a bundle for %s", (platform) => {
  /** The bundle's size, and the package's files that have code in it. */
  async function bundled(name: string, conditions?: string[]) {
    const { metafile } = await build({
      stdin: { contents: `export { ${name} } from "aura-choreography";`, resolveDir: root },
      absWorkingDir: root,
      bundle: true,
      minify: true,
      write: false,
      metafile: true,
      format: "esm",
      platform,
      ...(conditions && { conditions }),
    });
    const { bytes = 0, inputs = {} } = Object.values(metafile.outputs)[0] ?? {};
    const files = Object.entries(inputs).flatMap(([file, { bytesInOutput }]) =>
      file.startsWith("dist/") && bytesInOutput > 0 ? [file] : [],
    );
    return { bytes, files };
  }

  it("of verifyStatement stays small with a custom condition", async () => {
    const custom = await bundled("verifyStatement", ["source"]);
    expect(custom.files).toEqual((await bundled("verifyStatement")).files);
    expect(custom.files).toContain("dist/protocols/signing/statement.js");
    expect(custom.bytes).toBeLessThan(60_000);
  });

  it("of Home has only its platform's code with a custom condition", async () => {
    const { files } = await bundled("Home", ["source"]);
    expect([
      files.includes("dist/runtime/platform/node/index.browser.js"),
      files.includes("dist/runtime/platform/node/file-access.js"),
    ]).toEqual([platform === "browser", platform === "node"]);
  });
});
