/** What an application ships to a device: the language alone, or one role's script. */
import { execFileSync } from "node:child_process";
import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { build } from "esbuild";
import { describe, expect, it, onTestFinished } from "vitest";
import { checkoutClient, devicePage } from "../bench/first-load.ts";
import type { FirstLoad } from "../bench/first-load.ts";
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

const OF_NODE =
  /platform\/node\/(?!index\.browser)|on-disk|hosts\/(server|relay|database)\/|node_modules\/(ws|pg|libsql)\//;
const OF_ACCOUNTS =
  /\/(account\/(state|events|amendment)|admission|voting-key|frost)\.js$|\/(membership|protocols|device)\//;
const HPKE = "dist/runtime/crypto/hpke-suite.js";

const matching = ({ sources }: FirstLoad, pattern: RegExp) =>
  [...sources.keys()].filter((file) => pattern.test(file));

describe("a browser's bundle", () => {
  it("of a client has no code of Node, Automerge or accounts", async () => {
    const client = await checkoutClient(root);
    expect(client.sources.has("dist/runtime/ledger/fixed.js")).toBe(true);
    expect(matching(client, OF_NODE)).toEqual([]);
    expect(matching(client, /automerge/)).toEqual([]);
    expect(matching(client, OF_ACCOUNTS)).toEqual([]);
    expect(client.onDemand).toEqual([HPKE]);
  });

  it("of a device has all account code, and none of Node or Automerge", async () => {
    const device = await devicePage(root);
    expect(matching(device, OF_ACCOUNTS)).not.toEqual([]);
    expect(matching(device, OF_NODE)).toEqual([]);
    expect(matching(device, /@automerge/)).toEqual([]);
    expect(device.onDemand).toEqual([
      "dist/hosts/device/transport/automerge/automerge-client.js",
      HPKE,
    ]);
  });

  // An alarm for an accidental import, not a budget. If the growth is intended, update the figure.
  it("of a client is at most a quarter larger than docs/reference/performance.md says", async () => {
    const manual = readFileSync(join(root, "docs/reference/performance.md"), "utf8");
    const [, stated] = /checkout client without Zod.*?(\d+) kB/.exec(manual) ?? [];
    expect((await checkoutClient(root)).gzipped).toBeLessThan(1.25 * Number(stated) * 1000);
  });

  it("undoes the steps of a failed session", async () => {
    const outdir = mkdtempSync(join(tmpdir(), "aura-bundle-"));
    onTestFinished(() => rmSync(outdir, { recursive: true }));
    await build({
      stdin: { contents: SAGA_PAGE, resolveDir: root },
      outfile: join(outdir, "stdin.mjs"),
      bundle: true,
      format: "esm",
      platform: "browser",
    });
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
