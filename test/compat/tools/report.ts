/** The text of the API report: each export with its members, and each command with its flags. */
import type { Command } from "commander";
import { ts } from "ts-morph";
import { commands } from "../../../cli/commands.ts";
import { runCommand } from "../../../codegen/command.ts";
import { isOwn, textOf } from "./declarations.ts";
import type { Api, Export } from "./declarations.ts";
import { shapeOfExport } from "./members.ts";
import type { Member, Shape } from "./members.ts";
import { tierOf } from "./tiers.ts";

/** A longer type alias shows only its members. The rest is a type-level program, which the type tests cover. */
const LONGEST_ALIAS = 400;
/** How many members deep each tier is expanded. Below that, the advanced exports lead into the runtime's own classes. */
const LEVELS: Readonly<Record<string, number>> = { everyday: Infinity, advanced: 2 };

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
  const lines = [...own, ...all].filter(isOwn).map(textOf);
  return [...new Set(lines)].filter((line) => !/^(?:#|private )/.test(line)).toSorted();
}

function memberLines(
  prefix: string,
  { name, declarations, isInternal }: Member,
): readonly string[] {
  return [
    ...declarations.map((node) => prefix + textOf(node)),
    ...(isInternal ? [`internal ${prefix}${name}`] : []),
  ];
}

/** A method such as `loop` exists only to tell the user which verb they mean. */
function isHint({ declarations }: Member): boolean {
  return declarations.every((node) => textOf(node).includes("hint: NotAVerb<"));
}

/**
 * Each member below `path`, down to `levels` members deep. `open(1).onError` is in the first argument of `open`, and
 * `open().id` in its result. A path has no name of a parameter or an unexported type, since those may change.
 * `open(1) is HomeOptions` says that the path continues in the entry of that type.
 */
function linesBelow(path: string, shape: Shape, levels: number, api: Api): readonly string[] {
  const prefix = path === "" ? "" : `${path}.`;
  const isExportOrMethod = !/[.(]/.test(path);
  return [
    ...shape.named.map(({ name }) => `${path} is ${name}`),
    ...shape.members.flatMap((member) => [
      ...memberLines(prefix, member),
      ...(levels > 1 && !isHint(member)
        ? linesBelow(prefix + member.name, member.inner(), levels - 1, api)
        : []),
    ]),
    ...shape.arguments.flatMap(({ position, shape: argument }) => [
      ...linesBelow(`${path}(${position})`, argument, levels, api),
      // An option of a function or a method has the same line whether or not its type is exported.
      ...(isExportOrMethod ? argument.named : [])
        .flatMap((symbol) => shapeOfExport(symbol, api).members)
        .flatMap((member) => memberLines(`${path}(${position}).`, member)),
    ]),
    ...(shape.result === undefined ? [] : linesBelow(`${path}()`, shape.result, levels, api)),
  ];
}

function exportLines({ name, symbol, isValue, isDeprecated }: Export, api: Api): readonly string[] {
  const isType = !isValue || (symbol.flags & ts.SymbolFlags.Type) !== 0;
  const tier = tierOf(symbol);
  // Users never name `Chain`, but they write the options of its verbs.
  const levels = name === "Chain" ? 2 : LEVELS[tier ?? ""];
  const details = new Set([
    ...detailsOf(symbol, api.checker),
    ...(levels === undefined
      ? []
      : linesBelow("", shapeOfExport(symbol, api), levels, api).toSorted()),
  ]);
  return [
    ...(isType ? [`type ${name}`] : []),
    ...(isValue ? [`value ${name}`] : []),
    `  tier ${tier ?? "missing"}`,
    ...(isDeprecated ? ["  deprecated"] : []),
    ...(isDeprecated && !isValue ? [] : [...details].map((line) => `  ${line}`)),
  ];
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

export async function reportOf(api: Api): Promise<string> {
  return [
    'Public API and CLI. Update with "npm run api".',
    ...api.entries.flatMap(({ subpath, exports }) => [
      "",
      `# ${subpath}`,
      ...exports.flatMap((each) => exportLines(each, api)),
    ]),
    ...(await commandLines([])),
    "",
  ].join("\n");
}
