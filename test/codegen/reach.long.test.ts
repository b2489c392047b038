/** The digest and the determinism check follow code wherever TypeScript resolves it, and ignore its layout. */
import { symlinkSync } from "node:fs";
import { join } from "node:path";
import fc from "fast-check";
import { afterAll, describe, expect, it } from "vitest";
import { compile, openProject } from "../../codegen/compile.ts";
import { digestOf } from "../../codegen/digest/digest.ts";
import { found } from "../runtime/stage.ts";
import { seedOfRun, sized } from "../seed.ts";
import { workbench } from "./workbench.ts";

type Files = Readonly<Record<string, string>>;

const bench = workbench();
afterAll(() => bench.close());
bench.write("tsconfig.json", '{ "references": [{ "path": "./tsconfig.app.json" }] }');
bench.write("tsconfig.app.json", '{ "compilerOptions": { "paths": { "@/*": ["./lib/*"] } } }');
bench.write("package.json", '{ "imports": { "#fee": "./lib/fee.ts" } }');
bench.write("node_modules/installed/package.json", "{}");
bench.write(
  "shared/package.json",
  '{ "exports": { ".": "./fee.ts", "./built": { "types": "./types/fee.d.ts", "default": "./dist/fee.js" } } }',
);
bench.write("shared/types/fee.d.ts", "export declare const fee: number;");
symlinkSync(join(bench.folder, "shared"), join(bench.folder, "node_modules/shared"));

const choreography = (name: string, steps: string, head = "") => `
export const ${name} = choreography("${name}", { roles: { a: one }, session: "Out", abort: Stop, ${head} })
  ${steps}.returns("Out");`;
const computing = '.local("Out", { at: everyone, action: () => out })';

/** Compiles a protocol in which everyone computes `out`. */
function compiled(out: string, files: Files = {}, protocol = choreography("p", computing)) {
  const imports =
    'import { choreography, everyone, one } from "aura-choreography/dsl"; import { out } from "./out";';
  const all = { ...files, "p/out.ts": out, "p/p.ts": imports + protocol };
  for (const [path, text] of Object.entries(all)) bench.write(path, text);
  const { choreographies, problems } = compile(
    openProject().addSourceFileAtPath(join(bench.folder, "p/p.ts")),
  );
  return {
    digest: digestOf(found(choreographies.at(-1))).digest,
    problems: problems.map(({ what }) => what),
  };
}

/** The same, with `value` in place of `$`. */
function withValue(value: string, out: string, files: Files = {}) {
  const filled = Object.entries(files).map(
    ([path, text]) => [path, text.replace("$", value)] as const,
  );
  return compiled(out.replace("$", value), Object.fromEntries(filled));
}

const fee = "export const fee = $;";
const from = (module: string) => `import { fee } from "${module}"; export const out = fee;`;
const lib = { "lib/fee.ts": fee };

describe("a value is followed through", () => {
  it.each<[string, string, Files]>([
    ["another folder", from("../lib/fee.js"), lib],
    ["a path alias", from("@/fee"), lib],
    ["a subpath import", from("#fee"), lib],
    ["a workspace package", from("shared"), { "shared/fee.ts": fee }],
    ["a built workspace package", from("shared/built"), { "shared/dist/fee.js": fee }],
    [
      "a cyclic barrel",
      from("../lib"),
      { ...lib, "lib/index.ts": 'export * from "."; export * from "./fee";' },
    ],
    [
      "a default export",
      'export { default as out } from "@/fee";',
      { "lib/fee.ts": "export default () => $;" },
    ],
    ["a whole namespace", 'export * as out from "@/fee";', lib],
    [
      "a destructured namespace",
      'import * as all from "@/fee"; export const { fee: out } = all;',
      lib,
    ],
    ["an enum", "enum Fee { Low = $ } export const out = Fee.Low;", {}],
    [
      "a base class",
      "class A { fee() { return $; } } class B extends A {} export const out = new B().fee();",
      {},
    ],
    [
      "this",
      "function get() { return this.fee; } const o = { fee: $, get }; export const out = o.get();",
      {},
    ],
    ["an overload", "export function out(): number; export function out(n = $) { return n; }", {}],
    ["a later assignment", "export let out; [out] = [$];", {}],
    ["a registry", "export const out = []; function add(n) { out.push(n); } add($);", {}],
    [
      "another module's write",
      'import "@/fee"; export const out = {};',
      { "lib/fee.ts": 'import { out } from "../p/out"; out.fee = $;' },
    ],
  ])("%s", (_, out, files) => {
    const first = withValue("2", out, files);
    expect(first.problems).toEqual([]);
    expect(withValue("3", out, files).digest).not.toBe(first.digest);
    expect(withValue("Date.now()", out, files).problems).toEqual([
      expect.stringContaining("clock"),
    ]);
  });
});

describe("the digest covers", () => {
  it.each<[string, string, Files]>([
    ["JSON", from("@/fee.json"), { "lib/fee.json": '{ "fee": $ }' }],
    [
      "CommonJS",
      from("@/a.cjs"),
      { "lib/a.cjs": 'module.exports = require("./b.cjs");', "lib/b.cjs": "exports.fee = $;" },
    ],
    [
      "a table that a function fills",
      "export const out = []; const fill = (t) => t.push($); fill(out);",
      {},
    ],
    ["code marked as deterministic", "/** @deterministic */ export const out = () => $;", {}],
  ])("%s", (_, out, files) => {
    expect(withValue("3", out, files).digest).not.toBe(withValue("2", out, files).digest);
  });

  it.each([
    [
      "the params schema",
      choreography("p", '.local("Out", { at: everyone, action: () => 1 })', "params: out"),
    ],
    [
      "a deadline",
      choreography("p", '.broadcast("Out", { by: "a", event: E, payload: f, within: () => out })'),
    ],
    [
      "a callee",
      choreography("q", computing) +
        choreography("p", '.call("Out", { choreography: q, roles: { a: "a" }, params: f })'),
    ],
  ])("%s", (_, protocol) => {
    const [a, b] = [2, 3].map((n) => compiled(`export const out = ${n};`, {}, protocol).digest);
    expect(a).not.toBe(b);
  });
});

it.each<[string, string, Files]>([
  ["an installed package", from("installed"), { "node_modules/installed/index.js": fee }],
  [
    "an unused property",
    "const config = Object.freeze({ a: { fee: 2, port: $ } }); export const out = config.a.fee;",
    {},
  ],
  [
    "an unused export",
    'import * as all from "@/fee"; export const out = all.b;',
    { "lib/fee.ts": `${fee} export const b = 1;` },
  ],
  ["a shadowed name", "const fee = $; export const out = (fee) => fee;", {}],
])("neither looks at %s", (_, out, files) => {
  expect(withValue("Date.now()", out, files)).toEqual(withValue("2", out, files));
});

it.each([
  'import { createHash } from "node:crypto"; export const out = createHash("sha256");',
  "export const out = (x) => x instanceof Date;",
  "const { max } = Math; export const out = max(1, 2);",
  "const logger = pino(process.env.LEVEL); export function out() { logger.debug(1); }",
  "let table; export const out = () => (table ??= build());",
  "const m = new Map(); export function out(k) { if (!m.has(k)) m.set(k, f(k)); return m.get(k)!; }",
  "const m = new Map(); export function out(k) { let v = m.get(k); if (!v) { v = f(k); m.set(k, v); } return v; }",
  "let fee = 2; export const out = fee;",
  "const zero = new Big(0); export const out = (n) => zero.add(n);",
  "class Money { n = 1; show() { return this.n.toLocaleString(); } } export const out = new Money().n;",
  "export const out = () => { if (process.env.DEBUG) console.log(Date.now()); };",
  "/** @deterministic */ const cache = new Map(); export const out = (n) => cache.set(n, n);",
])("the determinism check accepts %s", (out) => {
  expect(compiled(out).problems).toEqual([]);
});

it.each([
  "let first; export const out = (n) => (first ??= n);",
  "const m = new Map(); export function out(k) { const n = m.get(k); if (k) m.set(k, n + 1); return n; }",
  "export let out = 2; export function configure(fee) { out = fee; }",
])("the determinism check refuses %s", (out) => {
  expect(compiled(out).problems).toEqual([expect.stringContaining("which its module changes")]);
});

/** `«a¦b»` are spellings of the same code, `‹a¦b›` is different code, and `·` takes any whitespace or comment. */
const program = `«import { a, b } from "@/fee"¦import { b } from '../lib/fee.ts'; import { a, } from "#fee"»;
«¦interface Unused { n: 1 }¦const unused = Date.now();»
class Box«¦<T>»·{·«¦private readonly »n·=·‹1¦-1¦+1¦~1¦1n¦"1"›; ‹¦static ›m()·{} constructor(‹¦public ›k) {} }
export ‹¦async ›function out(·x«¦: number»,·{·‹y¦y: z¦y = z¦...y›·}«¦,»)«¦: unknown»·{
  ‹const¦let¦var› s·=·«"it's"¦'it\\'s'¦\`it's\`»·+·‹"a b"¦"a  b"¦"a , )"¦"a )"›«;¦»
  const t·=·\`‹//a¦//b›\${·x·}‹ ¦  ¦/* */›«\n¦\r\n»\`,·r·=·/‹a b¦a  b¦[/*]›/«iu¦ui»,·w·=·tag\`‹a¦\\x61›\`;
  for·(‹x;;¦;x;¦;;x›)·«f();¦{ f() }¦{ ;f(); }»
  if·(«x && y && s¦x && (y && s)¦(x && y) && s»)·‹x++¦x--¦++x¦; else x++›;
  const o·=·{·«k¦"k"¦'k'»:·«1000¦1_000¦1e3¦0x3E8¦1000.0»,·«b¦b: b»,·‹j¦[j]›:·«255n¦0xFFn»«¦,»·};
  const g·=·«v =>¦(v) =>¦<T,>(v?: T) =>»·«v¦(v)¦{ return v; }¦v! as number»;
  ‹return ¦return\n¦throw ›[·‹(x + y) * 2¦x + y * 2¦x - (y - 2)¦x - y - 2›,·‹x?.p.q¦(x?.p).q¦x.p.q›,‹¦,›
    «new Box¦new Box()¦new Box<1>()»,·‹a¦b¦null¦true¦false¦this¦undefined¦void 0›,·a·];
}
---
export const a·=·‹2¦3›«¦ as const»«, ¦; export const »b·=·()=>·deep(‹¦0›);
function deep(n)·{ return n·‹<¦<=¦==¦===¦??¦||›·0·?·‹1 : b()¦b() : 1›; }`;

const trivia = ["", " ", "\t", "\n", "\r\n  ", " /* it's */ ", " // `note\n"];
const variants = [...program.matchAll(/‹([^›]*)›/g)].map(([, all = ""]) => all.split("¦").length);

function digestOfVariant(code: readonly number[], layout: readonly number[]): string {
  const picker = (picks: readonly number[]) => {
    let at = 0;
    return (_: string, all: string | undefined) => {
      const options = all?.split("¦") ?? trivia;
      return found(options[(picks[at++] ?? 0) % options.length]);
    };
  };
  const text = program
    .replaceAll(/‹([^›]*)›/g, picker(code))
    .replaceAll(/«([^»]*)»|·/g, picker(layout));
  const [out = "", helpers = ""] = text.split("\n---\n");
  return compiled(out, { "lib/fee.ts": helpers }).digest;
}

describe("for any variant of a program", { timeout: 600_000 }, () => {
  const runs = { seed: seedOfRun(), numRuns: sized(20, 1000) };
  const code = fc.tuple(...variants.map((count) => fc.nat(count - 1)));
  const layout = fc.array(fc.nat(419), { minLength: 120, maxLength: 120 });

  it("layout never changes the digest", () => {
    const property = fc.property(code, layout, (picks, spelling) => {
      expect(digestOfVariant(picks, spelling)).toBe(digestOfVariant(picks, []));
    });
    fc.assert(property, runs);
  });

  it("each change of reachable code changes it", () => {
    const property = fc.property(code, layout, (picks, spelling) => {
      variants.forEach((length, site) => {
        const digests = Array.from({ length }, (_, pick) =>
          digestOfVariant(picks.with(site, pick), spelling),
        );
        expect(new Set(digests).size, `site ${site}`).toBe(length);
      });
    });
    fc.assert(property, { ...runs, numRuns: runs.numRuns / 20, endOnFailure: true });
  });
});

it("gives the digest that deployed devices hold", () => {
  expect(digestOfVariant([], [])).toMatchInlineSnapshot(
    `"2a2ca09ab1fa36571dc9d7e8c7ca629ca8228946ceb53bfb65d25b19e130049f"`,
  );
});
