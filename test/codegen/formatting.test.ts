/** Generated files stay current under a formatter and across releases, and no real change hides in that. */
import { execFileSync } from "node:child_process";
import { resolve } from "node:path";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { generate } from "../../codegen/index.ts";
import { isSameProgram, isSameText } from "../../codegen/write/compare.ts";
import { workbench } from "./workbench.ts";

const source = `import { choreography, many, one } from "aura-choreography/dsl";
import * as z from "zod";
export const poll = choreography("poll", { roles: { chair: one, member: many }, session: "Ask . Vote* . Count", within: "1m" })
  .broadcast("Ask", { by: "chair", schema: z.object({ "the-text": z.string(), limit: z.number().max(1E3) }) })
  .collect("Vote", { by: "member", atLeast: 2, schema: z.boolean() })
  .broadcast("Count", { by: "chair", schema: z.int(), payload: ({ Vote }) => [...Vote].filter(vote => (vote && (Vote && 0XF > .5))).length })
  .returns("Count");
`;

describe("a project with a formatter", () => {
  const bench = workbench();
  const texts = () => bench.list("generated").map((name) => bench.read(`generated/${name}`));
  const statuses = (check: boolean) =>
    new Set(generate({ cwd: bench.folder, check }).outcomes.map(({ status }) => status));
  const format = (options: object) => {
    bench.write(".oxfmtrc.json", JSON.stringify(options));
    execFileSync(resolve("node_modules/.bin/oxfmt"), ["generated"], { cwd: bench.folder });
  };
  beforeAll(() => {
    bench.write("choreography.ts", source);
    generate({ cwd: bench.folder });
  });
  afterAll(() => bench.close());

  it.each([
    { singleQuote: true, semi: false, trailingComma: "none", printWidth: 30, useTabs: true },
    { arrowParens: "avoid", bracketSpacing: false, endOfLine: "crlf", quoteProps: "consistent" },
    { sortImports: {} },
  ])("has current scripts, which generate leaves alone, after %j", (options) => {
    bench.remove("generated");
    expect(statuses(false)).toEqual(new Set(["written"]));
    const before = texts();
    format(options);
    const formatted = texts();
    expect(formatted).not.toEqual(before);
    expect(statuses(true)).toEqual(new Set(["current"]));
    expect(statuses(false)).toEqual(new Set(["current"]));
    expect(texts()).toEqual(formatted);
  });

  it("accepts other comments, and generate renews them", () => {
    const path = "generated/poll.chair.ts";
    const earlier = bench.read(path).replaceAll("send to", "write to the ledger, for");
    bench.write(path, earlier);
    expect(statuses(true)).toEqual(new Set(["current"]));
    expect(statuses(false)).toContain("written");
    expect(bench.read(path)).not.toMatch(/write to the ledger/);
  });

  it("finds a change to one role's code, which the digest does not cover", () => {
    format({ semi: false });
    bench.write("choreography.ts", source.replace("0XF >", "0XF <"));
    expect(statuses(true)).toContain("outdated");
  });

  it("removes the scripts of a deleted source, wherever their first comment has moved", () => {
    const path = "generated/poll.protocol.ts";
    bench.write(path, `// A licence.\n${bench.read(path)}`);
    bench.remove("choreography.ts");
    generate({ cwd: bench.folder });
    expect(texts()).toEqual([]);
  });
});

describe("a script whose first comment has moved", () => {
  const bench = workbench();
  const path = "generated/poll.protocol.ts";
  beforeAll(() => {
    bench.write("choreography.ts", source);
    generate({ cwd: bench.folder });
    bench.write(
      "other/choreography.ts",
      `import { choreography, everyone, one } from "aura-choreography/dsl";
import { pollProtocol } from "../generated/poll.protocol.ts";
export const other = choreography("other", { roles: { chair: one }, session: "Name", within: "1m" })
  .local("Name", { at: everyone, action: () => pollProtocol.name })
  .returns("Name");
`,
    );
    generate({ cwd: bench.folder });
    bench.write(path, `// A licence.\n${bench.read(path)}`);
  });
  afterAll(() => bench.close());

  it("keeps the digest of a choreography that imports it", () => {
    const { outcomes } = generate({ cwd: bench.folder, check: true });
    expect(outcomes).toContainEqual({ path: "other/generated/other.chair.ts", status: "current" });
    expect(outcomes.filter(({ status }) => status !== "current")).toEqual([]);
  });

  it("keeps its licence header in a build", () => {
    generate({ cwd: bench.folder });
    expect(bench.read(path)).toMatch(/^\/\/ A licence/);
  });
});

it.each([
  ["f(a, b,);", "f(a,b)"],
  ["x = (a) => (a + 1);", "x = a => a + 1"],
  ["x = new Set;", "x = new Set();"],
  ["x = { 'a': 0XAB, b: 1.50 };", 'x = { a: 0xab, "b": 1.5 };'],
  ["x = a && (b && c);", "x = a && b && c;"],
  ["type A = | B | (C);", "type A = B | C;"],
  ["interface A { a: 1, b: 2 }", "interface A { a: 1; b: 2; }"],
  [";[a].map(f)", "[a].map(f);"],
  ["/** a b */ f();", "/**\n * a\n * b\n */\nf();"],
  [
    'import { b, type A } from "m"; import c from "c";',
    'import c from "c"; import type { A } from "m"; import { b } from "m";',
  ],
])("takes %s for %s", (one, other) => {
  expect(isSameText(one, other)).toBe(true);
});

it.each([
  ["x = (a + b) * c;", "x = a + b * c;"],
  ["x = a - (b - c);", "x = a - b - c;"],
  ["x = a | b;", "x = a & b;"],
  ["x = (a?.b).c;", "x = a?.b.c;"],
  ["f((a, b));", "f(a, b);"],
  ["x = [a, , b];", "x = [a, b];"],
  ["x = (new A).b;", "x = new A.b();"],
  ["for (a;;);", "for (;a;);"],
  ["if (a); f();", "if (a) f();"],
  ['x = "a b";', 'x = "a  b";'],
  ['x = "1";', "x = 1;"],
  ['x = "a";', "x = a;"],
  ["x = `a${b} `;", "x = `a${b}`;"],
  ["x = () => { return\n1 };", "x = () => { return 1 };"],
  ["const a = 1;", "let a = 1;"],
  ["type A = B | C;", "type A = B & C;"],
  ["x = a as B;", "x = a as C;"],
  ["f(a", "f(a);"],
  ['import { a } from "m";', 'import type { a } from "m";'],
  ['import { a } from "m";', 'import { b as a } from "m";'],
  ['import { a } from "./m.js";', 'import { a } from "./m.ts";'],
  ['import a from "m" with { type: "json" };', 'import a from "m";'],
  ["// @ts-nocheck\nf();", "f();"],
  ["/** @deterministic */ function f() {}", "function f() {}"],
  [
    "// Generated by aura-choreography from ../a.ts",
    "// Generated by aura-choreography from ../b.ts",
  ],
])("does not take %j for %j", (one, other) => {
  expect(isSameProgram(one, other)).toBe(false);
});
