/** The command `aura verify`: every run of a choreography in small worlds. */
import { writeFileSync } from "node:fs";
import { relative, resolve } from "node:path";
import { Option } from "commander";
import type { AddCommand } from "../codegen/command.ts";
import { compile, openProject } from "../codegen/compile.ts";
import { existing, noChoreography, onDisk } from "../codegen/generate.ts";
import { errorOf, withFiles } from "../codegen/problem.ts";
import { promelaOf } from "../runtime/verify/promela.ts";
import { verify } from "../runtime/verify/verify.ts";
import type { Verification, VerifyOptions } from "../runtime/verify/verify.ts";
import { WorldSetting, badWorld } from "../runtime/verify/world.ts";
import type { Timeouts } from "../runtime/verify/world.ts";
import { wordOfTold } from "./explorer/told-run.ts";
import { SymbolicScripts } from "./symbolic.ts";
import type { SymbolicProtocol } from "./symbolic.ts";
import { aligned } from "./table.ts";

interface VerifyCommandOptions {
  readonly devices: readonly number[];
  readonly faults: readonly number[];
  readonly timeouts: Timeouts;
  readonly turns: number;
  readonly limit: number;
  readonly param: Readonly<Record<string, number>>;
  readonly promela?: string;
  readonly json?: boolean;
}

/** A choreography in one world. */
interface CheckedWorld extends Verification {
  readonly protocol: string;
  readonly devices: Readonly<Record<string, number>>;
  readonly faults: number;
  readonly timeouts: Timeouts;
}

export const addVerify: AddCommand = (program, host, exit) => {
  program
    .command("verify")
    .description("check every run of choreographies in small worlds: all orders, crashes, timeouts")
    .argument("<file>", "a file with choreographies")
    .option("--devices <counts>", "how many play each family", numbers, [3, 4])
    .option("--faults <counts>", "how many devices may crash", numbers, [0, 1, 2])
    .addOption(
      new Option("--timeouts <when>", "when a wait may reach its deadline: late is last of all")
        .choices(["none", "any", "late"])
        .default("any"),
    )
    .option("--turns <count>", "most turns of a loop", count, 2)
    .option("--param <name=number>", "a parameter; a quorum is else more than half", param, {})
    .option("--limit <count>", "most states to look at in one world", count, 200_000)
    .option("--promela <file>", "write the first world for SPIN, and check nothing")
    .option("--json", "print one JSON array")
    .action((file: string, options: VerifyCommandOptions) => {
      const [path = ""] = existing([file], host.cwd);
      const project = openProject();
      const compiled = compile(onDisk(file, () => project.addSourceFileAtPath(path)));
      for (const problem of compiled.problems) {
        host.error(errorOf(withFiles(problem, (name) => relative(host.cwd, name))).message);
        exit(2);
      }
      if (compiled.problems.length > 0) return;
      const symbolic = new SymbolicScripts(project);
      const protocols = compiled.choreographies.map((one) =>
        symbolic.protocolOf(one, compiled.locals),
      );
      const [first] = protocols;
      if (first === undefined) throw noChoreography(file);
      const worlds = (one: SymbolicProtocol) => worldsOf(one, symbolic, options);
      if (options.promela !== undefined) {
        const target = options.promela;
        const text = worlds(first).map((world) =>
          promelaOf(new WorldSetting(first.scripts, world), world.faults),
        );
        onDisk(target, () => writeFileSync(resolve(host.cwd, target), text[0] ?? ""));
        host.out(`written ${target}`);
        return;
      }
      const results = protocols.flatMap((one) => worlds(one).map((world) => checked(one, world)));
      for (const line of options.json === true ? [jsonOf(results)] : tableOf(results, file))
        host.out(line);
      if (results.some(({ holds }) => !holds)) exit(1);
    });
};

/** The worlds that were asked for; without families, the number of devices makes no difference. */
function worldsOf(
  { families }: SymbolicProtocol,
  { meaning }: SymbolicScripts,
  options: VerifyCommandOptions,
): readonly VerifyOptions[] {
  const { devices, faults, timeouts, turns, limit, param: params } = options;
  const counts = families.length === 0 ? devices.slice(0, 1) : devices;
  return counts.flatMap((each) =>
    faults.map((crashes) => ({
      devices: Object.fromEntries(families.map((family) => [family, each] as const)),
      faults: crashes,
      timeouts,
      turns,
      limit,
      params,
      meaning,
    })),
  );
}

function checked({ name, scripts }: SymbolicProtocol, world: VerifyOptions): CheckedWorld {
  const { devices, faults, timeouts } = world;
  return { protocol: name, devices, faults, timeouts, ...verify(scripts, world) };
}

function jsonOf(results: readonly CheckedWorld[]): string {
  return JSON.stringify(results, undefined, 2);
}

/** A row for each world, and below the first run that shows each thing that is wrong. */
function tableOf(results: readonly CheckedWorld[], file: string): readonly string[] {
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
  const head = ["protocol", "devices", "crashes", "timeouts", "states", "verdict"];
  const shown = new Set<string>();
  const examples = results.flatMap(({ protocol, devices, counterexamples }) =>
    counterexamples.flatMap(({ property, broken, steps, diagram }) => {
      if (shown.has(`${protocol} ${property}`)) return [];
      shown.add(`${protocol} ${property}`);
      const title = `${protocol}: it does not hold that ${broken}:`;
      const lines = steps.map((step, at) => `  ${at + 1}. ${step}`);
      const see = `See it: aura explore ${file} --replay ${wordOfTold({ protocol, devices, broken, steps: [...steps] })}`;
      return ["", title, ...lines, see, "", diagram.trimEnd()];
    }),
  );
  return [...aligned([head, ...rows]), ...examples];
}

function verdictOf({
  holds,
  isExhaustive,
  states,
  counterexamples,
  unreached,
}: CheckedWorld): string {
  const broken = counterexamples.map((each) => `not: ${each.broken}`);
  const never = unreached.map((each) => `never happens: ${each}`);
  const partly = isExhaustive ? [] : [`not exhaustive: stopped after ${states} states`];
  return [...(holds && isExhaustive ? ["holds"] : []), ...broken, ...never, ...partly].join("; ");
}

function numbers(text: string): readonly number[] {
  return text.split(",").map(count);
}

function count(text: string): number {
  if (/^\d{1,9}$/.test(text)) return Number(text);
  throw badWorld(`'${text}' is no number`, "Give whole numbers, with commas between them");
}

function param(text: string, before: Readonly<Record<string, number>>) {
  const [name = "", value = ""] = text.split("=");
  return { ...before, [name]: count(value) };
}
