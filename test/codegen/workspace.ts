/** A workspace whose application, in `app/`, takes a limit of its contract from the package `rules`. */
import { realpathSync, rmSync, symlinkSync } from "node:fs";
import { join } from "node:path";
import { onTestFinished } from "vitest";
import { risksIn, workbench } from "./workbench.ts";
import type { Workbench } from "./workbench.ts";

/** Texts by path. An object stands for its JSON. */
export type Files = Readonly<Record<string, string | object>>;

export const bid = `import { choreography, one } from "aura-choreography/dsl";
import * as v from "valibot";
import { MAX } from "rules";
export const bid = choreography("bid", { roles: { a: one, b: one }, session: "Bid", within: "1m" })
  .broadcast("Bid", { by: "a", schema: v.pipe(v.number(), v.maxValue(MAX)) })
  .returns("Bid");
`;

export const limit = (max: number): string => `export const MAX = ${max};\n`;

export function manifest(name: string, conditions: object = { source: "./src/index.ts" }): object {
  return { name, type: "module", exports: { ...conditions, default: "./dist/index.js" } };
}

/** A tsconfig.json that only lists other projects, as Vite's template has. */
export function solution(...paths: readonly string[]): object {
  return { files: [], references: paths.map((path) => ({ path })) };
}

/** Makes `rules` resolve to its source. */
export const fromSource = { compilerOptions: { customConditions: ["source"] } };

export interface Workspace extends Workbench {
  writeAll(files: Files): void;
  /** Links the package in the folder `target` into node_modules, as a package manager does. */
  link(name: string, target: string): void;
  /** The digest in the scripts on disk. */
  digest(): string | undefined;
  /** Generates the scripts, and returns the errors of AURA1809 and the warnings. */
  generate(): readonly string[];
}

/** The source of `rules` has the limit 1, and its later build the limit 2. */
export function workspace(files: Files = {}): Workspace {
  const bench = workbench();
  onTestFinished(() => bench.close());
  const folder = realpathSync(bench.folder);
  const project: Workspace = {
    ...bench,
    folder,
    writeAll: (all) => {
      for (const [path, text] of Object.entries(all))
        bench.write(path, typeof text === "string" ? text : JSON.stringify(text));
    },
    link: (name, target) => {
      rmSync(join(folder, "node_modules", name), { force: true });
      symlinkSync(join(folder, target), join(folder, "node_modules", name), "junction");
    },
    digest: () => /[0-9a-f]{64}/.exec(bench.read("app/src/generated/bid.a.ts"))?.[0],
    generate: () => risksIn(folder, "app/src/bid.ts"),
  };
  project.writeAll({
    "node_modules/.keep": "",
    "app/package.json": { type: "module" },
    "app/src/bid.ts": bid,
    "rules/package.json": manifest("rules"),
    "rules/src/index.ts": limit(1),
    "rules/dist/index.js": limit(2),
    ...files,
  });
  project.link("rules", "rules");
  return project;
}
