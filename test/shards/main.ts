/** The commands behind `npm run test:fixed`, `test:shard`, `test:record` and `round`. */
import { writeFileSync } from "node:fs";
import { relative } from "node:path";
import { Command, Option } from "commander";
import { PLACES, deal } from "./deal.ts";
import type { Place } from "./deal.ts";
import { PLAN, faultsOf, fixedFiles, fixedPartOf, readPlan, shardOfRound } from "./plan.ts";
import { testFiles, timesOf, unplaced } from "./plan.ts";
import { advanceRound, changedFiles, filesNewerThan, readRound } from "./round.ts";
import { measure, run } from "./run.ts";

const plan = readPlan();
const files = testFiles();

function runAs(title: string, selected: readonly string[]): void {
  console.log(`${title}: ${selected.length} files`);
  if (!run(selected)) process.exitCode = 1;
}

function runFixed(): void {
  const selected = fixedFiles(plan, files, readRound("."), changedFiles("."));
  runAs("Compatibility tests, pinned seeds and changed files", selected);
}

function runShard(number = String(shardOfRound(plan, readRound(".")))): void {
  const last = plan.shards.length - 1;
  const shard = /^\d+$/.test(number) ? plan.shards[Number(number)] : undefined;
  if (shard === undefined) throw new Error(`There is no shard ${number}. Pass 0 to ${last}`);
  runAs(`Shard ${number} of 0 to ${last}`, Object.keys(shard));
}

function record(paths: readonly string[], { into }: { readonly into?: Place }): void {
  const named = paths.map((path) => relative(".", path).replaceAll("\\", "/"));
  for (const file of named) {
    if (!files.includes(file)) throw new Error(`${file} is not a test file under test/`);
    if (fixedPartOf(file) !== undefined) throw new Error(`CI always runs ${file}: leave it out`);
  }
  if (into !== undefined && named.length === 0) throw new Error("Name the files to move");
  const outdated = (): readonly string[] => [
    ...unplaced(plan, files),
    ...filesNewerThan(".", PLAN).filter((file) => file in timesOf(plan)),
  ];
  const measured = measure(named.length > 0 ? named : outdated(), plan.yardstick);
  if (measured === undefined) throw new Error("Nothing was recorded, because a test failed");
  const dealt = deal(plan, measured, files, into);
  writeFileSync(PLAN, `${JSON.stringify(dealt, undefined, 2)}\n`);
  for (const [file, seconds] of Object.entries(measured)) {
    const shard = dealt.shards.findIndex((times) => file in times);
    console.log(`${file} takes ${seconds} s in ${shard === -1 ? "npm test" : `shard ${shard}`}`);
  }
  console.log(`Commit ${PLAN}`);
  const faults = faultsOf(dealt, files);
  if (faults.length > 0) throw new Error(faults.join("\n"));
}

function advance(): void {
  advanceRound(".");
  const round = readRound(".");
  console.log(`Round ${round} runs shard ${shardOfRound(plan, round)}. Commit .ci/round`);
}

const program = new Command();
program.command("fixed").action(runFixed);
program.command("shard [number]").action(runShard);
program
  .command("record [files...]")
  .addOption(
    new Option("--into <place>", "move the files to npm test or to a shard").choices(PLACES),
  )
  .action(record);
program.command("round").action(advance);
try {
  program.parse();
} catch (error) {
  console.error(error instanceof Error ? error.message : error);
  process.exitCode = 1;
}
