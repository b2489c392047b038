/** Runs one series of simulated polls, and prints the milliseconds until half of them and until all were done. */
import { runJobs } from "../../cli/jobs/jobs.ts";
import { batchOf } from "./simulated-polls.ts";
import type { PollSetup } from "./simulated-polls.ts";

const { jobs, ...setup }: PollSetup & { jobs: number } = JSON.parse(process.argv[2] ?? "");
const source = { module: new URL("simulated-polls.js", import.meta.url).href, setup };
const start = performance.now();
let half: number | undefined;
const done = (count: number): void => {
  if (2 * count >= setup.count) half ??= performance.now() - start;
};
await runJobs(await batchOf(setup), () => undefined, { source, jobs, done, warn: console.error });
console.log(JSON.stringify([half, performance.now() - start]));
