import { existsSync } from "node:fs";
import { join } from "node:path";
import { describe, expect, it } from "vitest";
import { riskText } from "../protection-cases.ts";
import { bundlers } from "./bundlers.ts";
import { deal, schemas, server, shop, stepLine } from "./shop.ts";

const refusal = new RegExp(String.raw`src/terms\.ts:${stepLine}:\d+: .*'nobody'.*\(AURA\d{4}\)`);
const digestIn = (code = "") => /[0-9a-f]{64}/.exec(code)?.[0];

describe.each(bundlers)("a build with $name", (bundler) => {
  it("generates the scripts of a choreography in a file of any name", async () => {
    const built = await bundler.build(shop());
    expect(built).toMatchObject({ errors: "", warnings: [] });
    expect(built.code).toContain('"20s"');
  });

  it("fails with the rule and the place of a refusal, though scripts exist", async () => {
    const project = shop();
    await bundler.build(project);
    project.write("src/terms.ts", deal({ to: "nobody" }));
    expect((await bundler.build(project)).errors).toMatch(refusal);
  });

  it("reads only the named files, if there are any", async () => {
    const project = shop({ "src/draft.ts": deal({ name: "draft", to: "nobody" }) });
    expect((await bundler.build(project, { files: ["src/terms.ts"] })).errors).toBe("");
    const { errors } = await bundler.build(project, { files: ["src/gone.ts"] });
    expect(errors).toContain("there is no file src/gone.ts");
  });

  it("shows the generator's warnings", async () => {
    const project = shop({ "src/other/poll.ts": riskText("AURA1433") });
    expect((await bundler.build(project)).warnings).toEqual([expect.stringContaining("AURA1433")]);
  });

  it("fails for a risk", async () => {
    const text = 'import type { X } from "x";\nimport { cents } from "./absent.ts";';
    const project = shop({
      "src/other/schemas.ts": `${text}\nexport const Cents = cents;`,
      "src/other/pricing.ts": "export const floor = 1;",
      "src/other/terms.ts": deal(),
    });
    expect((await bundler.build(project)).errors).toContain("AURA1809");
  });

  it("fails and writes nothing if a browser gets a served role's actions, but not if Node does", async () => {
    const project = shop({ "src/server.ts": server });
    expect((await bundler.build(project)).errors).toMatch(
      /gets src\/generated\/deal\.shop\.ts, which holds actions of 'shop'/,
    );
    expect(existsSync(join(project.folder, "out/page.js"))).toBe(false);
    const forNode = await bundler.build(project, { forNode: true });
    expect(forNode).toMatchObject({ errors: "", warnings: [] });
  });

  it("succeeds after either advice for a served role's actions", async () => {
    const project = shop({ "src/server.ts": server });
    const { errors } = await bundler.build(project);
    const [, module = ""] = /import the protocol from src(\S+\.ts)\./.exec(errors) ?? [];
    const [, name = ""] = /exposed: \["(.+?)"\]/.exec(errors) ?? [];
    expect((await bundler.build(project, { exposed: [name] })).code).toContain("731");
    const page = project.read("src/page.ts");
    project.write("src/page.ts", page.replace("/generated/deal.protocol.ts", module));
    const { code } = await bundler.build(project);
    expect(code).toContain('"20s"');
    expect(code).not.toContain("731");
  });

  it("fails if a page imports a file with passed actions, until what it needs has moved", async () => {
    const label = 'export const label = "Price";\n';
    const project = shop({
      "src/server.ts": `import { Quote } from "./till.ts";\n${server.replace('"shop"', '"shop", actions: { shop: { Quote } }')}`,
      "src/till.ts": `export const Quote = () => 731;\n${label}`,
      "src/labels.ts": label,
      "src/page.ts": 'import { label } from "./till.ts";\ndocument.title = label;',
    });
    expect((await bundler.build(project)).errors).toMatch(
      /gets src\/till\.ts.*Move what the browser needs/,
    );
    expect((await bundler.build(project, { exposed: ["src/till.ts"] })).errors).toBe("");
    project.write("src/page.ts", project.read("src/page.ts").replace("till", "labels"));
    expect((await bundler.build(project)).code).toContain("Price");
  });
});

it("Vite fails if a page's worker gets a served role's actions", async () => {
  const project = shop({ "src/server.ts": server });
  project.write("src/worker.ts", project.read("src/page.ts"));
  project.write(
    "src/page.ts",
    'new Worker(new URL("./worker.ts", import.meta.url), { type: "module" });',
  );
  const built = await bundlers.find(({ name }) => name === "Vite")?.build(project);
  expect(built?.errors).toContain("holds actions of 'shop'");
});

describe.each(bundlers)("$name in watch mode", (bundler) => {
  it("follows the choreography, its imports, its refusal and its repair", async () => {
    const project = shop();
    const builds = await bundler.watch(project);
    await expect.poll(() => builds.at(-1)?.code).toContain('"20s"');
    project.write("src/terms.ts", deal({ within: "21s" }));
    await expect.poll(() => builds.at(-1)?.code).toContain('"21s"');
    const digest = digestIn(builds.at(-1)?.code);
    project.write("src/schemas.ts", schemas("pence"));
    await expect.poll(() => digestIn(builds.at(-1)?.code) ?? digest).not.toBe(digest);
    project.write("src/terms.ts", deal({ to: "nobody" }));
    await expect.poll(() => builds.at(-1)?.errors).toMatch(refusal);
    project.write("src/terms.ts", deal({ within: "22s" }));
    await expect.poll(() => builds.at(-1)?.code).toContain('"22s"');
    // Five changes. A bundler may build once more for the scripts that a build wrote.
    expect(builds.length).toBeLessThanOrEqual(11);
  });

  it("starts with a refusal, and follows new and deleted choreographies", async () => {
    const project = shop({ "src/terms.ts": deal({ to: "nobody" }) });
    const builds = await bundler.watch(project);
    await expect.poll(() => builds.at(-1)?.errors).toMatch(refusal);
    project.write("src/terms.ts", deal());
    await expect.poll(() => builds.at(-1)?.code).toContain('"20s"');
    project.write("src/new/offer.ts", deal({ name: "offer" }).replaceAll('"./', '"../'));
    await expect.poll(() => project.list("src/new/generated")).toContain("offer.protocol.ts");
    project.remove("src/new/offer.ts");
    await expect.poll(() => project.list("src/new/generated")).toEqual([]);
  });
});
