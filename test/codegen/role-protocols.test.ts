/** What the protocol of one role imports, and what the generator says where that includes another role's code. */
import { symlinkSync } from "node:fs";
import { join } from "node:path";
import { build } from "esbuild";
import { describe, expect, it, onTestFinished } from "vitest";
import { generate } from "../../codegen/generate.ts";
import { isRoleModule } from "../../codegen/files/script-names.ts";
import { tsc } from "../package/project.ts";
import { root } from "../tidy/source.ts";
import { workbench } from "./workbench.ts";

const head = `import { accepted, choreography, event, one } from "aura-choreography/dsl";
import { z } from "zod";
`;

interface Parts {
  readonly before?: string;
  readonly quote?: string;
  readonly order?: string;
  readonly schema?: string;
}

/** Each piece of the shop's code holds the word SHOP, and each of the customer's the word CUSTOMER. */
function deal({
  before = "",
  quote = '() => "SHOP"',
  order = '() => "CUSTOMER"',
  schema = "schema: z.string()",
}: Parts = {}): string {
  return `${head}${before}
export const deal = choreography("deal", { roles: { customer: one, shop: one }, session: "Quote . Order", within: 5 })
  .send("Quote", { by: "shop", to: "customer", ${schema}, payload: ${quote} })
  .send("Order", { by: "customer", to: "shop", schema: z.string(), payload: ${order} })
  .returns("Order");
`;
}

function project(files: Readonly<Record<string, string>>, named = ["deal.ts"]) {
  const bench = workbench();
  onTestFinished(() => bench.close());
  for (const [path, text] of Object.entries(files)) bench.write(path, text);
  const { refused, warnings = [] } = generate({ cwd: bench.folder, files: named });
  if (refused[0] !== undefined) throw refused[0];
  /** All that the module loads, without tree shaking. */
  const code = async (module: string): Promise<string> => {
    const { outputFiles } = await build({
      absWorkingDir: bench.folder,
      entryPoints: [`generated/${module}.protocol.ts`],
      bundle: true,
      treeShaking: false,
      packages: "external",
      write: false,
      logLevel: "silent",
    });
    return outputFiles[0]?.text ?? "";
  };
  return { ...bench, warnings, code };
}

const everyVerb = `${head}import { inner } from "./inner/inner.ts";
export const deal = choreography("deal", { roles: { customer: one, shop: one }, session: "Think . Pay . { Yes | No }", params: z.object({ wait: z.int() }), within: ({ params }) => params.wait })
  .local("Think", { at: "shop", action: () => "SHOP action" })
  .call("Pay", { choreography: inner, roles: { payer: "customer", payee: "shop" }, params: () => ({}) })
  .choice("Yes | No", { by: "shop", decide: () => ("SHOP decide" in {} ? "Yes" : "No"), branches: {
    Yes: (b) => b.send("Yes", { by: "shop", to: "customer", schema: z.string(), payload: () => "SHOP payload" }),
    No: (b) => b.send("No", { by: "shop", to: "customer" }),
  } })
  .returns("Pay");
`;

const inner = `${head}export const Card = z.string();
export const card = () => "CUSTOMER card";
export const inner = choreography("inner", { roles: { payer: one, payee: one }, session: "Card", within: 5 })
  .send("Card", { by: "payer", to: "payee", schema: Card, payload: card, accept: () => ({ ...accepted, note: "SHOP accept" }) })
  .returns("Card");
`;

const beside = deal({
  before: `type Price = { readonly cents: number };
const longest = 20;
const Name = z.string().max(longest);
type Name = z.infer<typeof Name>;
const fields = { name: Name };
export const Quoted = event("Quoted", z.object(fields).transform(({ name }) => name), "device");
const label = ({ cents }: Price): Name => \`SHOP \${cents}\`;
export function quote() { return { name: label({ cents: 1 }) }; }
export const order = () => "CUSTOMER";`,
  quote: "quote",
  order: "order",
  schema: "event: Quoted",
});

describe("the protocol of one role", () => {
  it("has no payload, decision, action or check of another, also in a nested call", async () => {
    const files = { "deal.ts": everyVerb, "inner/inner.ts": inner };
    const { code, warnings } = project(files, Object.keys(files));
    const [customer, shop] = [await code("deal.customer"), await code("deal.shop")];
    expect(customer.match(/(?:SHOP|CUSTOMER) \w+/g)).toEqual(["CUSTOMER card"]);
    expect(shop.match(/(?<=SHOP )\w+|CUSTOMER/g)?.toSorted()).toEqual([
      "accept",
      "action",
      "decide",
      "payload",
    ]);
    expect(warnings).toEqual([]);
  });

  it("has copies of the schemas and helpers that are declared beside the choreography", async () => {
    const { code, warnings } = project({ "deal.ts": beside });
    expect((await code("deal.customer")).match(/SHOP|CUSTOMER/g)).toEqual(["CUSTOMER"]);
    expect((await code("deal.shop")).match(/SHOP|CUSTOMER/g)).toEqual(["SHOP"]);
    expect(warnings).toEqual([]);
  });

  it("compiles, with copies and with roles that are named like generated files", () => {
    const named = deal().replaceAll("customer", "outlines").replaceAll("shop", "protocol");
    const files = {
      "deal.ts": everyVerb,
      "inner/inner.ts": inner,
      "beside/deal.ts": beside,
      "named/deal.ts": named,
    };
    const bench = project({ ...files, "package.json": '{ "type": "module" }' }, Object.keys(files));
    symlinkSync(root, join(bench.folder, "../node_modules/aura-choreography"), "junction");
    const compilerOptions = {
      module: "nodenext",
      strict: true,
      noEmit: true,
      skipLibCheck: true,
      allowImportingTsExtensions: true,
      types: [],
    };
    bench.write("tsconfig.json", JSON.stringify({ compilerOptions }));
    expect(tsc("typescript", bench.folder)).toBe("");
    expect(bench.list("named/generated").filter(isRoleModule)).toEqual([
      "deal.outlines.protocol.ts",
      "deal.protocol-role.protocol.ts",
      "deal.role-outlines.ts",
    ]);
  });

  it("is frozen with its version", async () => {
    const bench = project({ "deal.ts": beside });
    expect((await bench.aura("freeze", "deal.ts", "--as", "v1")).code).toBe(0);
    const frozen = await bench.code("../frozen/deal.v1/deal.customer");
    expect(frozen.match(/SHOP|CUSTOMER/g)).toEqual(["CUSTOMER"]);
  });

  it("is not written for a contract, and is removed when the last inline action is", () => {
    const bench = project({ "deal.ts": deal() });
    expect(bench.list("generated").filter(isRoleModule)).toHaveLength(3);
    bench.write("deal.ts", deal().replaceAll(/, payload: .* }/g, " }"));
    generate({ cwd: bench.folder });
    expect(bench.list("generated").filter(isRoleModule)).toEqual([]);
  });
});

describe("a folder without the roles' protocols", () => {
  const files = { "deal.ts": everyVerb, "inner/inner.ts": inner };
  const outdated = (cwd: string) =>
    generate({ cwd, check: true }).outcomes.flatMap(({ path, status }) =>
      status === "current" ? [] : path,
    );

  function withoutThem() {
    const bench = project(files, Object.keys(files));
    for (const folder of ["generated", "inner/generated"])
      for (const name of bench.list(folder).filter(isRoleModule)) bench.remove(`${folder}/${name}`);
    return bench;
  }

  it("is outdated", () => {
    expect(outdated(withoutThem().folder)).toContain(join("generated", "deal.role-outlines.ts"));
  });

  it("gets the files that a regenerated caller imports", async () => {
    const bench = withoutThem();
    generate({ cwd: bench.folder, files: ["deal.ts"] });
    expect(await bench.code("deal.customer")).toContain("CUSTOMER card");
    expect(outdated(bench.folder)).toEqual([]);
  });

  it("is outdated once one of them is stale or missing", () => {
    const bench = project({ "deal.ts": deal() });
    const outlines = join("generated", "deal.role-outlines.ts");
    bench.write(outlines, bench.read(outlines).replace("within: 5", "within: 6"));
    bench.remove("generated/deal.shop.protocol.ts");
    expect(outdated(bench.folder)).toEqual([join("generated", "deal.shop.protocol.ts"), outlines]);
  });
});

describe("the warning that a role's protocol gets other code", () => {
  const order = "() => String(orders.size)";
  const shared = (quote: string) => ({
    "deal.ts": deal({
      before: 'import { order, quote } from "./actions.ts";',
      quote: "quote",
      order: "order",
    }),
    "actions.ts": `import { floor } from "./database.ts";\nexport const order = () => "";\nexport const quote = () => ${quote};`,
    "database.ts": 'export const floor = "SHOP";',
  });

  it("comes from aura check too, before anything is generated", async () => {
    const bench = workbench();
    onTestFinished(() => bench.close());
    bench.write("deal.ts", deal({ before: "export const orders = new Map();", order }));
    const { errors } = await bench.aura("check", "deal.ts");
    expect(errors).toEqual([expect.stringContaining("is not free of other roles' code")]);
    expect((await bench.aura("generate", "deal.ts")).errors).toEqual(errors);
  });

  it("names state in the choreography's file, and its advice works", async () => {
    const state = "export const orders = new Map();";
    expect(project({ "deal.ts": deal({ before: state, order }) }).warnings).toEqual([
      `${join("generated", "deal.customer.protocol.ts")} is not free of other roles' code: it needs orders from "../deal.ts", ` +
        "and so loads deal.ts, which holds code of shop. " +
        "Move orders to a module that neither holds nor imports that code, or pass those actions at run time. " +
        "If this is intended, write // @allow AURA1812 in the header.",
    ]);
    const moved = project({
      "deal.ts": deal({ before: 'import { orders } from "./orders.ts";', order }),
      "orders.ts": state,
    });
    expect(moved.warnings).toEqual([]);
    expect(await moved.code("deal.customer")).not.toContain("SHOP");
  });

  it("names a shared module that loads more for another role", () => {
    expect(project(shared("floor")).warnings).toEqual([
      expect.stringMatching(
        /customer.protocol.ts .* order from "..\/actions.ts", and so loads actions.ts, .* of shop/,
      ),
    ]);
  });

  it("spares a plain module of all roles' actions until a role's protocol is imported", () => {
    expect(project(shared('""')).warnings).toEqual([]);
    const page = { "page.ts": 'export * from "./generated/deal.customer.protocol.js";' };
    expect(() => project({ ...shared('""'), ...page })).toThrow(/loads actions.ts.*AURA1812/);
  });

  describe("in a module of helpers", () => {
    const helpers = (more: string) =>
      project({
        "deal.ts": deal({
          before: 'import { add, other } from "./field.ts";',
          quote: "() => String(other(2n))",
          order: "() => String(add(1n, 2n))",
        }),
        "field.ts": `export const add = (a: bigint, b: bigint) => a + b;\n${more}`,
        "power.ts": "export const P = 2n ** 61n - 1n, square = (a: bigint) => (a * a) % P;",
        "page.ts": 'export * from "./generated/deal.customer.protocol.js";',
      }).warnings;

    it.each([
      "export const other = (a: bigint) => -a;",
      'export function other(a: bigint) { if (a === 0n) throw new Error("zero"); return 1n / a; }',
      'import { square } from "./power.ts"; export const other = (a: bigint) => square(a);',
    ])("spares the arithmetic %s", (more) => expect(helpers(more)).toEqual([]));

    it.each([
      'const KEY = "sk_live"; export const other = (a: bigint) => KEY + a;',
      "export const other = (a: bigint) => `${process.env.KEY}${a}`;",
    ])("names %s", (more) =>
      expect(helpers(more)).toEqual([expect.stringContaining("loads field.ts")]),
    );
  });
});
