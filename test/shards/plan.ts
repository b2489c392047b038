/** The part of the suite that each test file belongs to. Paths are relative to the repository. */
import { readFileSync, readdirSync } from "node:fs";

/** The seconds that each test file takes. */
export type Times = Readonly<Record<string, number>>;

/** The stored part of the plan. A file keeps its shard, so that adding a test delays no other test's turn. */
export interface Plan {
  /** The milliseconds that `yardstick` took on the machine whose seconds these are. */
  readonly yardstick: number;
  /** The files of `npm test`. */
  readonly quick: Times;
  readonly shards: readonly Times[];
}

export const PLAN = "test/shards/times.json";

/** The most seconds that the files of `npm test`, and those of one shard, may add up to. */
export const BUDGET = { quick: 250, shard: 850 } as const;

/** The parts that CI always runs in full, and whose files therefore need no recorded time. */
const FIXED = {
  check: /^test\/(?:tidy[./]|docs\.|docs\/(?!.*\.long\.)|shards\/|compat\/surface\.)/,
  install: /^test\/install\//,
  compat: /^test\/compat\//,
  pinned: /\/(?:pinned|found)(?:\.long)?\.test\.ts$/,
} as const;

export type FixedPart = keyof typeof FIXED;

export function fixedPartOf(file: string): FixedPart | undefined {
  return (Object.keys(FIXED) as FixedPart[]).find((part) => FIXED[part].test(file));
}

export function isLong(file: string): boolean {
  return file.endsWith(".long.test.ts");
}

export function testFiles(): readonly string[] {
  return readdirSync("test", { recursive: true, encoding: "utf8" })
    .map((name) => `test/${name.replaceAll("\\", "/")}`)
    .filter((file) => file.endsWith(".test.ts"))
    .toSorted();
}

export function readPlan(): Plan {
  const text = readFileSync(PLAN, "utf8");
  if (text.includes("<<<<<<<"))
    throw new Error(
      `${PLAN} has a merge conflict. Take either side, and run "npm run test:record"`,
    );
  return JSON.parse(text) as Plan;
}

export function total(times: Times): number {
  return Object.values(times).reduce((sum, seconds) => sum + seconds, 0);
}

/** The times of all files in the plan. */
export function timesOf({ quick, shards }: Plan): Times {
  return Object.fromEntries([quick, ...shards].flatMap((times) => Object.entries(times)));
}

export function shardOfRound({ shards }: Plan, round: number): number {
  return round % shards.length;
}

/** The files of `npm run test:fixed`: `test/compat`, the pinned seeds, and the changed files that no other stage runs. */
export function fixedFiles(
  plan: Plan,
  files: readonly string[],
  round: number,
  changed: readonly string[],
): readonly string[] {
  const elsewhere = { ...plan.quick, ...plan.shards[shardOfRound(plan, round)] };
  return files.filter((file) => {
    const part = fixedPartOf(file);
    if (part !== undefined) return part === "compat" || part === "pinned";
    return changed.includes(file) && !(file in elsewhere);
  });
}

/** The files that CI would not run. */
export function unplaced(plan: Plan, files: readonly string[]): readonly string[] {
  const times = timesOf(plan);
  return files.filter((file) => !(file in times) && fixedPartOf(file) === undefined);
}

/** The faults of a plan for these test files, each with its remedy. */
export function faultsOf(plan: Plan, files: readonly string[]): readonly string[] {
  const listed = [plan.quick, ...plan.shards].flatMap((times) => Object.keys(times));
  const record = 'Run "npm run test:record"';
  const excess = (name: string, times: Times, budget: number, todo: string): readonly string[] =>
    total(times) > budget
      ? [`${name} takes ${Math.ceil(total(times))} s, and may take ${budget} s. ${todo}`]
      : [];
  return [
    ...unplaced(plan, files).map((file) => `${file} is in no shard. ${record}`),
    ...listed
      .filter((file) => !files.includes(file))
      .map((file) => `${file} is in ${PLAN}, but does not exist. ${record}`),
    ...listed
      .filter((file, at) => listed.indexOf(file) < at)
      .map((file) => `${file} is in ${PLAN} twice. Delete one of its lines`),
    ...excess(
      "npm test",
      plan.quick,
      BUDGET.quick,
      'Move a file out with "npm run test:record -- --into shard FILE"',
    ),
    ...plan.shards.flatMap((shard, at) =>
      excess(
        `Shard ${at}`,
        shard,
        BUDGET.shard,
        'Split its slowest file, or move one out with "npm run test:record -- FILE"',
      ),
    ),
  ];
}
