import { describe, expect, it } from "vitest";
import { bid, fromSource, limit, manifest, solution, workspace } from "./workspace.ts";
import type { Files } from "./workspace.ts";

interface Doubt {
  readonly files: Files;
  /** Files to make older than the rest. */
  readonly aged?: readonly string[];
  readonly says: string;
  /** What the advice asks for. */
  readonly remedy: Files;
}

const built = "rules/dist/index.js";
const stale = {
  aged: [built],
  says: `${built} is older than its source rules/src/index.ts`,
  remedy: { [built]: limit(1) },
};
const fromJson = 'import limits from "./limits.json";\nexport const MAX = limits.MAX;';
const withJson: Files = {
  "rules/src/index.ts": fromJson,
  "rules/src/limits.json": '{ "MAX": 1 }',
  [built]: fromJson,
  "rules/dist/limits.json": { MAX: 2 },
};
const aliased = { compilerOptions: { paths: { rules: ["./other.ts"] } } };
const twoProjects = {
  "app/tsconfig.json": solution("./tsconfig.app.json", "./tsconfig.node.json"),
  "app/tsconfig.app.json": aliased,
  "app/other.ts": limit(3),
};
const brokenConfig = (text: string | object, says: string): Doubt => ({
  files: { "app/tsconfig.json": solution("./tsconfig.app.json"), "app/tsconfig.app.json": text },
  says: `app/tsconfig.app.json ${says}`,
  remedy: { "app/tsconfig.app.json": fromSource },
});

const doubts: Readonly<Record<string, Doubt>> = {
  "a build that is older than its source": { files: {}, ...stale },
  "an old build that runs while the digest reads the types": {
    files: { "rules/package.json": manifest("rules", { types: "./src/index.ts" }) },
    ...stale,
  },
  "a later build of other code that runs while the digest reads the types": {
    files: {
      "rules/package.json": manifest("rules", { types: "./src/index.ts" }),
      "rules/tsconfig.json": { compilerOptions: { outDir: "dist" } },
    },
    aged: ["rules/src/index.ts"],
    says: `from rules/src/index.ts, but at run time it is ${built}`,
    remedy: { [built]: limit(1) },
  },
  "an old build behind a file of re-exports": {
    files: {
      "rules/package.json": manifest("rules", { types: "./src/index.ts" }),
      "rules/src/index.ts": 'export * from "./limits.js";',
      [built]: 'export * from "./limits.js";',
      "rules/src/limits.ts": limit(1),
      "rules/dist/limits.js": limit(2),
    },
    aged: [built, "rules/dist/limits.js"],
    says: "rules/dist/limits.js is older than its source rules/src/limits.ts",
    remedy: { "rules/dist/limits.js": limit(1) },
  },
  "an old copy of a JSON file": {
    files: withJson,
    aged: [built, "rules/dist/limits.json"],
    says: "rules/dist/limits.json is older than its source rules/src/limits.json",
    remedy: { "rules/dist/limits.json": { MAX: 1 } },
  },
  "a bundle that is older than one of its modules": {
    files: {
      "rules/src/index.ts": 'export * from "./limits.js";',
      "rules/src/limits.ts": limit(1),
    },
    ...stale,
    aged: [built, "rules/src/index.ts"],
    says: `${built} is older than its source rules/src/limits.ts`,
  },
  "an old bundle with a name of its own": {
    files: {
      "rules/package.json": { type: "module", exports: "./dist/rules.js" },
      "rules/dist/rules.js": limit(2),
    },
    aged: ["rules/dist/rules.js"],
    says: "rules/dist/rules.js is older than its source rules/src/index.ts",
    remedy: { "rules/dist/rules.js": limit(1) },
  },
  "an old build in the folder that a tsconfig names": {
    files: {
      "rules/package.json": { type: "module", exports: "./js/max.js" },
      "rules/tsconfig.build.json": { compilerOptions: { rootDir: "code", outDir: "js" } },
      "rules/code/max.ts": limit(1),
      "rules/js/max.js": limit(2),
    },
    aged: ["rules/js/max.js"],
    says: "rules/js/max.js is older than its source rules/code/max.ts",
    remedy: { "rules/js/max.js": limit(1) },
  },
  "two projects that include the contract and disagree": {
    files: { ...twoProjects, "app/tsconfig.node.json": {} },
    says: `from app/other.ts, but with app/tsconfig.node.json it is ${built}`,
    remedy: { "app/tsconfig.node.json": aliased },
  },
  "two projects that disagree, if neither includes the contract": {
    files: {
      ...twoProjects,
      "app/tsconfig.app.json": { ...aliased, include: ["pages"] },
      "app/tsconfig.node.json": { include: ["server"] },
    },
    says: "but with app/tsconfig.node.json it is",
    remedy: { "app/tsconfig.node.json": { ...aliased, include: ["server"] } },
  },
  "an alias that only the root of the references has": {
    files: {
      "app/tsconfig.json": { ...solution("./tsconfig.app.json"), ...aliased },
      "app/tsconfig.app.json": {},
      "app/other.ts": limit(3),
    },
    says: `from ${built}, but with app/tsconfig.json it is app/other.ts`,
    remedy: { "app/tsconfig.app.json": aliased },
  },
  "other code for browsers": {
    files: {
      "rules/package.json": manifest("rules", { browser: "./page.js" }),
      "rules/page.js": limit(3),
    },
    says: 'under the condition "browser" it is rules/page.js',
    remedy: { "rules/package.json": manifest("rules") },
  },
  "a half-written module": {
    files: { [built]: "export const MAX = Math.min(10, 2" },
    says: 'the import "rules" has a syntax error',
    remedy: { [built]: limit(1) },
  },
  "a half-written package.json": {
    files: { "rules/package.json": '{ "exports": ', "rules/index.js": limit(3) },
    says: "rules/package.json is not JSON",
    remedy: { "rules/package.json": manifest("rules") },
  },
  "a half-written tsconfig": brokenConfig('{ "compilerOptions": {', "has a syntax error"),
  "an empty tsconfig": brokenConfig("", "is empty"),
  "a missing base": brokenConfig({ extends: "./base.json" }, "extends a file that cannot be read"),
  "a missing reference": {
    ...brokenConfig("", "cannot be read"),
    files: { "app/tsconfig.json": solution("./tsconfig.app.json") },
  },
};

describe("the generator", () => {
  it.each(Object.entries(doubts))("refuses %s, until its advice is followed", (_, doubt) => {
    const project = workspace(doubt.files);
    for (const path of doubt.aged ?? []) project.age(path);
    const errors = project.generate();
    expect(errors).toEqual([expect.stringContaining(doubt.says)]);
    expect(errors[0]).toMatch(/\(AURA1809\)$/);
    expect(project.list("app/src/generated")).toEqual([]);
    // A copy of a JSON file is imported by the build, and not by the contract.
    for (const before of doubt.files === withJson ? ["roles:"] : ["import { MAX }", "roles:"]) {
      project.write("app/src/bid.ts", bid.replace(before, "/* @allow AURA1809 */ $&"));
      expect(project.generate()).toEqual([]);
    }
    project.write("app/src/bid.ts", bid);
    project.writeAll(doubt.remedy);
    expect(project.generate()).toEqual([]);
  });

  it.each<readonly [string, Files]>([
    [
      "only comments and types have changed since the build",
      { "rules/src/index.ts": "/** The limit. */\nexport const MAX: number = 2;" },
    ],
    [
      "a bundle has the code of its sources",
      {
        "rules/src/index.ts": 'export * from "./limits.js";',
        "rules/src/limits.ts": limit(2),
        [built]: "// src/limits.ts\nvar MAX = 2;\nexport { MAX };",
      },
    ],
    [
      "a bundle and its chunk have the code of their source",
      {
        [built]: 'import { M as MAX } from "./chunk.js";\nexport { MAX };',
        "rules/dist/chunk.js": "var MAX = 1;\nexport { MAX as M };",
      },
    ],
    [
      "a JSON file differs from its copy only in layout",
      { ...withJson, "rules/dist/limits.json": { MAX: 1 } },
    ],
    ["the application runs the source", { "app/tsconfig.json": fromSource }],
    [
      "a tsconfig has an option of a newer compiler",
      { "app/tsconfig.json": { compilerOptions: { ...fromSource.compilerOptions, novel: true } } },
    ],
    [
      "only one role's code uses the old build",
      {
        "app/src/bid.ts": `import { choreography, one } from "aura-choreography/dsl";
import * as v from "valibot";
import { MAX } from "rules";
export const bid = choreography("bid", { roles: { a: one, b: one }, session: "Bid", within: "1m" })
  .broadcast("Bid", { by: "a", schema: v.number(), payload: () => MAX })
  .returns("Bid");`,
      },
    ],
  ])("is silent if %s", (_, files) => {
    const project = workspace(files);
    for (const name of project.list("rules/dist")) project.age(`rules/dist/${name}`);
    expect(project.generate()).toEqual([]);
  });
});

it.each([
  ["simulate", "--runs", "1"],
  ["attack", "--jobs", "1"],
  ["freeze", "--as", "v1"],
])("aura %s refuses an old build too", async (command, ...flags) => {
  const project = workspace({
    "app/src/bid.ts": bid.replace("(MAX))", "(MAX)), payload: () => 1"),
  });
  expect(project.generate()).toEqual([]);
  project.age(built);
  const [error] = project.generate();
  const { errors } = await project.aura(command, "app/src/bid.ts", ...flags);
  expect(errors.filter((each) => each.includes("AURA1809"))).toEqual([error]);
});
