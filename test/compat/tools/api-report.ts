/**
 * Writes the API report and the reference of everyday names from the built package, and fails if an export has no tier.
 * With `--check`, writes nothing, and also fails if either file is out of date.
 */
import { existsSync, readFileSync, writeFileSync } from "node:fs";
import type { ts } from "ts-morph";
import { readApi } from "./declarations.ts";
import { referenceOf } from "./reference.ts";
import { reportOf } from "./report.ts";
import { tierOf } from "./tiers.ts";

function fail(message: string): void {
  console.error(message);
  process.exitCode = 1;
}

function sourceOf(symbol: ts.Symbol): string {
  const built = symbol.declarations?.[0]?.getSourceFile().fileName ?? "";
  return built.replace(/^(?:.*\/)?dist\/(.*)\.d\.ts$/, "$1.ts");
}

const api = await readApi();
const untiered = [...api.exported]
  .filter((symbol) => tierOf(symbol) === undefined)
  .map((symbol) => `${symbol.name} in ${sourceOf(symbol)}`);
if (untiered.length > 0)
  fail(
    "These exports have no valid tier. Give the doc comment of each declaration and overload the tag " +
      `"@tier everyday", "@tier advanced" or "@tier internal":\n  ${untiered.join("\n  ")}`,
  );

const outputs = [
  ["test/compat/api-report.txt", await reportOf(api), "The public API or CLI"],
  ["docs/reference/everyday.md", referenceOf(api), "An everyday export or its doc comment"],
] as const;
for (const [path, text, subject] of outputs) {
  if (!process.argv.includes("--check")) writeFileSync(path, text);
  else if (!existsSync(path) || readFileSync(path, "utf8").replaceAll("\r\n", "\n") !== text)
    fail(`${subject} has changed. Run "npm run api" and review the diff of ${path}.`);
}
