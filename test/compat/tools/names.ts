/**
 * The names of the package, one to a line: an export as `./server: serve`, a member or an option as
 * `./server: serve (2).store`, and a flag as `aura generate: --check`. In a path, `(2)` is a call's second argument and
 * `()` its result. A path has no name of a parameter or an unexported type, since those may change.
 */
import type { Command } from "commander";
import { commands } from "../../../cli/commands.ts";
import { runCommand } from "../../../codegen/command.ts";
import type { Api } from "./declarations.ts";
import { shapeOfExport } from "./members.ts";
import type { Shape } from "./members.ts";
import { tierOf } from "./tiers.ts";

/** How many members deep an everyday export is listed. Below that, the paths lead into the runtime's own classes. */
const EVERYDAY_LEVELS = 3;

/** The members down to `levels`, and the options of the methods among them. */
function pathsBelow(
  path: string,
  shape: Shape,
  levels: number,
  words: ReadonlySet<string>,
): readonly string[] {
  const members = levels > 0 ? shape.members : [];
  return [
    ...members
      .filter(({ name, isInternal }) => words.has(name) && !isInternal)
      .flatMap(({ name, inner }) => {
        const member = path === "" ? name : `${path}.${name}`;
        return [member, ...pathsBelow(member, inner(), levels - 1, words)];
      }),
    ...shape.arguments.flatMap(({ position, shape: argument }) =>
      // A method of the export itself keeps its options even at the last level.
      pathsBelow(
        `${path}(${position})`,
        argument,
        /^\w*$/.test(path) ? Math.max(levels, 1) : levels,
        words,
      ),
    ),
    ...(shape.result === undefined ? [] : pathsBelow(`${path}()`, shape.result, levels, words)),
  ];
}

/** The exports, members and options that a manual with these words shows. */
export function shownNames(api: Api, words: ReadonlySet<string>): readonly string[] {
  const shown = api.entries.flatMap(({ subpath, exports }) =>
    exports.flatMap(({ name, symbol }) => {
      // Users never name `Chain`, but they write its verbs and their options.
      const isShown =
        subpath === "./dsl/types"
          ? name === "Chain"
          : words.has(name) && tierOf(symbol) !== "internal";
      return isShown ? { line: `${subpath}: ${name}`, symbol } : [];
    }),
  );
  return shown.flatMap(({ line, symbol }) => {
    const levels = tierOf(symbol) === "everyday" ? EVERYDAY_LEVELS : 1;
    // An export of several entry points has its members listed under the first.
    const isFirst = shown.find((each) => each.symbol === symbol)?.line === line;
    const paths = isFirst ? pathsBelow("", shapeOfExport(symbol, api), levels, words) : [];
    return [line, ...paths.map((path) => `${line} ${path}`).toSorted()];
  });
}

function stepInto(shape: Shape | undefined, step: string): Shape | undefined {
  if (step === "()") return shape?.result;
  if (step.startsWith("("))
    return shape?.arguments.find(({ position }) => step === `(${position})`)?.shape;
  return shape?.members.find(({ name }) => name === step)?.inner();
}

/** Whether the build has the export, member or option of this line. */
export function hasName(api: Api, line: string): boolean {
  const [entry, name, path = ""] = line.split(/:? /);
  const symbol = api.entries
    .find(({ subpath }) => subpath === entry)
    ?.exports.find((each) => each.name === name)?.symbol;
  if (symbol === undefined) return false;
  // The path continues through every type, because a later release may export an inner one.
  const shape = shapeOfExport(symbol, { ...api, exported: new Set() });
  const steps: readonly string[] = path.match(/\(\d*\)|\w+/g) ?? [];
  return steps.reduce<Shape | undefined>(stepInto, shape) !== undefined;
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

/** Every command and flag. The manual leaves most of them to `--help`, so all count as shown. */
export async function commandNames(words: readonly string[] = []): Promise<readonly string[]> {
  let command = await programFor(words);
  for (const word of words)
    command = command.commands.find((each) => each.name() === word) ?? command;
  const line = ["aura", ...words].join(" ");
  const flags = command.options.flatMap(({ short, long }) => [short ?? [], long ?? []].flat());
  const lines = [line, ...flags.map((flag) => `${line}: ${flag}`)];
  for (const inner of command.commands)
    lines.push(...(await commandNames([...words, inner.name()])));
  return lines;
}
