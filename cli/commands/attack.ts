/**
 * `aura attack`: runs the built-in attacks with one simulated Byzantine device, and reports how the
 * honest devices react.
 */
import type { AddCommand } from "../../codegen/command.ts";
import type { AttackOptions, AttackReport } from "../../runtime/simulator/index.ts";
import { ABORTED_OUTCOME } from "../../runtime/simulator/attack/judge.ts";
import { expectCurrent } from "../loading/stale-scripts.ts";
import { deviceCount } from "../flags/parsers.ts";
import { runAttacks } from "../jobs/attacks.ts";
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

/** Adds `aura attack`, which exits with 1 if an attack harms honest devices. */
export const addAttack: AddCommand = (program, host, exit) => {
  addTrialFlags(program.command("attack"))
    .argument("<protocol>", "a protocol's folder, a simulation fixture (trial), or builtin:NAME")
    .option("--devices <count>", "number of devices", deviceCount, 3)
    .option("--threshold <count>", "signing threshold (default: a majority)", deviceCount)
    .option("--seed <seed>", "random seed", "1")
    .option("--only <name>", "run only the attacks whose name contains this text")
    .addOption(jobsOption())
    .option("--json", "print a JSON list")
    .action(async (protocol: string, flags: AttackFlags) => {
      const { json, jobs, actions, params, ...options } = flags;
      expectCurrent(protocol, host.cwd);
      const trial = trialSource(protocol, host.cwd, { actions, params });
      const reports = await withProgress(host.status, (progress) =>
        runAttacks({ trial, options }, jobs, progress),
      );
      const ranked = reports.toSorted((a, b) => severityRank(a) - severityRank(b));
      const lines = json === true ? [JSON.stringify(ranked, undefined, 2)] : reportLines(ranked);
      for (const line of lines) host.out(line);
      if (reports.some(({ harm }) => harm === "bad")) exit(1);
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

function reportLines(reports: readonly AttackReport[]): readonly string[] {
  const [only] = reports;
  const header = ["", "attack", "noticed by", "blamed", "outcome"];
  const rows = reports.map(({ name, harm, noticed, blamed, outcome, failure }) => {
    const attackerFailure = failure === undefined ? [] : [`itself: ${failure}`];
    const seen = [...noticed, ...attackerFailure].join("; ");
    const ended = outcome.replace(ABORTED_OUTCOME, "aborted");
    return [harmLabels[harm], name, seen === "" ? "nobody" : seen, blamed.join(", "), ended];
  });
  const count = (harm: AttackReport["harm"]) => reports.filter((each) => each.harm === harm).length;
  return [
    ...aligned([header, ...rows]),
    "",
    reports.length === 1 && only !== undefined
      ? `${only.does}.`
      : `${reports.length} attacks: ${count("bad")} bad, ${count("unclear")} for you to judge. Replay one with --only <attack>.`,
  ];
}
