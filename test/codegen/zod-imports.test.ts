/** The manual imports Zod as a namespace, and older programs import `z` by name. */
import { join } from "node:path";
import { build } from "esbuild";
import { describe, expect, it, onTestFinished } from "vitest";
import aura from "../../codegen/plugin/esbuild.ts";
import type { Protocol } from "../../dsl/application/protocol.ts";
import { fleet } from "../../runtime/simulator/testing.ts";
import { root } from "../tidy/source.ts";
import { workbench } from "./workbench.ts";
import type { Workbench } from "./workbench.ts";

function quote(binding: string): string {
  return `import { choreography, one } from "aura-choreography/dsl";
import ${binding} from "zod";
export const Price = z.object({ cents: z.int().max(500) });
export const quote = choreography("quote", { roles: { shop: one }, session: "Say", params: z.object({ cents: z.int() }), within: 5 })
  .broadcast("Say", { by: "shop", schema: Price, payload: ({ params }): z.infer<typeof Price> => params })
  .returns("Say");`;
}

function project(source: string): Workbench {
  const bench = workbench();
  onTestFinished(() => bench.close());
  bench.write("quote.ts", source);
  return bench;
}

async function digestOf(source: string): Promise<string | undefined> {
  const bench = project(source);
  expect(await bench.aura("generate", "quote.ts")).toMatchObject({ code: 0, errors: [] });
  return /digest: "(\w{8})/.exec(bench.read("generated/quote.shop.ts"))?.[1];
}

// The digests are those that version 0.2.0 computes. docs/guides/versions.md warns that they differ.
describe.each([
  ["* as z", "521be08b"],
  ["{ z }", "acc7e36b"],
])("import %s", (binding, released) => {
  it("keeps its released digest, which covers the schemas", async () => {
    expect(await digestOf(quote(binding))).toBe(released);
    expect(await digestOf(quote(binding).replace(".max(", ".min("))).not.toBe(released);
    expect(await digestOf(quote(binding).replace("z.int", "z.number"))).not.toBe(released);
  });

  it("validates payloads in a frozen version", async () => {
    const bench = project(
      quote(binding).replace("aura-choreography/dsl", join(root, "dsl/index.ts")),
    );
    await bench.aura("generate", "quote.ts");
    expect(await bench.aura("freeze", "quote.ts", "--as", "v1")).toMatchObject({
      code: 0,
      errors: [],
    });
    for (const path of ["quote.ts", "generated"]) bench.remove(path);
    const frozen: { quote: Protocol<{ cents: number }, { shop: string }, unknown, object> } =
      await import(join(bench.folder, "frozen/quote.v1/index.ts"));
    const play = (cents: number) =>
      fleet("ann").play(frozen.quote, { params: { cents }, participants: { shop: "ann" } });
    expect((await play(500)).result).toEqual({ cents: 500 });
    await expect(play(501)).rejects.toThrow("'cents' (too_big)");
  });
});

it("the local name of the import is not in the digest", async () => {
  const source = quote("* as z");
  expect(await digestOf(source.replaceAll(/\bz\b/g, "schemas"))).toBe(await digestOf(source));
});

it.each([
  ["* as z", false],
  ["{ z }", true],
])(
  "the plugin's bundle for import %s has Zod's unused locales: %s",
  async (binding, hasLocales) => {
    const bench = project(quote(binding));
    bench.write("page.ts", 'export { quote } from "./generated/quote.shop.protocol.js";');
    const { outputFiles, warnings } = await build({
      absWorkingDir: bench.folder,
      entryPoints: ["page.ts"],
      plugins: [aura()],
      external: ["aura-choreography"],
      bundle: true,
      format: "esm",
      write: false,
    });
    expect(warnings).toEqual([]);
    expect(outputFiles[0]?.text.includes("locales/fr.js")).toBe(hasLocales);
  },
);
