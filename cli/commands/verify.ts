/**
 * `aura verify`: model-checks choreographies, exploring every run for small numbers of devices,
 * crashes and iterations.
 */
import { relative } from "node:path";
import { Option } from "commander";
import type { AddCommand, CommandHost } from "../../codegen/command.ts";
import { compile, openProject } from "../../codegen/compile.ts";
import { resolveSourceFiles, noChoreography } from "../../codegen/generate.ts";
import { onDisk } from "../../codegen/files/text-file.ts";
import { errorOf, withFiles } from "../../codegen/problem.ts";
import { allNodes } from "../../dsl/projection/script.ts";
import { promelaOf } from "../../runtime/verify/promela.ts";
import { SUCCESSFUL_RUN, verifierOf } from "../../runtime/verify/verify.ts";
import type { Verification, VerifyOptions } from "../../runtime/verify/verify.ts";
import { ModelSetting, modelInputError, withCalled } from "../../runtime/verify/model-setting.ts";
import type { Timeouts } from "../../runtime/verify/model-setting.ts";
import { encodeCounterexample } from "../explorer/counterexample.ts";
import { shellWord } from "../flags/trial.ts";
import { between } from "../flags/parsers.ts";
import { forceFlag, writeOutput } from "../output/write-file.ts";
import { withProgress } from "../terminal/progress.ts";
import type { ProgressLine } from "../terminal/progress.ts";
import { serverOption } from "../flags/server.ts";
import { reexportNotes } from "../loading/reexports.ts";
import { SymbolicScripts } from "../loading/symbolic-scripts.ts";
import type { SymbolicProtocol } from "../loading/symbolic-scripts.ts";
import { aligned } from "../terminal/table.ts";

interface VerifyCommandOptions {
  /** The sizes to try for each family, a role with several players. */
  readonly devices: readonly number[];
  /** The numbers of device crashes to model-check. */
  readonly faults: readonly number[];
  readonly timeouts: Timeouts;
  /** The maximum number of iterations of a loop. */
  readonly turns: number;
  /** The maximum number of states to explore per model. */
  readonly limit: number;
  readonly param: Readonly<Record<string, number>>;
  /** The name of the only choreography to check. */
  readonly protocol?: string;
  /** The roles that a server plays. */
  readonly server?: readonly string[];
  /** A file to write the first model to, in SPIN's language, instead of checking. */
  readonly promela?: string;
  readonly force?: boolean;
  readonly json?: boolean;
}

/**
 * The bounds of one model-checking problem, such as family sizes and loop iterations. Each model is
 * checked once per number of crashes.
 */
type Model = Omit<VerifyOptions, "faults">;

/** The result of checking one choreography in one model. */
interface CheckedModel extends Verification {
  readonly protocol: string;
  readonly devices: Readonly<Record<string, number>>;
  readonly faults: number;
  readonly timeouts: Timeouts;
}

/**
 * Adds `aura verify`. It exits with 1 if a property is violated, with 2 if the file does not
 * compile, and with 3 if the search stopped at `--limit`.
 */
export const addVerify: AddCommand = (program, host, exit) => {
  program
    .command("verify")
    .argument("<file>", "a file with choreographies")
    .option("--devices <counts>", "members per role family, comma-separated", parseCounts, [3, 4])
    .option("--faults <counts>", "numbers of crashes, comma-separated", parseCounts, [0, 1, 2])
    .addOption(timeoutsOption())
    .option("--turns <count>", "maximum iterations of a loop", between(0, 1_000_000), 2)
    .option(
      "--param <name=number>",
      "set a numeric parameter; quorums default to a majority",
      parseParam,
      {},
    )
    .option(
      "--limit <count>",
      "maximum states per model; reaching it exits with 3",
      between(1, 999_999_999),
      200_000,
    )
    .option("--protocol <name>", "check only this choreography of the file")
    .addOption(serverOption().conflicts("promela"))
    .option("--promela <file>", "write the first model for SPIN instead of checking")
    .option("--json", "print one JSON array")
    .option(...forceFlag)
    .action(async (file: string, options: VerifyCommandOptions) => {
      const [path = ""] = resolveSourceFiles([file], host.cwd);
      const project = openProject();
      const compiled = compile(onDisk(file, () => project.addSourceFileAtPath(path)));
      for (const problem of compiled.problems) {
        host.error(errorOf(withFiles(problem, (name) => relative(host.cwd, name))).message);
        exit(2);
      }
      if (compiled.problems.length > 0) return;
      const isWanted = (name: string): boolean => name === (options.protocol ?? name);
      for (const note of reexportNotes(file, host.cwd, isWanted)) host.error(note);
      const symbolic = new SymbolicScripts(project);
      const all = compiled.choreographies.map((one) => symbolic.protocolOf(one, compiled.locals));
      const protocols = withServerRoles(named(all, file, options), options);
      const [first] = protocols;
      if (first === undefined) throw noChoreography(file);
      for (const note of leftOut(all, protocols, options)) host.error(note);
      for (const note of unusedParams(protocols, options)) host.error(note);
      const modelsFor = (one: SymbolicProtocol) => modelsByFamilySize(one, symbolic, options);
      if (options.promela !== undefined) {
        writePromela(first, modelsFor(first), options.promela, options, host);
        return;
      }
      const models = protocols.flatMap((one) =>
        modelsFor(one).map((model) => ({ one, world: model })),
      );
      const results = await withProgress(host.status, (progress) =>
        checkAll(models, options.faults, progress),
      );
      for (const line of options.json === true ? [jsonOf(results)] : tableOf(results, file))
        host.out(line);
      if (results.some(({ holds }) => !holds)) exit(1);
      else if (results.some(({ isExhaustive }) => !isExhaustive)) {
        host.error(limitError(results, options.limit));
        exit(3);
      }
    });
};

/** Writes the first of `models` for SPIN. */
function writePromela(
  { scripts }: SymbolicProtocol,
  models: readonly Model[],
  target: string,
  { faults, force }: VerifyCommandOptions,
  host: CommandHost,
): void {
  const text = models.map((model) => promelaOf(new ModelSetting(scripts, model), faults[0] ?? 0));
  writeOutput(target, text[0] ?? "", { cwd: host.cwd, force, replaces: /^active proctype world/m });
  host.out(`written ${target}`);
}

function timeoutsOption(): Option {
  return new Option(
    "--timeouts <when>",
    "when timeouts fire; late: only if nothing else can happen",
  )
    .choices(["none", "any", "late"])
    .default("any");
}

function named(
  protocols: readonly SymbolicProtocol[],
  file: string,
  { protocol }: VerifyCommandOptions,
): readonly SymbolicProtocol[] {
  const found = protocols.filter(({ name }) => name === (protocol ?? name));
  if (found.length > 0 || protocols.length === 0) return found;
  const names = protocols.map(({ name }) => name).join(", ");
  throw modelInputError(`${file} has no protocol '${protocol}'`, `Choose from ${names}`);
}

/** Names the file's choreographies that `--server` or `--promela` leaves out. */
function leftOut(
  all: readonly SymbolicProtocol[],
  selected: readonly SymbolicProtocol[],
  { protocol, promela }: VerifyCommandOptions,
): readonly string[] {
  if (protocol !== undefined) return [];
  return promela === undefined
    ? all
        .filter((each) => !selected.includes(each))
        .map(({ name }) => `${name} is not checked by itself: it lacks the roles of --server.`)
    : all
        .slice(1)
        .map(
          ({ name }) =>
            `The model is of ${all[0]?.name}. For that of ${name}, add --protocol ${name}.`,
        );
}

/** Names each `--param` that no quorum or loop bound reads. A computed quorum has the name of its step. */
function unusedParams(
  protocols: readonly SymbolicProtocol[],
  { param }: VerifyCommandOptions,
): readonly string[] {
  const amounts = withCalled(protocols.flatMap(({ scripts }) => Object.values(scripts))).flatMap(
    ({ steps, recursions = [] }) => [
      ...recursions.map(({ atMost }) => atMost),
      ...allNodes(steps).map((node) => {
        if (!("atLeast" in node)) return node.instruction === "Loop" ? node.atMost : undefined;
        return typeof node.atLeast === "function" ? node.label : node.atLeast;
      }),
    ],
  );
  const known = [...new Set(amounts)]
    .filter((each) => typeof each === "string")
    .filter((each) => each !== "all");
  const choice = known.length === 0 ? "" : ` Choose from ${known.join(", ")}.`;
  return Object.keys(param)
    .filter((name) => !known.includes(name))
    .map((name) => `--param ${name} is not used: no quorum or loop bound has that name.${choice}`);
}

/**
 * Selects the choreographies that have the roles named by `--server`. If none has, returns them
 * all, so that the checker reports the error.
 */
function withServerRoles(
  protocols: readonly SymbolicProtocol[],
  { server = [] }: VerifyCommandOptions,
): readonly SymbolicProtocol[] {
  const withRoles = protocols.filter(({ scripts, families }) =>
    server.every((role) => Object.hasOwn(scripts, role) && !families.includes(role)),
  );
  return withRoles.length > 0 ? withRoles : protocols;
}

/**
 * Returns one model per requested size of a family (a role with several players). A choreography
 * without families needs only one model.
 */
function modelsByFamilySize(
  { families }: SymbolicProtocol,
  { meaning }: SymbolicScripts,
  options: VerifyCommandOptions,
): readonly Model[] {
  const { devices, timeouts, turns, limit, server, param: params } = options;
  const counts = families.length === 0 ? devices.slice(0, 1) : devices;
  return counts.map((each) => ({
    devices: Object.fromEntries(families.map((family) => [family, each] as const)),
    timeouts,
    turns,
    limit,
    params,
    meaning,
    server,
  }));
}

function checkAll(
  models: readonly { readonly one: SymbolicProtocol; readonly world: Model }[],
  crashes: readonly number[],
  progress: ProgressLine,
): readonly CheckedModel[] {
  const results: CheckedModel[] = [];
  const total = models.length * crashes.length;
  for (const { one, world: model } of models) {
    let states = 0;
    const onState = (): void => {
      states += 1;
      progress.show(
        `Model ${results.length + 1} of ${total} (${one.name}): ${states} states explored`,
      );
    };
    const { devices, timeouts } = model;
    const verify = verifierOf(one.scripts, { ...model, onState });
    for (const faults of crashes) {
      results.push({ protocol: one.name, devices, faults, timeouts, ...verify(faults) });
      states = 0;
    }
  }
  return results;
}

/**
 * Explains that a search stopped at the state limit. A result has `unfinished` if only its check of
 * compensation (`undo`) stopped. If that is so for all stopped searches, the message adds that the
 * other properties hold.
 */
function limitError(results: readonly CheckedModel[], limit: number): string {
  return results.every(({ isExhaustive, unfinished }) => isExhaustive || unfinished !== undefined)
    ? `Not verified: the check of compensation stopped at ${limit} states. The other properties hold. Raise --limit, or test undo with aura simulate.`
    : `Not verified: the search stopped at ${limit} states. Raise --limit, or lower --devices, --faults or --turns.`;
}

function jsonOf(results: readonly CheckedModel[]): string {
  return JSON.stringify(results, undefined, 2);
}

/**
 * Formats one table row per model, followed by the first counterexample to each violated property.
 */
function tableOf(results: readonly CheckedModel[], file: string): readonly string[] {
  const rows = results.map((result) => [
    result.protocol,
    Object.entries(result.devices)
      .map(([family, size]) => `${size} ${family}`)
      .join(", ") || "one each",
    String(result.faults),
    result.timeouts,
    String(result.states),
    verdictOf(result),
  ]);
  const header = ["protocol", "devices", "crashes", "timeouts", "states", "verdict"];
  const shown = new Set<string>();
  const examples = results.flatMap(({ protocol, devices, counterexamples }) =>
    counterexamples.flatMap(({ property, broken, trace, steps, diagram }) => {
      if (shown.has(`${protocol} ${property}`)) return [];
      shown.add(`${protocol} ${property}`);
      const title = `${protocol}: counterexample to "${broken}":`;
      const lines = steps.map((step, at) => `  ${at + 1}. ${step}`);
      const see = `Explore: aura explore ${shellWord(file)} --replay ${encodeCounterexample({ protocol, devices, broken, steps: trace })}`;
      return ["", title, ...lines, see, "", diagram.trimEnd()];
    }),
  );
  return [...aligned([header, ...rows]), ...examples];
}

function verdictOf({
  holds,
  isExhaustive,
  states,
  counterexamples,
  unreached,
}: CheckedModel): string {
  const broken = counterexamples.map((each) => `violated: ${each.broken}`);
  const never = unreached.map(
    (each) =>
      `unreachable: ${each === SUCCESSFUL_RUN ? "a run in which every device returns" : each}`,
  );
  const partly = isExhaustive ? [] : [`not exhaustive: stopped after ${states} states`];
  return [...(holds && isExhaustive ? ["holds"] : []), ...broken, ...never, ...partly].join("; ");
}

function parseCounts(text: string): readonly number[] {
  return text.split(",").map(parseCount);
}

function parseCount(text: string): number {
  if (/^\d{1,9}$/.test(text.trim())) return Number(text);
  throw modelInputError(
    `'${text}' is not a number from 0 to 999999999`,
    "Give whole numbers, with commas between them",
  );
}

function parseParam(text: string, before: Readonly<Record<string, number>>) {
  const [name = "", value = ""] = text.split("=");
  return { ...before, [name]: parseCount(value) };
}
