/**
 * Writes the report of the built package's exports and commands, and fails if an export has no tier. With `--check`,
 * writes nothing, and also fails if the report is out of date.
 */
import { readFileSync, writeFileSync } from "node:fs";
import type { Command } from "commander";
import { ts } from "ts-morph";
import { commands } from "../../../cli/commands.ts";
import { runCommand } from "../../../codegen/command.ts";
import { tierOf } from "./tiers.ts";

const REPORT = "test/compat/api-report.txt";
/** Longer type aliases are type-level programs, which the type tests cover. */
const LONGEST_ALIAS = 400;

/** The exports without a tier, each with the file that declares it. */
const untiered = new Set<string>();

const printer = ts.createPrinter({ removeComments: true });

function textOf(node: ts.Node): string {
  return printer
    .printNode(ts.EmitHint.Unspecified, node, node.getSourceFile())
    .replaceAll(/import\("[^"]*"\)\.|\b(?:export|declare|readonly) /g, "")
    .replaceAll(/\s+/g, " ");
}

/** Signatures, and members including inherited ones. */
function detailsOf(symbol: ts.Symbol, checker: ts.TypeChecker): readonly string[] {
  if ((symbol.flags & (ts.SymbolFlags.Class | ts.SymbolFlags.Interface)) === 0) {
    return (symbol.declarations ?? []).flatMap((node) => {
      const text = textOf(node);
      return ts.isFunctionDeclaration(node) || text.length <= LONGEST_ALIAS ? [text] : [];
    });
  }
  const own = (symbol.declarations ?? [])
    .filter(ts.isClassDeclaration)
    .flatMap(({ members }) => [...members]);
  const all = checker
    .getDeclaredTypeOfSymbol(symbol)
    .getProperties()
    .flatMap(({ declarations }) => declarations ?? []);
  const lines = [...own, ...all]
    .filter((node) => !node.getSourceFile().fileName.includes("node_modules"))
    .map(textOf);
  return [...new Set(lines)].filter((line) => !/^(?:#|private )/.test(line)).toSorted();
}

function sourceOf(symbol: ts.Symbol): string {
  const built = symbol.declarations?.[0]?.getSourceFile().fileName ?? "";
  return built.replace(/^(?:.*\/)?dist\/(.*)\.d\.ts$/, "$1.ts");
}

function exportLines(
  exported: ts.Symbol,
  values: object,
  checker: ts.TypeChecker,
): readonly string[] {
  const isAlias = (exported.flags & ts.SymbolFlags.Alias) !== 0;
  const symbol = isAlias ? checker.getAliasedSymbol(exported) : exported;
  const isValue = exported.name in values;
  const isType = !isValue || (symbol.flags & ts.SymbolFlags.Type) !== 0;
  const isDeprecated = [exported, symbol].some((each) =>
    each.getJsDocTags().some(({ name }) => name === "deprecated"),
  );
  const tier = tierOf(symbol);
  if (tier === undefined) untiered.add(`${symbol.name} in ${sourceOf(symbol)}`);
  return [
    ...(isType ? [`type ${exported.name}`] : []),
    ...(isValue ? [`value ${exported.name}`] : []),
    `  tier ${tier ?? "missing"}`,
    ...(isDeprecated ? ["  deprecated"] : []),
    ...(isDeprecated && !isValue ? [] : detailsOf(symbol, checker).map((line) => `  ${line}`)),
  ];
}

async function entryLines(): Promise<readonly string[]> {
  const manifest: { name: string; exports: Record<string, { types?: string }> } = JSON.parse(
    readFileSync("package.json", "utf8"),
  );
  const roots = Object.values(manifest.exports).flatMap(({ types }) => types ?? []);
  // The compiler of ts-morph has no standard library on disk, and members inherited through `Pick` need one.
  const library = "node_modules/typescript-5.9/lib/lib.es5.d.ts";
  const program = ts.createProgram([library, ...roots], {
    module: ts.ModuleKind.NodeNext,
    noLib: true,
    types: [],
  });
  const checker = program.getTypeChecker();
  const lines: string[] = [];
  for (const [entry, { types }] of Object.entries(manifest.exports)) {
    lines.push("", `# ${entry}`);
    if (types === undefined) continue;
    const file = program.getSourceFile(types);
    const module = file && checker.getSymbolAtLocation(file);
    if (module === undefined) throw new Error(`${types} is missing: run "npm run build"`);
    const values: object = await import(manifest.name + entry.slice(1));
    const symbols = checker
      .getExportsOfModule(module)
      .toSorted((a, b) => (a.name < b.name ? -1 : 1));
    lines.push(...symbols.flatMap((symbol) => exportLines(symbol, values, checker)));
  }
  return lines;
}

/** The command line as it is set up for these words: commands load on demand. */
async function programFor(words: readonly string[]): Promise<Command> {
  const found: Command[] = [];
  const host = { cwd: process.cwd(), out: () => undefined, error: console.error };
  await runCommand(
    [...words, "--help"],
    [...commands, (program) => void found.push(program)],
    host,
  );
  if (found[0] === undefined) throw new Error("the command line was not set up");
  return found[0];
}

async function commandLines(words: readonly string[]): Promise<readonly string[]> {
  let command = await programFor(words);
  for (const word of words)
    command = command.commands.find((each) => each.name() === word) ?? command;
  const lines = ["", `# ${["aura", ...words].join(" ")}`, `  ${command.usage()}`];
  for (const { short, long, flags, argChoices = [] } of command.options) {
    lines.push(...[short, long].flatMap((flag) => flag ?? []));
    const value = /[<[].*/.exec(flags)?.[0];
    if (value !== undefined) lines.push(`  ${[value, ...argChoices].join(" ")}`);
  }
  for (const inner of command.commands)
    lines.push(...(await commandLines([...words, inner.name()])));
  return lines;
}

const now = [
  'Public API and CLI. Update with "npm run api".',
  ...(await entryLines()),
  ...(await commandLines([])),
  "",
].join("\n");
if (untiered.size > 0) {
  console.error(
    "These exports have no valid tier. Give the doc comment of each declaration and overload the tag " +
      `"@tier everyday", "@tier advanced" or "@tier internal":\n  ${[...untiered].join("\n  ")}`,
  );
  process.exitCode = 1;
}
if (!process.argv.includes("--check")) writeFileSync(REPORT, now);
else if (readFileSync(REPORT, "utf8").replaceAll("\r\n", "\n") !== now) {
  console.error(
    `The public API or CLI has changed. Run "npm run api" and review the diff of ${REPORT}.`,
  );
  process.exitCode = 1;
}
