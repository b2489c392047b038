/** Seeds of property tests: fixed in CI, new in each soak run, and always printed. */
import { relative } from "node:path";
import { expect } from "vitest";

/** `SEED` of the environment, if it is set. */
export function chooseSeed(): number {
  const given = Number(process.env["SEED"] ?? Number.NaN);
  return Number.isSafeInteger(given) ? given : sized(1, Math.floor(Math.random() * 2 ** 31));
}

/** Chooses a seed, and says how to run this test file again with it. */
export function seedOfRun(): number {
  const seed = chooseSeed();
  const file = relative(process.cwd(), expect.getState().testPath ?? "");
  console.info(`seed ${seed}; to replay: SEED=${seed} npx vitest run ${file}`);
  return seed;
}

/** `sample` in CI, and `full` in `npm run soak`. */
export function sized<T>(sample: T, full: T): T {
  return process.env["SOAK"] === undefined ? sample : full;
}

/** `count` evenly spaced variations of one test in CI, starting where `SEED` says, and all in `npm run soak`. */
export function sampled<T>(count: number, cases: readonly T[]): readonly T[] {
  const shift = Math.abs(Math.trunc(Number(process.env["SEED"]))) || 0;
  return sized(
    cases.filter((_, at) => ((at + shift) * count) % cases.length < count),
    cases,
  );
}
