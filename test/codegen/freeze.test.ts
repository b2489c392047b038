/** `aura freeze` writes a version that keeps its behaviour, whatever happens to the sources. */
import { mkdirSync, symlinkSync } from "node:fs";
import { join } from "node:path";
import { afterEach, beforeEach, expect, it } from "vitest";
import { fleet } from "../../runtime/simulator/testing.ts";
import type { Protocol } from "../../dsl/application/protocol.ts";
import { root } from "../tidy/source.ts";
import { workbench } from "./workbench.ts";
import type { Workbench } from "./workbench.ts";

const language = `import { choreography, event, everyone, one } from "${join(root, "dsl/index.ts")}";
import { abortPayload, integer } from "${join(root, "runtime/schema.ts")}";
export const Stop = event("Stop", abortPayload, "device");`;

const project = {
  "tsconfig.json": '{ "compilerOptions": { "paths": { "@/*": ["./lib/*"] } } }',
  "lib/price.ts": 'import { db } from "./db.js"; export const price = () => 100 + db.extra;',
  "lib/db.ts": "export const db = { extra: 0 };",
  "fees/package.json": '{ "exports": "./index.ts" }',
  "fees/index.ts": "export const fee = 2;",
  "quote/choreography.ts": `${language}
    import { price } from "@/price";
    export const Price = event("Price", integer(), "device");
    export const quote = choreography("quote", { roles: { a: one }, session: "Say", abort: Stop })
      .broadcast("Say", { by: "a", event: Price, payload: price, within: 5 }).returns("Say");`,
  "pay/choreography.ts": `${language}
    import { fee } from "fees";
    import { quote } from "../quote/choreography.js";
    export const pay = choreography("pay", { roles: { a: one }, session: "Quote . Total", abort: Stop })
      .call("Quote", { choreography: quote, roles: { a: "a" }, params: () => ({}) })
      .local("Total", { at: everyone, action: ({ Quote }) => Quote + fee }).returns("Total");`,
};

let bench: Workbench;
beforeEach(async () => {
  bench = workbench();
  for (const [path, text] of Object.entries(project)) bench.write(path, text);
  mkdirSync(join(bench.folder, "node_modules"));
  symlinkSync(join(bench.folder, "fees"), join(bench.folder, "node_modules/fees"));
  await bench.aura("generate");
});
afterEach(() => bench.close());

const freeze = (...flags: readonly string[]) =>
  bench.aura("freeze", "pay/choreography.ts", "--as", "v1", ...flags);

async function playFrozen(): Promise<unknown> {
  const frozen: { pay: Protocol<object, { a: string }, unknown, number> } = await import(
    join(bench.folder, "pay/frozen/pay.v1/index.ts")
  );
  return (await fleet("alice").play(frozen.pay, { participants: { a: "alice" } })).result;
}

it("runs after its actions, callee and workspace package are deleted", async () => {
  expect(await freeze()).toMatchObject({ code: 0, errors: [] });
  expect((await bench.aura("generate")).out.join()).not.toContain("frozen");
  for (const path of ["lib", "fees", "quote", "pay/generated", "pay/choreography.ts"])
    bench.remove(path);
  expect(await playFrozen()).toBe(102);
});

it("imports a shared module from its place", async () => {
  await freeze("--share", "lib/db.ts");
  bench.write("lib/db.ts", "export const db = { extra: 10 };");
  expect(await playFrozen()).toBe(112);
});

it("names no .js file in a Next.js project, also where its sources do", async () => {
  const compilerOptions = {
    moduleResolution: "bundler",
    noEmit: true,
    paths: { "@/*": ["./lib/*"] },
  };
  bench.write("tsconfig.json", JSON.stringify({ compilerOptions }));
  bench.write("package.json", '{ "dependencies": { "next": "16" } }');
  expect(await bench.aura("generate", "pay/choreography.ts")).toMatchObject({ code: 0 });
  expect(await freeze()).toMatchObject({ code: 0, errors: [] });
  for (const file of ["index.ts", "src/lib/price.ts", "src/pay/_generated/pay.a.ts"])
    expect(bench.read(`pay/frozen/pay.v1/${file}`)).not.toContain('.js"');
  expect(await playFrozen()).toBe(102);
});

it("never overwrites a version", async () => {
  await freeze();
  expect((await freeze()).errors.join()).toContain("pay/frozen/pay.v1 already exists");
});

it.each<[string, readonly string[], Readonly<Record<string, string>>]>([
  ["cannot name a version", ["--as", "../v1"], {}],
  ["fees/index.ts cannot be shared", ["--share", "fees"], {}],
  ["there is no such file", ["--share", "nowhere"], {}],
  ["pay/choreography.ts are not current", [], { "fees/index.ts": "export const fee = 3;" }],
  [
    "quote/choreography.ts are not current",
    [],
    {
      "quote/choreography.ts": project["quote/choreography.ts"].replace(
        "payload: price",
        "payload: () => 1",
      ),
    },
  ],
  ["which does not exist", [], { "lib/db.ts": 'export * from "./gone.js";' }],
  [
    "its copy could not resolve",
    [],
    { "lib/db.ts": 'export * from "driver";', "lib/node_modules/driver/index.js": "" },
  ],
])("refuses, and writes nothing: %s", async (message, flags, files) => {
  for (const [path, text] of Object.entries(files)) bench.write(path, text);
  expect(await freeze(...flags)).toMatchObject({
    code: 2,
    errors: [expect.stringContaining(message)],
  });
  expect(bench.list("pay/frozen")).toEqual([]);
});
