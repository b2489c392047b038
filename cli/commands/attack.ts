/**
 * `aura attack`: runs the built-in attacks and a trial's cheaters with one simulated Byzantine device, and reports how the
 * honest devices react.
 */
import type { AddCommand } from "../../codegen/command.ts";
import type { AttackOptions, AttackReport } from "../../runtime/simulator/index.ts";
import { ABORTED_OUTCOME } from "../../runtime/simulator/attack/judge.ts";
import { selected } from "../../runtime/simulator/attack/attack.ts";
import type { Attacks } from "../../runtime/simulator/attack/attack.ts";
import { counted } from "../../runtime/event/show.ts";
import { deviceCount } from "../flags/parsers.ts";
import { batchOf, runAttacks } from "../jobs/attacks.ts";
import { jobsOption } from "../jobs/jobs.ts";
import { trialSource } from "../loading/load.ts";
import { withProgress } from "../terminal/progress.ts";
import { aligned } from "../terminal/table.ts";
import { addTrialFlags } from "../flags/trial.ts";
import type { TrialFlags } from "../flags/trial.ts";

interface AttackFlags extends AttackOptions, TrialFlags {
  readonly jobs?: number;
  readonly json?: true;
}

/** Adds `aura attack`, which exits with 1 if an attack harms honest devices, or else with 2 if a cheater tested nothing. */
export const addAttack: AddCommand = (program, host, exit) => {
  addTrialFlags(program.command("attack"))
    .argument("<protocol>", "a protocol's folder, a simulation fixture (trial), or builtin:NAME")
    .option("--devices <count>", "number of devices", deviceCount, 3)
    .option("--threshold <count>", "signing threshold (default: a majority)", deviceCount)
    .option("--seed <seed>", "random seed", "1")
    .option("--only <name>", "run only the attacks whose name contains this text")
    .addOption(jobsOption())
    .option("--json", "print a JSON list")
    .action(async (path: string, flags: AttackFlags) => {
      const { json, jobs, actions: _actions, params: _params, protocol: _name, ...options } = flags;
      const setup = {
        trial: await trialSource(path, host.cwd, flags, (note) => host.error(note)),
        options,
      };
      const batch = await batchOf(setup);
      const reports = await withProgress(host.status, (progress) =>
        runAttacks(batch, setup, jobs, progress),
      );
      const ranked = reports.toSorted((a, b) => severityRank(a) - severityRank(b));
      if (json === true) {
        const skipped = selected(batch.skipped, options.only);
        host.out(JSON.stringify([...ranked, ...skipped], undefined, 2));
        if (skipped.length < batch.skipped.length)
          for (const line of skippedLines(batch)) host.error(line);
      } else for (const line of reportLines(ranked, batch)) host.out(line);
      if (reports.some(({ harm }) => harm === "bad")) exit(1);
      else if (reports.some(({ untested }) => untested !== undefined)) exit(2);
    });
};

/** The report's first column. "judge" asks the user to decide whether the outcome is acceptable. */
const harmLabels = { bad: "BAD", unclear: "judge", none: "" } as const;

/**
 * Returns a report's sort rank: harmful attacks first, then those that need human judgement, then
 * harmless ones that went unnoticed, and last those that an honest device noticed or in which the
 * attacker itself failed.
 */
function severityRank({ harm, noticed, failure }: AttackReport): number {
  if (harm !== "none") return harm === "bad" ? 0 : 1;
  return noticed.length === 0 && failure === undefined ? 2 : 3;
}

function reportLines(reports: readonly AttackReport[], batch: Attacks): readonly string[] {
  const header = ["", "attack", "noticed by", "blamed", "outcome"];
  const advice = new Set(
    reports.flatMap((each) => (each.harm === "bad" ? (each.advice ?? []) : [])),
  );
  const notes = [...[...advice].map((text) => `${text}.`), ...skippedLines(batch)];
  return [
    ...aligned([header, ...reports.map(rowOf)]),
    "",
    ...(notes.length === 0 ? [] : [...notes, ""]),
    summary(reports, batch),
  ];
}

function rowOf({
  name,
  harm,
  noticed,
  blamed,
  outcome,
  failure,
  untested,
}: AttackReport): string[] {
  if (untested !== undefined && harm !== "bad") return ["ERROR", name, "", "", outcome];
  const attackerFailure = failure === undefined ? [] : [`itself: ${failure}`];
  const seen = [...noticed, ...attackerFailure].join("; ");
  const ended = [outcome.replace(ABORTED_OUTCOME, "aborted"), untested ?? []].flat().join("; ");
  return [harmLabels[harm], name, seen === "" ? "nobody" : seen, blamed.join(", "), ended];
}

function skippedLines({ skipped }: Attacks): readonly string[] {
  if (skipped.length === 0) return [];
  return [
    ...skipped.map(({ does, untested }) => `${does}: ${untested}.`),
    "To attack these, run again with params, actions or participants that lead there.",
  ];
}

function summary(reports: readonly AttackReport[], { protocol, total, skipped }: Attacks): string {
  const [only] = reports;
  if (reports.length === 1 && only !== undefined) return `${protocol}: ${only.does}.`;
  const bad = reports.filter(({ harm }) => harm === "bad").length;
  const unclear = reports.filter(({ harm }) => harm === "unclear");
  const untested = unclear.filter((each) => each.untested !== undefined).length;
  const counts = [
    `${bad} bad`,
    `${unclear.length - untested} for you to judge`,
    ...(untested === 0 ? [] : [`${counted(untested, "cheater")} that tested nothing`]),
    ...(skipped.length === 0 ? [] : [`${skipped.length} of its steps or roles not attacked`]),
  ];
  const rest = reports.length < total ? ` --only left out ${total - reports.length}.` : "";
  return `${protocol}: ${reports.length} attacks: ${counts.join(", ")}.${rest} Replay one with --only <attack>.`;
}
