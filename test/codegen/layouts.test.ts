/** A workspace package has one digest, whether its package manager links it or copies it. */
import { cpSync, mkdirSync, rmSync, symlinkSync } from "node:fs";
import { dirname, join } from "node:path";
import { describe, expect, it } from "vitest";
import { freeze } from "../../codegen/freeze/freeze.ts";
import { LiveScripts } from "../../codegen/plugin/live-scripts.ts";
import { limit, workspace } from "./workspace.ts";
import type { Files, Workspace } from "./workspace.ts";

interface Layout {
  /** The application's entry for `rules` in its package.json. */
  readonly declared: string;
  /** Returns the folder into which the package `name` is copied. */
  readonly place: (name: string) => string;
  readonly files?: Files;
  /** The entry of `rules` for `units`, if it is not a path. */
  readonly inner?: string;
}

const hoisted = (name: string): string => `node_modules/${name}`;
const inStore = (entry: string) => (name: string) =>
  `node_modules/.pnpm/${entry.replaceAll("NAME", name)}/node_modules/${name}`;
const pnpm = {
  "pnpm-workspace.yaml": "packages:\n  # ours\n  - app\n  - 'r*'\n  - units\nother: 1\n",
};
const members = { "package.json": { workspaces: ["*"] } };
const injected = { declared: "workspace:*", inner: "workspace:^", files: pnpm };

const copies: Readonly<Record<string, Layout>> = {
  "npm's install-links, or Yarn's file:": {
    declared: "file:../rules",
    place: (name) => `app/node_modules/${name}`,
  },
  "a path without file:": { declared: "../rules", place: (name) => `app/node_modules/${name}` },
  "file: in a workspace": { declared: "file:../rules", place: hoisted, files: members },
  "a member with a plain range": { declared: "^1.0.0", inner: "*", place: hoisted, files: members },
  "pnpm's file:": { declared: "file:../rules", place: inStore("NAME@file+NAME"), files: pnpm },
  "pnpm's injection": { ...injected, place: inStore("NAME@file+NAME_peer@file+peer.tgz") },
  "pnpm 8's injection": { ...injected, place: inStore("file+NAME") },
  "pnpm's hoisted injection": { ...injected, place: hoisted },
};

const libraries: Readonly<Record<string, Layout>> = {
  "a registry's package": { declared: "^1.0.0", place: hoisted },
  "a tarball": { declared: "file:../rules-1.0.0.tgz", place: hoisted, files: members },
  "pnpm's tarball": { declared: "file:../rules.tgz", place: inStore("NAME@file+NAME.tgz") },
  "a registry's package with a member's name": {
    declared: "^1.0.0",
    place: inStore("NAME@1.0.0"),
    files: pnpm,
  },
  "a registry's package with a local peer": {
    declared: "^1.0.0",
    place: inStore("NAME@1.0.0_peer@file+peer"),
  },
};

/** `rules` takes its limit from a second package, `units`. */
function linked({
  declared = "*",
  inner = "file:../units",
  files,
}: Partial<Layout> = {}): Workspace {
  const manifest = { version: "1.0.0", type: "module", exports: "./index.js" };
  const project = workspace({
    "app/package.json": { type: "module", dependencies: { rules: declared } },
    "rules/package.json": { ...manifest, name: "rules", dependencies: { units: inner } },
    "rules/index.js": 'export { MAX } from "./limits.js";',
    "rules/limits.js": 'import { MAX as UNIT } from "units";\nexport const MAX = 5 * UNIT;',
    "units/package.json": { ...manifest, name: "units" },
    "units/index.js": limit(100),
    ...files,
  });
  project.link("units", "units");
  return project;
}

/** Replaces the links or the earlier copies, as an installation does. */
function install({ folder }: Workspace, { place }: Layout): void {
  for (const name of ["rules", "units"]) {
    const [link, copy] = [join(folder, hoisted(name)), join(folder, place(name))];
    for (const path of [link, copy]) rmSync(path, { recursive: true, force: true });
    mkdirSync(dirname(copy), { recursive: true });
    cpSync(join(folder, name), copy, { recursive: true });
    if (copy.includes(".pnpm")) symlinkSync(copy, link, "junction");
  }
}

function copied(layout: Layout): Workspace {
  const project = linked(layout);
  install(project, layout);
  return project;
}

function digestOf(project: Workspace): string | undefined {
  expect(project.generate()).toEqual([]);
  return project.digest();
}

describe.each(Object.entries(copies))("with %s", (_, layout) => {
  it("the digest is that of a linked package, also if the original's file is absent", () => {
    const project = copied(layout);
    const expected = digestOf(linked());
    expect(digestOf(project)).toBe(expected);
    project.remove("rules/index.js");
    expect(digestOf(project)).toBe(expected);
  });

  it.each(["rules/limits.js", "units/index.js"])(
    "an edit of %s is refused until it is installed, and then changes the digest",
    (file) => {
      const project = copied(layout);
      const before = digestOf(project);
      project.write(file, limit(7));
      expect(project.generate().join()).toMatch(
        /differs from its original .*install again.*AURA1809/s,
      );
      install(project, layout);
      expect(digestOf(project)).not.toBe(before);
    },
  );
});

it.each(Object.entries(libraries))("the digest does not cover %s", (_, layout) => {
  const project = copied(layout);
  const before = digestOf(project);
  project.write(`${layout.place("rules")}/limits.js`, limit(7));
  expect(digestOf(project)).toBe(before);
  expect(before).not.toBe(digestOf(linked()));
});

describe("a copy", () => {
  const layout: Layout = { ...injected, place: inStore("NAME@file+NAME") };

  it("is stale if its original exports another file", () => {
    const project = copied(layout);
    project.write(
      "rules/package.json",
      project.read("rules/package.json").replace("index", "limits"),
    );
    expect(project.generate().join()).toMatch(/package\.json differs from its original/);
  });

  it("is refused if it was made from a stale build", () => {
    const project = linked(layout);
    project.writeAll({
      "rules/index.js": 'export { MAX } from "./dist/index.js";',
      "rules/dist/index.js": limit(2),
    });
    project.age("rules/dist/index.js");
    install(project, layout);
    expect(project.generate().join()).toMatch(/rules\/dist\/index\.js is older than its source/);
  });

  it("is compared with its original by a watcher", () => {
    const project = copied(layout);
    const scripts = new LiveScripts(join(project.folder, "app"));
    scripts.refresh();
    project.write("units/index.js", limit(7));
    scripts.refresh();
    expect(scripts.failures).toMatchObject([{ message: expect.stringContaining("AURA1809") }]);
    install(project, layout);
    expect(scripts.refresh().changes).not.toEqual([]);
    expect(scripts.failures).toEqual([]);
  });

  it("gives an instance of its fragment the digest that a link gives", () => {
    const files = {
      ...pnpm,
      "rules/index.js": `import { choreography, one } from "aura-choreography/dsl";
import { integer } from "aura-choreography/runtime/schema";
import { MAX } from "./limits.js";
export const bidding = (name, { within }) =>
  choreography(name, { roles: { a: one, b: one }, session: "Bid", within })
    .broadcast("Bid", { by: "a", schema: integer({ max: MAX }) })
    .returns("Bid");`,
      "app/src/bid.ts": `import { bidding } from "rules";
export const bid = bidding("bid", { within: "1m" });`,
    };
    expect(digestOf(copied({ ...layout, files }))).toBe(digestOf(linked({ files })));
  });

  it("is frozen, in folders that git does not ignore", () => {
    const project = copied(layout);
    project.write("node_modules/valibot/index.js", "");
    digestOf(project);
    freeze({ file: "app/src/bid.ts", version: "v1", share: [], cwd: project.folder });
    const store = "app/src/frozen/bid.v1/src/_node_modules/_.pnpm";
    expect(project.read(`${store}/units@file+units/_node_modules/units/index.js`)).toBe(limit(100));
  });
});
