import { join } from "node:path";
import { describe, expect, it } from "vitest";
import { LiveScripts } from "../../../codegen/plugin/live-scripts.ts";
import type { PluginOptions } from "../../../codegen/plugin/options.ts";
import { fromSource, limit, workspace } from "../workspace.ts";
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
    expect(scripts.warnings).toEqual([expect.stringContaining("AURA1809")]);
    project.write("src/schemas.ts", schemas());
    expect(scripts.refresh().hasNews).toBe(true);
    expect(scripts.warnings).toEqual([]);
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
    expect(scripts.leaks(["../src/generated/deal.shop.ts"])).toHaveLength(1);
  });
});

describe("a bundler that takes a package from", () => {
  it.each([
    ["its source, while the digest reads its build", "rules/src/index.ts", {}],
    ["its build, while the digest reads its source", "rules/dist/index.js", fromSource],
  ])("%s, causes a warning until they match", async (_, bundled, tsconfig) => {
    const project = workspace({ "app/tsconfig.json": tsconfig });
    project.age("rules/src/index.ts");
    const scripts = new LiveScripts(project.folder);
    scripts.refresh();
    const warnings = () =>
      scripts.misresolved(async (specifier) =>
        specifier === "rules" ? join(project.folder, bundled) : undefined,
      );
    expect(await warnings()).toEqual([expect.stringContaining("but in the bundler it is")]);
    project.write("rules/dist/index.js", limit(1));
    expect(await warnings()).toEqual([]);
  });

  it("its source adds nothing to the generator's warning of an old module", async () => {
    const project = workspace({
      "rules/src/index.ts": 'export * from "./limits.js";',
      "rules/dist/index.js": 'export * from "./limits.js";',
      "rules/src/limits.ts": limit(1),
      "rules/dist/limits.js": limit(2),
    });
    project.age("rules/dist/limits.js");
    const scripts = new LiveScripts(project.folder);
    scripts.refresh();
    expect(scripts.warnings).toEqual([expect.stringContaining("is older than its source")]);
    const source = join(project.folder, "rules/src/index.ts");
    expect(
      await scripts.misresolved(async (specifier) => (specifier === "rules" ? source : undefined)),
    ).toEqual([]);
  });
});

/** Those of `modules` that cause a warning in a browser bundle. */
function leaking(files: Record<string, string>, modules: string[], options?: PluginOptions) {
  const scripts = new LiveScripts(shop(files).folder, options);
  scripts.refresh();
  return modules.filter((module) => scripts.leaks([`src/${module}.ts`]).length > 0);
}

const serving = (code: string) => ({
  "src/server.ts": `import * as aura from "aura-choreography/server";
import { withVersions } from "aura-choreography";
import { deal } from "./generated/deal.protocol.ts";
import * as handlers from "./handlers.ts";
import { make, quote, shop, all, Till } from "./index.ts";
${code}`,
  "src/index.ts": 'export * from "./handlers.ts";',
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
    ["nothing is served", ""],
    ["the served role has none", 'aura.serve(deal, { role: "customer" });'],
    ["serve is another function", 'const serve = () => 1; serve(deal, { role: "shop" });'],
  ])("cause no warning if %s", (_, code) => {
    expect(leaking(serving(code), inline)).toEqual([]);
  });
});
