/** The generator refuses waits that look like milliseconds, and a digest that lacks an import's code. */
import { readFileSync, rmSync, symlinkSync } from "node:fs";
import { join } from "node:path";
import { afterEach, beforeEach, describe, expect, it } from "vitest";
import { expectCurrent } from "../../cli/loading/stale-scripts.ts";
import { freeze } from "../../codegen/freeze/freeze.ts";
import { edited, risksIn, workbench } from "./workbench.ts";
import type { Workbench } from "./workbench.ts";

let bench: Workbench;
beforeEach(() => void (bench = workbench()));
afterEach(() => bench.close());

function errorsOf(source: string): readonly string[] {
  bench.write("poll.ts", source);
  return risksIn(bench.folder, "poll.ts");
}

const saying = (text: string): unknown => [expect.stringContaining(text)];

describe("a wait", () => {
  const constants = `export const SECOND = 1000, within = 45 * SECOND;
export const limits = { reply: 2_500, long: 5 };
/** A slow audit. @epochs */
export const AUDIT = 30_000;`;

  function waiting(option: string): string {
    bench.write("limits.ts", constants);
    const imports = 'import { AUDIT, SECOND, limits, within } from "./limits.ts";\n';
    return imports + edited(["2, within: 5", `2, ${option}`]);
  }

  it.each([
    ["within: 5000", "5s"],
    ["within: 90_000", "90s"],
    ["within: 5 * 60 * SECOND", "300s"],
    ["within", "45s"],
    ["within: limits.reply", "3s"],
    ["within: () => 6e4", "60s"],
  ])("of %s probably means %s", (option, duration) => {
    expect(errorsOf(waiting(option))).toEqual(saying(`write within: "${duration}"`));
  });

  it.each([
    "500",
    "3600",
    "36_000",
    "30 * 86_400",
    "25 * 60",
    "25 * 86_400",
    "100 * 24 * 60 * 60",
    '"30000s"',
    "limits.long",
    "AUDIT",
  ])("of %s passes", (value) => expect(errorsOf(waiting(`within: ${value}`))).toEqual([]));

  it("is checked in a wait step too", () => {
    const pause = '.wait("Pause", { at: everyone, epochs: 2000 }).returns(';
    const source = edited([". Count", ". Count . Pause"], [".returns(", pause]);
    expect(errorsOf(source)).toEqual(saying('write epochs: "2s"'));
  });

  it("that is marked as intended keeps its scripts", async () => {
    errorsOf(waiting("/* @allow AURA1606 */ within: 30_000"));
    bench.write("poll.ts", waiting("/** @epochs */ within: 30_000"));
    expect(await bench.aura("generate", "--check")).toEqual({ code: 0, out: [], errors: [] });
  });
});

describe("an import", () => {
  const using = (specifier: string, option = "action: count"): string =>
    `import { tax } from "${specifier}";\n${edited([option, option.replace(/\w+$/, "tax")])}`;

  it("of a workspace package is refused until all of it is built", () => {
    bench.write("rules/package.json", '{ "type": "module", "exports": "./dist/index.js" }');
    bench.write("node_modules/@shop/.keep", "");
    symlinkSync(
      join(bench.folder, "rules"),
      join(bench.folder, "node_modules/@shop/rules"),
      "junction",
    );
    const source = using("@shop/rules");
    expect(errorsOf(source)).toEqual(saying('"@shop/rules" does not resolve'));
    bench.write("rules/dist/index.d.ts", "export declare const tax: () => number;");
    expect(errorsOf(source)).toEqual(saying("has no code for tax"));
    bench.write("rules/dist/index.js", "");
    expect(errorsOf(source)).toEqual(saying("has no code for tax"));
    bench.write("rules/dist/index.js", "export const older = 1;");
    expect(errorsOf(source)).toEqual(saying("has no code for tax"));
    bench.write("rules/dist/index.js", "export const tax = () => 2;");
    expect(errorsOf(source)).toEqual([]);
  });

  it("that is unbuilt for a while costs the scripts nothing, and no command advises regenerating", async () => {
    const script = () => readFileSync(join(bench.folder, "generated/poll.chair.ts"), "utf8");
    const build = (n: number) => bench.write("lib/tax.ts", `export const tax = () => ${n};`);
    const unbuild = () => rmSync(join(bench.folder, "lib/tax.ts"));
    const regenerate = () => (errorsOf(using("./lib/tax.ts")), script());
    build(1);
    const built = regenerate();
    expect(built).toContain("legacyDigest");
    unbuild();
    expect(() => expectCurrent("poll.ts", bench.folder)).toThrow('"./lib/tax.ts" does not resolve');
    expect(() => freeze({ file: "poll.ts", version: "v1", share: [], cwd: bench.folder })).toThrow(
      "does not resolve",
    );
    expect(regenerate()).toBe(built);
    const allowing = () => (errorsOf(`// @allow AURA1809\n${using("./lib/tax.ts")}`), script());
    const unbuilt = allowing();
    expect(unbuilt).not.toBe(built);
    expect(allowing()).toBe(unbuilt);
    build(1);
    expect(regenerate()).toBe(built);
    unbuild();
    allowing();
    build(2);
    expect(regenerate()).not.toContain(/legacyDigest: "(\w+)/.exec(built)?.[1]);
  });

  it.each(["./missing.ts", "@/tax", "#tax", "uninstalled"])("of %s is refused", (specifier) => {
    bench.write("tsconfig.json", '{ "compilerOptions": { "paths": { "@/*": ["./built/*"] } } }');
    const cause = saying(`"${specifier}" does not resolve`);
    expect(errorsOf(using(specifier))).toEqual(cause);
    bench.write("all.ts", `export * from "${specifier}";`);
    expect(errorsOf(using("./all.ts"))).toEqual(cause);
  });

  it("passes if the digest is the same either way", () => {
    bench.write("node_modules/native/package.json", '{ "main": "addon.node" }');
    expect(errorsOf(using("native"))).toEqual([]);
    expect(errorsOf(using("bun:tax"))).toEqual([]);
    expect(errorsOf(using("./terms.md?raw"))).toEqual([]);
    expect(errorsOf(using("./missing.ts", "payload: ask"))).toEqual([]);
  });
});
