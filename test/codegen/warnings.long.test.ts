/** The generator warns of waits that look like milliseconds, and of a digest that lacks an import's code. */
import { readFileSync, rmSync, symlinkSync } from "node:fs";
import { join } from "node:path";
import { afterEach, beforeEach, describe, expect, it } from "vitest";
import { expectCurrent } from "../../cli/loading/stale-scripts.ts";
import { freeze } from "../../codegen/freeze/freeze.ts";
import { generate } from "../../codegen/index.ts";
import { warningCases } from "../cli/check-cases.ts";
import { edited, workbench } from "./workbench.ts";
import type { Workbench } from "./workbench.ts";

let bench: Workbench;
beforeEach(() => void (bench = workbench()));
afterEach(() => bench.close());

function warningsOf(source: string): readonly string[] {
  bench.write("poll.ts", source);
  const { warnings = [], refused } = generate({ files: ["poll.ts"], cwd: bench.folder });
  expect(refused).toEqual([]);
  return warnings;
}

const saying = (text: string): unknown => [expect.stringContaining(text)];

it.each(warningCases)("$code is printed, and fails no command", async ({ text = "", says }) => {
  bench.write("poll.ts", text);
  for (const command of [["generate"], ["generate", "--check"], ["check"]])
    expect(await bench.aura(...command, "poll.ts")).toMatchObject({ code: 0, errors: [says] });
});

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
    expect(warningsOf(waiting(option))).toEqual(saying(`write within: "${duration}"`));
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
  ])("of %s gets no warning", (value) =>
    expect(warningsOf(waiting(`within: ${value}`))).toEqual([]),
  );

  it("is checked in a wait step too", () => {
    const pause = '.wait("Pause", { at: everyone, epochs: 2000 }).returns(';
    const source = edited([". Count", ". Count . Pause"], [".returns(", pause]);
    expect(warningsOf(source)).toEqual(saying('write epochs: "2s"'));
  });

  it("that is marked as intended keeps its scripts", async () => {
    warningsOf(waiting("within: 30_000"));
    bench.write("poll.ts", waiting("/** @epochs */ within: 30_000"));
    expect(await bench.aura("generate", "--check")).toEqual({ code: 0, out: [], errors: [] });
  });
});

describe("an import", () => {
  const using = (specifier: string, option = "action: count"): string =>
    `import { tax } from "${specifier}";\n${edited([option, option.replace(/\w+$/, "tax")])}`;

  it("of a workspace package is warned of until all of it is built", () => {
    bench.write("rules/package.json", '{ "type": "module", "exports": "./dist/index.js" }');
    bench.write("node_modules/@shop/.keep", "");
    symlinkSync(
      join(bench.folder, "rules"),
      join(bench.folder, "node_modules/@shop/rules"),
      "junction",
    );
    const source = using("@shop/rules");
    expect(warningsOf(source)).toEqual(saying('"@shop/rules" does not resolve'));
    bench.write("rules/dist/index.d.ts", "export declare const tax: () => number;");
    expect(warningsOf(source)).toEqual(saying("has no code for tax"));
    bench.write("rules/dist/index.js", "");
    expect(warningsOf(source)).toEqual(saying("has no code for tax"));
    bench.write("rules/dist/index.js", "export const older = 1;");
    expect(warningsOf(source)).toEqual(saying("has no code for tax"));
    bench.write("rules/dist/index.js", "export const tax = () => 2;");
    expect(warningsOf(source)).toEqual([]);
  });

  it("that is unbuilt for a while costs the scripts nothing, and no command advises regenerating", async () => {
    const script = () => readFileSync(join(bench.folder, "generated/poll.chair.ts"), "utf8");
    const build = (n: number) => bench.write("lib/tax.ts", `export const tax = () => ${n};`);
    const unbuild = () => rmSync(join(bench.folder, "lib/tax.ts"));
    const regenerate = () => (warningsOf(using("./lib/tax.ts")), script());
    build(1);
    const built = regenerate();
    expect(built).toContain("legacyDigest");
    unbuild();
    expect(() => expectCurrent("poll.ts", bench.folder)).toThrow('"./lib/tax.ts" does not resolve');
    expect(() => freeze({ file: "poll.ts", version: "v1", share: [], cwd: bench.folder })).toThrow(
      "does not resolve",
    );
    const unbuilt = regenerate();
    expect(unbuilt).not.toBe(built);
    expect(regenerate()).toBe(unbuilt);
    build(1);
    expect(regenerate()).toBe(built);
    unbuild();
    regenerate();
    build(2);
    expect(regenerate()).not.toContain(/legacyDigest: "(\w+)/.exec(built)?.[1]);
  });

  it.each(["./missing.ts", "@/tax", "#tax", "uninstalled"])("of %s is warned of", (specifier) => {
    bench.write("tsconfig.json", '{ "compilerOptions": { "paths": { "@/*": ["./built/*"] } } }');
    const cause = saying(`"${specifier}" does not resolve`);
    expect(warningsOf(using(specifier))).toEqual(cause);
    bench.write("all.ts", `export * from "${specifier}";`);
    expect(warningsOf(using("./all.ts"))).toEqual(cause);
  });

  it("gets no warning if the digest is the same either way", () => {
    bench.write("node_modules/native/package.json", '{ "main": "addon.node" }');
    expect(warningsOf(using("native"))).toEqual([]);
    expect(warningsOf(using("bun:tax"))).toEqual([]);
    expect(warningsOf(using("./terms.md?raw"))).toEqual([]);
    expect(warningsOf(using("./missing.ts", "payload: ask"))).toEqual([]);
  });
});
