/** A watcher compiles only the sources that an edit affects, and gets the result of a full run. */
import { readdirSync } from "node:fs";
import { join, relative } from "node:path";
import { Project } from "ts-morph";
import { expect, it, onTestFinished, vi } from "vitest";
import { LiveScripts } from "../../../codegen/plugin/live-scripts.ts";
import type { Workbench } from "../workbench.ts";
import { shop } from "./shop.ts";

interface Contract {
  readonly within?: string;
  readonly to?: string;
  /** The module with its limit. */
  readonly from?: string;
}

function contract(name: string, { within = "1m", to = "b", from = "./limits.ts" }: Contract = {}) {
  return `import { choreography, one } from "aura-choreography/dsl";
import { integer } from "aura-choreography/runtime/schema";
import { MAX } from "${from}";
import { price } from "./prices.ts";
export const ${name} = choreography("${name}", { roles: { a: one, b: one }, session: "Say", within: "${within}" })
  .send("Say", { by: "a", to: "${to}", schema: integer({ max: MAX }), payload: price })
  .returns("Say");`;
}

const caller = `import { choreography, one } from "aura-choreography/dsl";
import { bid } from "./bid.ts";
export const sale = choreography("sale", { roles: { a: one, b: one }, session: "Bid", within: "1m" })
  .call("Bid", { choreography: bid, roles: { a: "a", b: "b" }, params: () => ({}) })
  .returns("Bid");`;

const sources = {
  "src/limits.ts": "export const MAX = 5;",
  "src/own.ts": "export const MAX = 6;",
  "src/prices.ts": "export const price = () => 1;",
  "src/ask.ts": contract("ask"),
  "src/bid.ts": contract("bid"),
  "src/sale.ts": caller,
  "src/tip.ts": contract("tip", { from: "./own.ts" }),
};

/** A file's new text, or `undefined` to delete it. */
type Edit = Readonly<Record<string, string | undefined>>;

function apply(project: Workbench, edit: Edit): void {
  for (const [path, text] of Object.entries(edit))
    if (text === undefined) project.remove(path);
    else project.write(path, text);
}

it.each<[string, Edit, string[]]>([
  ["a contract", { "src/ask.ts": contract("ask", { within: "2m" }) }, ["ask"]],
  ["a callee", { "src/bid.ts": contract("bid", { within: "2m" }) }, ["bid", "sale"]],
  ["one contract's helper", { "src/own.ts": "export const MAX = 7;" }, ["tip"]],
  ["a shared helper", { "src/limits.ts": "export const MAX = 7;" }, ["ask", "bid", "sale"]],
  ["a new contract", { "src/new.ts": contract("fee") }, ["new"]],
  ["a new module", { "src/other.ts": "export {};" }, []],
  ["a deletion", { "src/tip.ts": undefined }, []],
])("compiles only what %s affects", (_, edit, expected) => {
  const project = shop(sources);
  const scripts = new LiveScripts(project.folder);
  scripts.refresh();
  const opened = vi.spyOn(Project.prototype, "addSourceFileAtPath");
  onTestFinished(() => opened.mockRestore());
  apply(project, edit);
  scripts.refresh();
  expect(scripts.failures).toEqual([]);
  expect(opened.mock.calls.map(([path]) => relative(project.folder, path))).toEqual(
    expected.map((name) => join("src", `${name}.ts`)),
  );
});

/** Each edit, with the rules that the project breaks after it. */
const story: readonly (readonly [Edit, ...string[]])[] = [
  [{}],
  [{ "src/limits.ts": "export const MAX = 7;" }],
  [{ "src/bid.ts": contract("bid", { within: "2m" }) }],
  // An error stays reported while other files change.
  [{ "src/ask.ts": contract("ask", { to: "nobody" }) }, "AURA1104", "AURA1201"],
  [{ "src/tip.ts": contract("tip", { within: "3m", from: "./own.ts" }) }, "AURA1104", "AURA1201"],
  [{ "src/ask.ts": contract("ask") }],
  // A second contract of one name is blamed on the later file, which has not changed.
  [{ "src/again.ts": contract("tip") }, "AURA1803"],
  [{ "src/again.ts": undefined }],
  [{ "src/own.ts": undefined }, "AURA1809"],
  [{ "src/own.ts": "export const MAX = 8;" }],
  [{ "src/generated/ask.a.ts": undefined, "src/generated/bid.b.protocol.ts": undefined }],
  [{ "src/generated/tip.b.ts": "" }],
  [{ "src/ask.ts": contract("query") }],
  [{ "tsconfig.json": "{}" }],
  // A leak is an error only while a page imports that role's module.
  [
    {
      "src/prices.ts": "export const price = () => 1;\nexport const MAX = 9;",
      "src/tip.ts": contract("tip", { from: "./prices.ts" }),
    },
  ],
  [{ "src/page.ts": 'import "./generated/tip.b.protocol.js";' }, "AURA1812"],
  [{ "src/page.ts": "" }],
  [{ "src/sale.ts": undefined, "src/tip.ts": undefined }],
];

function stateOf(project: Workbench, { failures, warnings }: LiveScripts) {
  const names = readdirSync(join(project.folder, "src/generated"));
  return {
    files: names.map((name) => [name, project.read(`src/generated/${name}`)]),
    failures: failures.map(({ message }) => message),
    warnings,
  };
}

it("has the files, errors and warnings of a full run after each edit", () => {
  const [watched, regenerated] = [shop(sources), shop(sources)];
  const watcher = new LiveScripts(watched.folder);
  for (const [edit, ...errors] of story) {
    apply(watched, edit);
    apply(regenerated, edit);
    const full = new LiveScripts(regenerated.folder);
    full.refresh();
    watcher.refresh();
    const state = stateOf(watched, watcher);
    expect(state, JSON.stringify(edit)).toEqual(stateOf(regenerated, full));
    expect(state.failures, JSON.stringify(edit)).toEqual(
      errors.map((text): unknown => expect.stringContaining(text)),
    );
  }
});
