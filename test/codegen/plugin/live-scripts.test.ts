import { join } from "node:path";
import { describe, expect, it } from "vitest";
import { freeze } from "../../../codegen/freeze/freeze.ts";
import { LiveScripts } from "../../../codegen/plugin/live-scripts.ts";
import type { PluginOptions } from "../../../codegen/plugin/options.ts";
import { bid, fromSource, limit, workspace } from "../workspace.ts";
import { deal, schemas, server, shop } from "./shop.ts";

const unchanged = { changes: [], hasNews: false };

describe("the scripts of a project", () => {
  it("are not generated again because of their own writing", () => {
    const scripts = new LiveScripts(shop().folder);
    expect(scripts.refresh().changes).not.toEqual([]);
    expect(scripts.refresh()).toEqual(unchanged);
  });

  it("come back after they are deleted", () => {
    const project = shop();
    const scripts = new LiveScripts(project.folder);
    const { changes } = scripts.refresh();
    project.remove("src/generated");
    expect(scripts.refresh().changes).toEqual(changes);
  });

  it("follow a module that was missing", () => {
    const project = shop();
    project.remove("src/schemas.ts");
    const scripts = new LiveScripts(project.folder);
    scripts.refresh();
    expect(scripts.failures).toMatchObject([{ message: expect.stringContaining("AURA1809") }]);
    project.write("src/schemas.ts", schemas());
    expect(scripts.refresh().hasNews).toBe(true);
    expect(scripts.failures).toEqual([]);
  });

  it("leave out tests, hidden folders and compiled code", () => {
    const broken = deal({ to: "nobody" });
    const { folder } = shop({
      "src/terms.test.ts": broken,
      ".cache/terms.ts": broken,
      "lib/terms.js": broken,
      "tsconfig.json": '{ "compilerOptions": { "outDir": "lib" } }',
    });
    const scripts = new LiveScripts(folder);
    scripts.refresh();
    expect(scripts.failures).toEqual([]);
  });

  it("include those outside the root that its sources import, and know the server beside it", () => {
    const project = shop({
      "web/main.ts": 'export { deal } from "../src/generated/deal.protocol.ts";',
      "src/server.ts": server,
    });
    const scripts = new LiveScripts(join(project.folder, "web"));
    scripts.refresh();
    expect(project.list("src/generated")).toContain("deal.protocol.ts");
    expect(scripts.served.leaksIn(["../src/generated/deal.shop.ts"])).toHaveLength(1);
  });
});

describe("a bundler that takes a package from", () => {
  it.each([
    ["its source, while the digest reads its build", "rules/src/index.ts", {}],
    ["its build, while the digest reads its source", "rules/dist/index.js", fromSource],
  ])("%s, fails until they match", async (_, bundled, tsconfig) => {
    const project = workspace({ "app/tsconfig.json": tsconfig });
    project.age("rules/src/index.ts");
    const scripts = new LiveScripts(project.folder);
    scripts.refresh();
    const failures = () =>
      scripts.misresolved(async (specifier) =>
        specifier === "rules" ? join(project.folder, bundled) : undefined,
      );
    expect(await failures()).toMatchObject([
      { message: expect.stringContaining("but in the bundler it is") },
    ]);
    project.write("app/src/bid.ts", bid.replace("roles:", "/* @allow AURA1809 */ $&"));
    scripts.refresh();
    expect(await failures()).toEqual([]);
    project.write("app/src/bid.ts", bid);
    scripts.refresh();
    project.write("rules/dist/index.js", limit(1));
    expect(await failures()).toEqual([]);
  });

  it("its source adds nothing to the generator's error for an old module", async () => {
    const project = workspace({
      "rules/src/index.ts": 'export * from "./limits.js";',
      "rules/dist/index.js": 'export * from "./limits.js";',
      "rules/src/limits.ts": limit(1),
      "rules/dist/limits.js": limit(2),
    });
    project.age("rules/dist/limits.js");
    const scripts = new LiveScripts(project.folder);
    scripts.refresh();
    expect(scripts.failures).toMatchObject([
      { message: expect.stringContaining("is older than its source") },
    ]);
    const source = join(project.folder, "rules/src/index.ts");
    expect(
      await scripts.misresolved(async (specifier) => (specifier === "rules" ? source : undefined)),
    ).toEqual([]);
  });
});

/** Those of `modules` that a browser bundle must not include. */
function leaking(files: Record<string, string>, modules: string[], options?: PluginOptions) {
  const scripts = new LiveScripts(shop(files).folder, options);
  scripts.refresh();
  expect(scripts.failures).toEqual([]);
  return modules.filter((module) => scripts.served.leaksIn([`src/${module}.ts`]).length > 0);
}

const serving = (code: string) => ({
  "src/server.ts": `import * as aura from "aura-choreography/server";
import { withVersions } from "aura-choreography";
import { deal } from "./generated/deal.protocol.ts";
import * as handlers from "./handlers.ts";
import { make, quote, shop, all, Till } from "./index.ts";
${code}`,
  "src/index.ts": 'export * from "./handlers.ts";',
  "node_modules/sales/index.js": "export const sale = {};",
  "src/format.ts": "export const format = () => 1;",
  "src/ui.ts": "export const customer = { Order: () => 1 };",
  "src/handlers.ts": `import { format } from "./format.ts";
import { customer } from "./ui.ts";
export function quote() { return format(); }
export const shop = { Quote: { run: quote } };
export const all = { shop, customer };
export function make(db) { return { Quote: () => db }; }
export class Till { Quote() {} }`,
});

/** A contract whose only message ends with the options `rest`. */
function contract(rest: string): string {
  return `import { choreography, everyone, one } from "aura-choreography/dsl";
import { integer } from "aura-choreography/runtime/schema";
import { add, total } from "./math.ts";
export const deal = choreography("deal", { roles: { customer: one, shop: one }, session: "Quote${rest.includes("Sum") ? " . Sum" : ""}", within: "1m" })
  .send("Quote", { by: "shop", to: "customer", schema: integer(), ${rest}
  .returns("Quote");`;
}

describe("the actions of a served role", () => {
  const inline = ["generated/deal.shop", "generated/deal.customer", "terms", "schemas"];

  it.each([
    'aura.serve(deal, { role: "shop" });',
    'const role = ["shop"] as const; const options = { role }; aura.serve(withVersions(deal), { ...options });',
    'export const start = (protocol) => aura.serve(protocol, { role: "shop" });',
    'const { serve } = await import("aura-choreography/server"); serve(deal, { role: "shop" });',
  ])("are found inline: %s", (code) => {
    expect(leaking(serving(code), inline)).toEqual(["generated/deal.shop", "terms"]);
  });

  it.each([
    "{ shop: { Quote: quote } }",
    "{ shop }",
    "all",
    "{ shop: make(1) }",
    "{ shop: { ...handlers.shop } }",
    "{ shop: new Till() }",
    "async ({ user }) => ({ shop: make(user) })",
  ])("are found where they are defined: actions: %s", (actions) => {
    const files = serving(`aura.serve(deal, { role: "shop", actions: ${actions} });`);
    expect(leaking(files, ["handlers", "format", "ui"])).toEqual(["handlers"]);
  });

  it.each(["shop", "deal.shop"])("can be named as %s", (name) => {
    expect(leaking({}, inline, { served: [name] })).toEqual(["generated/deal.shop", "terms"]);
  });

  it.each([
    ["shop", []],
    ["deal.shop", []],
    ["other.shop", ["generated/deal.shop", "terms"]],
    ["src/terms.ts", ["generated/deal.shop"]],
  ])("can be exposed as %s", (name, left) => {
    expect(leaking({ "src/server.ts": server }, inline, { exposed: [name] })).toEqual(left);
  });

  it("are found in compiled JavaScript", () => {
    const scripts = new LiveScripts(shop({ "src/server.ts": server }).folder);
    scripts.refresh();
    expect(scripts.served.leaksIn(["dist/generated/deal.shop.js"])).toHaveLength(1);
    expect(scripts.served.leaksIn(["dist/generated/deal.customer.js"])).toEqual([]);
  });

  it("are found in a frozen version, which has a module for the client", () => {
    const { folder } = shop({ "src/server.ts": server });
    const scripts = new LiveScripts(folder);
    scripts.refresh();
    freeze({ file: "src/terms.ts", version: "v1", share: [], cwd: folder });
    const client = "src/frozen/deal.v1/deal.customer.protocol.ts";
    expect(scripts.served.leaksIn(["src/frozen/deal.v1/index.ts"])).toEqual([
      expect.stringContaining(`import the protocol from ${client}`),
    ]);
    expect(scripts.served.leaksIn([client])).toEqual([]);
  });

  it.each([
    ["a helper of the action", "payload: () => add(1, 2) })", '"shop"', ""],
    [
      "an action that the client's check uses too",
      "payload: total, accept: () => total() > 0 })",
      '"shop"',
      "",
    ],
    [
      "a passed action that the client's check uses too",
      "accept: () => total() > 0 })",
      '"shop"',
      "Quote: total",
    ],
    [
      "a step at everyone",
      '}).local("Sum", { at: everyone, action: total })',
      '["shop", "customer"]',
      "",
    ],
  ])("do not include a module of arithmetic with %s", (_, rest, role, actions) => {
    const files = {
      "src/math.ts": "export const add = (a, b) => a + b;\nexport const total = () => add(1, 2);",
      "src/terms.ts": contract(rest),
      "src/server.ts":
        server.replace('role: "shop"', `role: ${role}, actions: { shop: { ${actions} } }`) +
        'import { total } from "./math.ts";',
    };
    expect(leaking(files, ["math"])).toEqual([]);
  });

  it("do not include a retry policy", () => {
    const files = {
      "src/terms.ts": contract("retry: { attempts: 3 } })"),
      "src/math.ts": "",
      "src/server.ts": server,
    };
    expect(leaking(files, inline)).toEqual([]);
  });

  it.each([
    ["nothing is served", ""],
    ["the served role has none", 'aura.serve(deal, { role: "customer" });'],
    [
      "a client plays the role too",
      'aura.serve(deal, { role: "shop" }); aura.connect(deal, { role: "shop" });',
    ],
    [
      "another package's protocol is served",
      'import { sale } from "sales"; aura.serve(sale, { role: "shop" });',
    ],
    ["serve is another function", 'const serve = () => 1; serve(deal, { role: "shop" });'],
  ])("are allowed if %s", (_, code) => {
    expect(leaking(serving(code), inline)).toEqual([]);
  });
});
