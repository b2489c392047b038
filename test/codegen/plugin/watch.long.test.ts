import { join } from "node:path";
import { describe, expect, it, onTestFinished } from "vitest";
import { LiveScripts } from "../../../codegen/plugin/live-scripts.ts";
import { watchScripts } from "../../../codegen/plugin/watch.ts";
import { bid, limit, workspace } from "../workspace.ts";
import { bundlers } from "./bundlers.ts";
import { Disturbed, disturbances } from "./disturbances.ts";
import { deal, schemas, shop } from "./shop.ts";

function watching(root: string): LiveScripts {
  const scripts = new LiveScripts(root);
  scripts.refresh();
  const errors: unknown[] = [];
  const stop = watchScripts(scripts, { refreshed() {}, failed: (error) => errors.push(error) });
  onTestFinished(() => {
    stop();
    expect(errors).toEqual([]);
  });
  return scripts;
}

describe("a watcher", () => {
  it.each(Object.entries(disturbances))("catches up after %s", async (_, disturbance) => {
    const world = new Disturbed();
    const scripts = watching(world.at("app"));
    // It sees each passing state.
    world.pause = async () => scripts.refresh();
    await disturbance(world, 35);
    const fresh = world.fresh();
    await expect.poll(() => world.scripts()).toEqual(fresh.scripts);
    await expect.poll(() => [...scripts.failures, ...scripts.warnings]).toEqual([]);
    await expect.poll(() => scripts.hasChanged()).toBe(false);
  });

  it("follows its root after that was removed", async () => {
    const world = new Disturbed();
    const scripts = watching(world.at("app"));
    world.pause = async () => {
      await expect.poll(() => scripts.sources).toEqual([]);
    };
    await world.recreate("app");
    const fresh = world.fresh();
    await expect.poll(() => world.scripts()).toEqual(fresh.scripts);
  });

  it("finds a contract outside its root again", async () => {
    const project = workspace({
      "web/package.json": {},
      "web/main.ts": 'import "../app/src/generated/bid.protocol.ts";',
    });
    const scripts = watching(join(project.folder, "web"));
    project.remove("app");
    scripts.refresh();
    project.write("app/src/bid.ts", bid);
    await expect.poll(() => project.list("app/src/generated")).toContain("bid.protocol.ts");
  });

  it("finds a fragment's call once the fragment is back", async () => {
    const project = workspace({
      "app/src/bid.ts": 'import { bidding } from "rules";\nexport const bid = bidding("bid");',
    });
    watching(join(project.folder, "app"));
    project.write(
      "rules/dist/index.js",
      bid
        .replace('import { MAX } from "rules";', limit(3))
        .replace('bid = choreography("bid"', "bidding = (name) => choreography(name"),
    );
    await expect.poll(() => project.list("app/src/generated")).toContain("bid.protocol.ts");
  });

  it("keeps the legacy digest through a module that is cut short", () => {
    const project = shop({
      "src/schemas.ts": 'import { MAX } from "../limits.ts";\nexport const Cents = { MAX };',
    });
    const scripts = new LiveScripts(project.folder);
    const scriptWith = (text: string): string => {
      project.write("limits.ts", text);
      scripts.refresh();
      return project.read("src/generated/deal.shop.ts");
    };
    const first = scriptWith(limit(100));
    expect(first).toContain("legacyDigest");
    expect(scriptWith("export const MAX = 1")).not.toContain("legacyDigest");
    expect(scriptWith(limit(100))).toBe(first);
  });
});

describe.each(bundlers)("$name in watch mode", (bundler) => {
  it("builds again when a package's build is back", async () => {
    const project = shop({
      "src/terms.ts": deal().replace("./schemas.ts", "../rules/dist/schemas.js"),
      "rules/dist/schemas.js": schemas(),
      "src/page.ts": "document.title = 'shop';",
    });
    const builds = await bundler.watch(project);
    const errors = () => builds.at(-1)?.errors;
    await expect.poll(errors).toBe("");
    project.remove("rules/dist");
    await expect.poll(errors).toContain("does not resolve");
    project.write("rules/dist/schemas.js", schemas("pence"));
    await expect.poll(errors).toBe("");
    expect((await project.aura("generate", "--check")).code).toBe(0);
  });
});

describe.each(bundlers)("$name", (bundler) => {
  it("refuses an alias that the tsconfig lacks, until it has it", async () => {
    const paths = (file: string) =>
      JSON.stringify({
        compilerOptions: { allowImportingTsExtensions: true, paths: { rules: [file] } },
      });
    const project = shop({
      "src/terms.ts": deal().replace("./schemas.ts", "rules"),
      "src/other.ts": schemas("pence"),
      "node_modules/rules/index.js": schemas(),
    });
    const alias = { rules: join(project.folder, "src/other.ts") };
    const errors = async () => (await bundler.build(project, { alias })).errors;
    expect(await errors()).toContain(
      "from an installed package, but in the bundler it is src/other.ts",
    );
    project.write("tsconfig.json", paths("./src/other.ts"));
    expect(await errors()).toBe("");
  });
});
