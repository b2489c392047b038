/** Repository rules that the compiler, formatter and linter do not check. */
import { existsSync, readFileSync, readdirSync } from "node:fs";
import { join } from "node:path";
import { describe, expect, it } from "vitest";
import manifest from "../package.json" with { type: "json" };
import { ambientUses, hostUses } from "./tidy/ambient.ts";
import {
  anyTypes,
  lameTests,
  notesToSelf,
  silencedChecks,
  spreadLiterals,
  unportable,
} from "./tidy/bans.ts";
import { castsOf } from "./tidy/casts.ts";
import { abortsWithoutReason, branchesOnText } from "./tidy/errors.ts";
import { importsOf, reachUpwards, wrongImports } from "./tidy/imports.ts";
import {
  folderCycles,
  formatRulesInStages,
  mixedHosts,
  sharedClassNames,
  wrongStages,
} from "./tidy/layout.ts";
import { longFunctions } from "./tidy/size.ts";
import * as tree from "./tidy/source.ts";

/** Casts in each folder. The numbers may only fall. */
const castBudget: Readonly<Record<(typeof tree.sourceFolders)[number], number>> = {
  dsl: 3,
  codegen: 0,
  runtime: 3,
  protocols: 0,
  hosts: 0,
  cli: 0,
  examples: 0,
};

/** The files that are the platform's clock, timers and randomness for all others. */
const ambientAllowed: Readonly<Record<string, readonly string[]>> = {
  "runtime/time/wall-clock.ts": ["Date.now", "performance.now", "setTimeout", "setImmediate"],
  "runtime/crypto/system-entropy.ts": ["getRandomValues"],
  // An application passes its platform's randomness to the lesson's `encrypt`.
  "examples/22-elgamal/main.ts": ["randomBytes"],
  // It waits for the real file system, and the generator cannot import the runtime's clock.
  "codegen/plugin/watch.ts": ["setTimeout"],
};

/** The files that must read a text, because nothing else carries the fact. */
const textReaders = new Set([
  // Its opening words are part of the record format.
  "runtime/event/unknown-version.ts",
]);

const all = tree.readSources();
const published: readonly string[] = tree.publishedFolders.filter((folder) => folder !== "hosts");
const folders: readonly string[] = tree.sourceFolders;
const sources = all.filter(({ path }) => folders.includes(tree.folderOf(path)));
const written = sources.filter(({ path }) => !tree.isGenerated(path));
/** The tests of types and messages show the compiler what it must refuse. */
const compiled = all.filter(({ path }) => !/^test\/(?:types|messages)\//.test(path));
/** The generator's copies of a fragment's values lack its type arguments. The originals are checked. */
const typed = compiled.filter(
  ({ path }) => !/\/generated\/.*\.(?:shared-values|value-\d+)\.ts$/.test(path),
);
const inFolder = (folder: string) => all.filter(({ path }) => tree.folderOf(path) === folder);
const textOf = (path: string) => readFileSync(join(tree.root, path), "utf8");

/** Fails with one line a finding: its place, what is wrong, and what to do. */
function expectNone(findings: readonly tree.Finding[]): void {
  expect(tree.report(findings)).toBe("");
}

describe("folders", () => {
  it("import along the arrows only", () => {
    const dependencies = new Set(
      Object.keys({ ...manifest.dependencies, ...manifest.peerDependencies }),
    );
    expectNone(all.flatMap((source) => wrongImports(source, dependencies)));
  });

  it("import each other in no cycle", () => {
    expectNone(folderCycles(written.filter(({ path }) => !reachUpwards.has(path))));
  });

  it("keep the hosts apart", () => {
    expectNone(written.flatMap(mixedHosts));
  });

  it("give each class a name of its own", () => {
    expectNone(sharedClassNames(written.filter(({ path }) => tree.folderOf(path) !== "examples")));
  });

  it("hold functions of at most 70 lines", () => {
    expectNone(all.flatMap(longFunctions));
  });
});

describe("the session runtime", () => {
  it("has its files in stages, which import each other in one direction", () => {
    expectNone(written.flatMap(wrongStages));
  });

  it("leaves the tests of a script's format to its rules", () => {
    expectNone(written.flatMap(formatRulesInStages));
  });

  it("has a path of a message in CONTRIBUTING that names each of its files once", () => {
    const [, section = ""] =
      /### The path of a message\n(.*?)\n#/s.exec(textOf("CONTRIBUTING.md")) ?? [];
    const files = [...section.matchAll(/`([\w/-]+\.ts)`/g)].map(([, path = ""]) => path);
    expect(files.length).toBeGreaterThan(20);
    expect(files).toEqual([...new Set(files)]);
    expect(files.filter((path) => !existsSync(join(tree.root, path)))).toEqual([]);
  });
});

describe("sources", () => {
  it("take time and randomness from their caller", () => {
    expectNone(sources.flatMap((source) => ambientUses(source, ambientAllowed[source.path] ?? [])));
  });

  it("are free of one platform's objects in dsl/ and protocols/", () => {
    expectNone([...inFolder("dsl"), ...inFolder("protocols")].flatMap(hostUses));
  });

  it("recognise the objects and signals of any realm, wherever an application loads them", () => {
    const exempt = /^(?:cli\/|examples\/|dsl\/support\/built-ins\.ts|runtime\/time\/signals\.ts)/;
    expectNone(written.filter(({ path }) => !exempt.test(path)).flatMap(unportable));
  });

  it("have a dealer's keys in trials only", () => {
    const isDealer = ({ specifier }: { specifier: string }) =>
      specifier.endsWith("trial-dealer.ts");
    const users = written.filter((source) => importsOf(source).some(isDealer));
    expect(users.map(({ path }) => path)).toEqual([
      "protocols/dkd/trial.ts",
      "protocols/link/trial.ts",
      "protocols/recovery/trial.ts",
      "protocols/resharing/trial.ts",
      "protocols/signing/trial.ts",
    ]);
  });

  it("have one shape for all protocols, with a file of actions a role", () => {
    const parts = ["checks", "choreography", "context", "events", "index", "trial"];
    for (const name of readdirSync(join(tree.root, "protocols"))) {
      const inside = (path: string) => existsSync(join(tree.root, "protocols", name, path));
      if (!inside("choreography.ts")) continue;
      expect(
        parts.filter((part) => !inside(`${part}.ts`)),
        `protocols/${name} lacks`,
      ).toEqual([]);
      const folder = join(tree.root, "protocols", name);
      const scripts = readdirSync(join(folder, "generated"));
      const roles = new Set(["everyone.ts", ...scripts.map((file) => file.replace(/^.*?\./, ""))]);
      const strangers = readdirSync(join(folder, "actions")).filter((file) => !roles.has(file));
      expect(strangers, `protocols/${name}/actions has no role's`).toEqual([]);
    }
  });

  it("never branch on the wording of an error", () => {
    expectNone(written.filter(({ path }) => !textReaders.has(path)).flatMap(branchesOnText));
  });

  it("give every Aborted error a reason", () => {
    expectNone(written.flatMap(abortsWithoutReason));
  });

  it("have no any", () => {
    expectNone(typed.flatMap(anyTypes));
  });

  it("silence no check", () => {
    expectNone(typed.flatMap(silencedChecks));
  });

  it("hold no notes to self", () => {
    expectNone(all.flatMap(notesToSelf));
  });

  it("spread no literals", () => {
    expectNone(all.flatMap(spreadLiterals));
  });

  it.each(tree.sourceFolders)("keep the budget of casts in %s/", (folder) => {
    const casts = inFolder(folder).flatMap(castsOf);
    const todo =
      casts.length > castBudget[folder]
        ? "narrow the value instead of casting it"
        : "lower castBudget in test/tidy.test.ts";
    expect(casts.length, `${todo}:\n${tree.report(casts)}\n`).toBe(castBudget[folder]);
  });
});

describe("tests", () => {
  it("all run", () => {
    expectNone(all.filter(({ path }) => path !== "test/tools.ts").flatMap(lameTests));
  });
});

describe("the package", () => {
  it("has an entry in the changelog for its version", () => {
    expect(textOf("CHANGELOG.md"), "say in CHANGELOG.md what changed for users").toMatch(
      new RegExp(`^## ${manifest.version.replaceAll(".", "\\.")}( |$)`, "m"),
    );
  });

  it("exports every folder that it publishes and no other", () => {
    const exported = Object.keys(manifest.exports).filter((name) => name !== "./package.json");
    const more = [
      ".",
      "./agent",
      "./automerge",
      "./client",
      "./server",
      "./react",
      "./relay",
      "./simulator",
      "./testing",
      "./vite",
      "./esbuild",
      "./webpack",
      "./dsl/types",
      "./runtime/conformance",
      "./runtime/node",
      "./runtime/schema",
    ];
    const expected = [...published.map((folder) => `./${folder}`), ...more];
    expect(exported.toSorted()).toEqual(expected.toSorted());
  });
});
