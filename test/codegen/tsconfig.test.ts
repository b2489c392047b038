import { join } from "node:path";
import { describe, expect, it } from "vitest";
import { Resolver, fileOf } from "../../codegen/reach/resolve.ts";
import { moduleExtension } from "../../codegen/read/extension.ts";
import { fromSource, limit, solution, workspace } from "./workspace.ts";
import type { Files } from "./workspace.ts";

const app = { ...fromSource, include: ["src"] };
const node = { include: ["vite.config.ts"] };
const vite = {
  "app/tsconfig.json": solution("./tsconfig.node.json", "./tsconfig.app.json"),
  "app/tsconfig.node.json": node,
  "app/tsconfig.app.json": app,
};

const layouts: Readonly<Record<string, Files>> = {
  "Vite's template": vite,
  paths: {
    ...vite,
    "app/tsconfig.app.json": {
      compilerOptions: { paths: { rules: ["../rules/src/index.ts"] } },
      include: ["src"],
    },
  },
  "a root that also includes everything": {
    ...vite,
    "app/tsconfig.json": { references: [{ path: "./tsconfig.app.json" }] },
  },
  "a root with sources of its own": {
    ...vite,
    "app/tsconfig.json": { ...app, references: [{ path: "./tsconfig.node.json" }] },
  },
  "nested references to folders, in a cycle": {
    "app/tsconfig.json": solution("./one"),
    "app/one/tsconfig.json": solution("..", "../two"),
    "app/two/tsconfig.json": { ...fromSource, include: ["../src"], references: [{ path: ".." }] },
  },
  "a list of bases, one of them a package": {
    ...vite,
    "app/tsconfig.app.json": { extends: ["./sources.json", "bases/app.json"] },
    "app/sources.json": { include: ["${configDir}/src/**/*.ts"] },
    "node_modules/bases/app.json": fromSource,
  },
  "comments, trailing commas and a byte order mark": {
    ...vite,
    "app/tsconfig.app.json": `\uFEFF// The page\n${JSON.stringify(app).replace(/}$/, ",}")}`,
  },
  exclude: { ...vite, "app/tsconfig.node.json": { include: ["."], exclude: ["src"] } },
  files: { ...vite, "app/tsconfig.app.json": { ...fromSource, files: ["src/bid.ts"] } },
  "a project for tests that references the application's": {
    ...vite,
    "app/tsconfig.node.json": { references: [{ path: "./tsconfig.app.json" }] },
  },
  "a solution further up": {
    "tsconfig.json": solution("./app/tsconfig.app.json"),
    "app/tsconfig.json": node,
    "app/tsconfig.app.json": app,
  },
  "a project that can only import the contract": {
    "app/tsconfig.json": solution("./tsconfig.app.json"),
    "app/tsconfig.app.json": { ...fromSource, include: ["pages"] },
  },
};

describe("the tsconfig that governs a contract", () => {
  it.each(Object.entries(layouts))("is found with %s", (_, files) => {
    const single = workspace({ "app/tsconfig.json": app });
    single.generate();
    const project = workspace(files);
    expect(project.generate()).toEqual([]);
    expect(project.digest()).toBe(single.digest());
    const script = join(project.folder, "app/src/generated/bid.events.ts");
    expect(fileOf(new Resolver().resolve("rules", script))).toMatch(/rules.src.index\.ts$/);
  });

  it("gives a digest that follows the source and not the build", () => {
    const project = workspace(vite);
    const digestWith = (files: Files) => {
      project.writeAll(files);
      project.generate();
      return project.digest();
    };
    const first = digestWith({});
    expect(digestWith({ "rules/dist/index.js": limit(3) })).toBe(first);
    expect(digestWith({ "rules/src/index.ts": limit(3) })).not.toBe(first);
  });

  it("leaves a workspace package's imports to that package's projects", async () => {
    const project = workspace({
      ...vite,
      "rules/tsconfig.json": solution("./tsconfig.lib.json"),
      "rules/tsconfig.lib.json": { compilerOptions: { paths: { "@/*": ["./src/*"] } } },
      "rules/src/index.ts": 'export { MAX } from "@/limits";',
      "rules/src/limits.ts": limit(731_731),
      "app/src/limits.ts": limit(5),
      "app/tsconfig.app.json": {
        compilerOptions: { customConditions: ["source"], paths: { "@/*": ["./src/*"] } },
        include: ["src"],
      },
    });
    expect(project.generate()).toEqual([]);
    expect((await project.aura("freeze", "app/src/bid.ts", "--as", "v1")).code).toBe(0);
    expect(project.read("app/src/frozen/bid.v1/src/rules/src/limits.ts")).toBe(limit(731_731));
  });

  it("allows .ts in imports only if the nearest tsconfig.json does too", () => {
    const allowing = { compilerOptions: { allowImportingTsExtensions: true } };
    const extension = (root: object, referenced: object) => {
      const { folder } = workspace({
        "app/tsconfig.json": { ...solution("./tsconfig.app.json"), ...root },
        "app/tsconfig.app.json": referenced,
      });
      return moduleExtension(join(folder, "app/src/bid.ts"));
    };
    expect(extension(allowing, allowing)).toBe(".ts");
    expect(extension(allowing, {})).toBe(".js");
    expect(extension({}, allowing)).toBe(".js");
  });
});
