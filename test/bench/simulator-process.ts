/** Runs one series of simulated polls, and prints its wall time in milliseconds, including the start of workers. */
import { runJobs } from "../../cli/jobs/jobs.ts";
import { batchOf } from "./simulated-polls.ts";
import type { PollSetup } from "./simulated-polls.ts";

const { jobs, ...setup }: PollSetup & { jobs: number } = JSON.parse(process.argv[2] ?? "");
const source = { module: new URL("simulated-polls.js", import.meta.url).href, setup };
const start = performance.now();
await runJobs(await batchOf(setup), () => undefined, { source, jobs, warn: console.error });
console.log(performance.now() - start);
