/**
 * Writes the reference of everyday names from the built package, and fails if an export has no tier.
 * With `--check`, writes nothing, and also fails if the reference is out of date.
 */
import { readFileSync, writeFileSync } from "node:fs";
import type { ts } from "ts-morph";
import { readApi } from "./declarations.ts";
import { referenceOf } from "./reference.ts";
import { tierOf } from "./tiers.ts";

const REFERENCE = "docs/reference/everyday.md";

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

const text = referenceOf(api);
if (!process.argv.includes("--check")) writeFileSync(REFERENCE, text);
else if (readFileSync(REFERENCE, "utf8").replaceAll("\r\n", "\n") !== text)
  fail(
    `An everyday export or its doc comment has changed. Run "npm run api" and review the diff of ${REFERENCE}.`,
  );
