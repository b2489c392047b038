/** What an application ships to a device: the language alone, or one role's script. */
import { execFileSync } from "node:child_process";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { build } from "esbuild";
import type { Plugin } from "esbuild";
import { describe, expect, it, onTestFinished } from "vitest";
import { checkoutClient, firstLoad } from "../bench/first-load.ts";
import { root } from "../tidy/source.ts";

interface Bundle {
  /** Files of this repository with code in the bundle. */
  readonly files: readonly string[];
  /** Modules that the bundle imports. */
  readonly imports: readonly string[];
}

async function bundle(path: string): Promise<Bundle> {
  const { metafile } = await build({
    absWorkingDir: root,
    entryPoints: [path],
    bundle: true,
    write: false,
    metafile: true,
    format: "esm",
    platform: "neutral",
    packages: "external",
    logLevel: "silent",
  });
  const outputs = Object.values(metafile.outputs);
  return {
    files: outputs.flatMap(({ inputs }) =>
      Object.entries(inputs).flatMap(([file, { bytesInOutput }]) =>
        bytesInOutput > 0 ? [file] : [],
      ),
    ),
    imports: outputs.flatMap((output) => output.imports.map((each) => each.path)),
  };
}

/** Compressed bytes that a page with a device loads first. */
async function deviceBytes(plugins: Plugin[] = []): Promise<number> {
  return (await firstLoad(root, { entryPoints: { stdin: "dist/hosts/device/index.js" }, plugins }))
    .gzipped;
}

/** Plays the saga with a fare that is sold out, and prints the cancelled bookings. */
const SAGA_PAGE = `
import { fleet } from "./dist/runtime/simulator/testing.js";
import { saga } from "./dist/test/fixtures/protocols/saga/generated/saga.protocol.js";
const cancelled = [];
const reason = await fleet("ann", "ben", "cat")
  .play(saga, {
    participants: { agency: "ann", airline: "ben", hotel: "cat" },
    params: { city: "Oslo" },
    inputs: () => ({
      book: (what) => (what === "fare" ? Promise.reject(new Error("sold out")) : what),
      cancel: (booking) => cancelled.push(booking),
    }),
  })
  .catch((error) => error.reason);
console.log(JSON.stringify({ reason, cancelled: cancelled.sort() }));
`;

describe("the session code that a browser loads on demand", () => {
  const ON_DEMAND = "dist/runtime/session/run/on-demand.js";
  const split = {
    absWorkingDir: root,
    bundle: true,
    splitting: true,
    metafile: true,
    format: "esm",
    platform: "browser",
  } as const;

  it.each(["dist/hosts/device/index.js", "dist/hosts/client/index.js"])(
    "imports no other chunk of %s",
    async (entry) => {
      const options = { entryPoints: [entry], outdir: root, write: false };
      const { metafile } = await build({ ...split, ...options });
      const chunks = Object.values(metafile.outputs);
      const chunk = chunks.find(({ entryPoint }) => entryPoint === ON_DEMAND);
      expect(Object.keys(chunk?.inputs ?? {})).toContain("dist/runtime/session/undo/undoing.js");
      // Each entry point imports the bundler's own helpers, a chunk without sources.
      const imported = (chunk?.imports ?? []).flatMap(({ path }) =>
        Object.keys(metafile.outputs[path]?.inputs ?? { [path]: {} }),
      );
      expect(imported).toEqual([]);
    },
  );

  it("undoes the steps of a failed session, through the bridge", async () => {
    const outdir = mkdtempSync(join(tmpdir(), "aura-bundle-"));
    onTestFinished(() => rmSync(outdir, { recursive: true }));
    const stdin = { contents: SAGA_PAGE, resolveDir: root };
    const { metafile } = await build({ ...split, stdin, outdir, outExtension: { ".js": ".mjs" } });
    const chunk = Object.values(metafile.outputs).find((each) => each.entryPoint === ON_DEMAND);
    expect(Object.keys(chunk?.inputs ?? {})).toContain(
      "dist/runtime/session/bridge/runtime.browser.js",
    );
    const printed = execFileSync(process.execPath, [join(outdir, "stdin.mjs")]);
    expect(JSON.parse(String(printed))).toEqual({
      reason: "ActionFailed",
      cancelled: ["deposit", "flight to Oslo", "room in Oslo", "seat for Ann"],
    });
  });
});

describe("a bundle", () => {
  it("of the language is only the language", async () => {
    const { files, imports } = await bundle("dsl/index.ts");
    expect(imports).toEqual([]);
    expect(files.filter((file) => !file.startsWith("dsl/"))).toEqual([]);
    expect(files).toContain("dsl/projection/project.ts");
  });

  it.each([
    "runtime/index.ts",
    "runtime/conformance/index.ts",
    "runtime/simulator/index.ts",
    "protocols/index.ts",
    "hosts/device/index.ts",
  ])("of %s runs outside of Node", async (path) => {
    const { imports, files } = await bundle(path);
    expect(files.length).toBeGreaterThan(10);
    expect(imports.filter((name) => name.startsWith("node:"))).toEqual([]);
  });

  it("of a device with its relay client fits 248 kB, without Automerge", async () => {
    const bytes = await deviceBytes();
    console.info(`bundle: a device takes ${bytes} bytes, compressed`);
    expect(bytes).toBeGreaterThan(100_000);
    expect(bytes).toBeLessThan(248_000);
  });

  it("of a device fits 260 kB with the HPKE suite, which its first connection loads", async () => {
    // Undoes the entry of package.json's `browser` field that defers the suite.
    const path = join(root, "dist/runtime/crypto/hpke-load.js");
    const withSuite: Plugin = {
      name: "with-suite",
      setup: (bundler) => bundler.onResolve({ filter: /\/hpke-load\.js$/ }, () => ({ path })),
    };
    const bytes = await deviceBytes([withSuite]);
    console.info(`bundle: with the suite, ${bytes} bytes`);
    expect(bytes).toBeGreaterThan((await deviceBytes()) + 10_000);
    expect(bytes).toBeLessThan(260_000);
  });

  it("of the checkout client fits 115 kB, without code that only an account needs", async () => {
    const { gzipped, sources } = await checkoutClient(root);
    expect(gzipped).toBeLessThan(115_000);
    expect(sources.has("dist/runtime/ledger/fixed.js")).toBe(true);
    const ofAccounts =
      /\/(account\/(state|events|amendment)|admission|voting-key)\.js$|\/membership\//;
    expect([...sources.keys()].filter((file) => ofAccounts.test(file))).toEqual([]);
  });

  it("of what is for Node does not", async () => {
    const { imports } = await bundle("hosts/relay/server.ts");
    expect(imports).toContain("node:fs");
  });

  it.each([
    ["coordinator", "participant"],
    ["participant", "coordinator"],
  ])("of DKD's %s has no code of the %s", async (role, other) => {
    const { files } = await bundle(`protocols/dkd/generated/dkd.${role}.ts`);
    expect(files).toContain(`protocols/dkd/actions/${role}.ts`);
    expect(files).not.toContain(`protocols/dkd/actions/${other}.ts`);
    expect(files).not.toContain("protocols/dkd/choreography.ts");
  });

  it("of a role whose events stand beside the choreography has the events alone", async () => {
    const { files } = await bundle("test/fixtures/protocols/escrow/generated/escrow.seller.ts");
    expect(files).toContain("test/fixtures/protocols/escrow/generated/escrow.events.ts");
    expect(files).not.toContain("test/fixtures/protocols/escrow/choreography.ts");
  });

  it("of DKD's choreography has the code of both", async () => {
    const { files } = await bundle("protocols/dkd/choreography.ts");
    expect(files).toContain("protocols/dkd/actions/coordinator.ts");
    expect(files).toContain("protocols/dkd/actions/participant.ts");
  });
});
