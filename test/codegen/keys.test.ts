/** The header's `keys` in the generator, and in a choreography that the compiler has not checked. */
import { afterEach, beforeEach, describe, expect, it } from "vitest";
import { generate } from "../../codegen/index.ts";
import { buildChain } from "../../dsl/chain/build.ts";
import { choreography, one } from "../../dsl/index.ts";
import { workbench } from "./workbench.ts";
import type { Workbench } from "./workbench.ts";

let bench: Workbench;
beforeEach(() => void (bench = workbench()));
afterEach(() => bench.close());

const helpers = `export const scalarOf = (key) => key.share;
export const sizeOf = (key) => key.publicPackage.threshold;
export const spare = ({ keys }) => keys?.spare?.publicPackage.threshold ?? 1;`;

const hello = 'broadcast("Go", { by: "a" })';

/** Generates a choreography in JavaScript, and returns the errors. */
function refusals(head: string, step = hello, session = "Go"): readonly string[] {
  bench.write("helpers.js", helpers);
  bench.write(
    "p.js",
    `import { choreography, everyone, many, one } from "aura-choreography";
import * as z from "zod";
import { scalarOf, sizeOf, spare } from "./helpers.js";
export const name = "vault";
export const inner = choreography("inner", { roles: { x: one }, session: "Hi", within: 5, keys: ["vault"] })
  .broadcast("Hi", { by: "x" }).returns("nothing");
export const p = choreography("p", { roles: { a: one, m: many }, session: "${session}", ${head}${head.includes("within") ? "" : " within: 5"} })
  .${step}
  .returns("nothing");`,
  );
  return generate({ files: ["p.js"], cwd: bench.folder }).refused.map(({ message }) => message);
}

const vault = 'keys: ["vault"],';

describe("the header's keys", () => {
  const notAList = "is not a list of string literals";
  const wrong: readonly (readonly [keys: unknown, says: string])[] = [
    [["sig"], "the key 'sig' is reserved"],
    [["vault", "dkd"], "the key 'dkd' is reserved"],
    [["link"], "the key 'link' is reserved"],
    [["Vault"], `"Vault" is not a key's name`],
    [["vault\n"], String.raw`"vault\n" is not a key's name`],
    [[""], `"" is not a key's name`],
    [["a".repeat(33)], "is not a key's name"],
    [["a", "b", "a"], "the key 'a' is listed twice"],
    [[], "the option 'keys' is empty"],
    ["vault", notAList],
    [{ vault: true }, notAList],
    [[1], notAList],
    [null, notAList],
  ];

  it.each(wrong)("refuses %j in the source, and when the file is loaded", (keys, says) => {
    expect(refusals(`keys: ${JSON.stringify(keys)},`)).toEqual([expect.stringContaining(says)]);
    const header = { roles: { a: one }, session: "Go", keys };
    expect((): unknown => Reflect.apply(choreography, undefined, ["p", header])).toThrow(
      expect.objectContaining({
        code: "InvalidDeclaration",
        message: expect.stringContaining(says),
      }),
    );
  });

  it.each(["[name]", "[...name]", "name.split()", "[`${name}`]"])("refuses %s", (keys) => {
    expect(refusals(`keys: ${keys},`)).toEqual([expect.stringContaining(notAList)]);
  });

  it("are in each script and outline, and in the digest without their order", () => {
    const step = 'broadcast("Go", { by: "a", schema: z.int(), payload: () => 1 })';
    const scriptsWith = (head: string): readonly string[] => {
      expect(refusals(head, step)).toEqual([]);
      return ["a", "m", "role-outlines"].map((part) => bench.read(`generated/p.${part}.ts`));
    };
    const both = scriptsWith(`keys: ["vault", "${"a".repeat(32)}"],`);
    for (const text of both) expect(text).toContain(`keys: ["${"a".repeat(32)}", "vault"],`);
    expect(scriptsWith(`keys: ["${"a".repeat(32)}", "vault"],`)).toEqual(both);
    const none = scriptsWith("");
    expect(none.join("")).not.toContain("keys");
    const digests = [both, none, scriptsWith(vault), scriptsWith('keys: ["cellar"],')].map(
      ([text = ""]) => /\bdigest: "(\w{64})"/.exec(text)?.[1],
    );
    expect(new Set(digests).size).toBe(4);
  });
});

describe("a caller", () => {
  const call = 'call("Go", { choreography: inner, roles: { x: "a" }, params: () => ({}) })';

  it("declares the keys of its callee", () => {
    expect(refusals("", call)).toEqual([expect.stringContaining('Write keys: ["vault"] in')]);
    expect(refusals('keys: ["spare"],', call)).toEqual([
      expect.stringContaining('Write keys: ["spare", "vault"] in'),
    ]);
    expect(refusals('keys: ["spare", "vault"],', call)).toEqual([]);
  });

  it("is checked when it is loaded, too", () => {
    const start = (name: string, keys?: readonly string[]) =>
      buildChain(name, { roles: { a: one }, session: "Go", within: 5, keys });
    const inner = start("inner", ["vault"]).broadcast("Go", { by: "a" }).returns("nothing");
    const options = { choreography: inner, roles: { a: "a" }, params: () => ({}) };
    const load = (keys?: readonly string[]) =>
      start("outer", keys).call("Go", options).returns("nothing");
    expect(() => load()).toThrow("inner uses the key 'vault'");
    expect(load(["vault", "spare"]).keys).toEqual(["spare", "vault"]);
  });
});

describe("a share", () => {
  const called = 'choreography: inner, roles: { x: "a" }';
  const branches = `branches: { Go: (b) => b.${hello}, No: (b) => b.broadcast("No", { by: "a" }) }`;
  /** Each step has `READ` in place of a function of the context. */
  type Place = readonly [step: string, session?: string];

  const shared: readonly Place[] = [
    ['local("Go", { at: everyone, action: READ })'],
    [`choice("Go | No", { by: everyone, decide: READ, ${branches} })`, "{ Go | No }"],
    ['broadcast("Go", { by: "m", only: READ })'],
    ['send("Go", { by: "a", to: "m", toOnly: READ })'],
    ['broadcast("Go", { by: "a", until: READ })'],
    ['broadcast("Go", { by: "a", within: READ })'],
    ['broadcast("Go", { by: "a", accept: (_, context) => (READ)(context) })'],
    ['collect("Go", { by: "m", atLeast: READ })', "Go*"],
    ['wait("Go", { at: "a", epochs: READ })'],
    [`call("Go", { ${called}, params: READ })`],
    [
      `rec("Loop", { atMost: READ }, (l) => l.choice("Go | No", { by: "a", ${branches.replace(hello, `${hello}.again("Loop")`)} }))`,
      "rec Loop { { Go . Loop | No } }",
    ],
  ];
  const own: readonly Place[] = [
    ['local("Go", { at: "m", action: READ, undo: READ })'],
    ['collect("Go", { by: "m", schema: z.int(), payload: READ, atLeast: "all" })', "Go*"],
    [`choice("Go | No", { by: "a", decide: READ, ${branches} })`, "{ Go | No }"],
    [`call("Go", { ${called}, params: () => ({}), inputs: { a: READ } })`],
  ];
  const reading = ([step, session]: Place, read: string) =>
    refusals(vault, step.replaceAll("READ", `({ keys }) => keys.${read}`), session);
  const secret = [expect.stringContaining("the share of 'vault' is one device's secret")];
  const misspelt = expect.stringContaining("does not declare the key 'valt'. Write 'vault'");

  it.each(shared)("cannot be read in %s, but the public package can", (...place) => {
    expect(reading(place, "vault.share")).toEqual(secret);
    expect(reading(place, "vault.publicPackage.threshold")).toEqual([]);
    expect(reading(place, "valt")).toEqual([misspelt]);
  });

  it.each(own)("can be read in %s", (...place) => {
    expect(reading(place, "vault.share")).toEqual([]);
    expect(reading(place, "valt.share")).toContainEqual(misspelt);
  });

  const atEveryone = (action: string) =>
    refusals(vault, `local("Go", { at: everyone, action: ${action} })`);

  it.each([
    "({ keys: { vault: { share } } }) => share",
    '(context) => context.keys["vault"]?.share',
    "({ keys }) => { const { share: mine } = keys.vault; return mine; }",
    "({ keys }) => { const key = keys.vault; return key.share; }",
    "({ keys }) => scalarOf(keys.vault)",
  ])("is found in %s", (action) => {
    expect(atEveryone(action)).toEqual(secret);
  });

  it.each([
    "({ keys }) => sizeOf(keys.vault)",
    "({ keys, params }) => [keys.vault, params.vault.share, params.keys.vault.share]",
    "spare",
  ])("is not found in %s", (action) => {
    expect(atEveryone(action)).toEqual([]);
  });

  it("in the header's within is reported once", () => {
    const head = `${vault} within: ({ keys }) => keys.vault.share[0]`;
    expect(refusals(head, `${hello}.broadcast("No", { by: "a" })`, "Go . No")).toEqual(secret);
  });
});
