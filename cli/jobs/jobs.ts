/**
 * Runs a batch on several threads, with the outcome of one. The main thread goes through all items in order, and skips
 * those that a worker has finished. It never waits for a worker: if one throws, hangs or crashes, the main thread
 * reaches that item and runs it itself. Workers are threads, so they end with the process, also at Ctrl+C.
 */
import { availableParallelism } from "node:os";
import { MessageChannel, Worker, receiveMessageOnPort } from "node:worker_threads";
import type { MessagePort } from "node:worker_threads";
import { Option } from "commander";
import type { TimeSource } from "../../runtime/time/time-source.ts";
import { wallClock } from "../../runtime/time/wall-clock.ts";
import { between } from "../flags/parsers.ts";
import { isWorkerMessage, markBegun, newCounters } from "./batch.ts";
import type { Batch, BatchSource, Finished, WorkerData } from "./batch.ts";

/** Gives a worker the stack of the main thread, so that the same recursions overflow. Node reserves 192 kB of it. */
const resourceLimits = { stackSizeMb: (984 + 192) / 1024 };
const MAX_JOBS = 256;
const MAX_DEFAULT_JOBS = 8;
/** Each worker loads the compiler and the protocol. */
const WORKER_BYTES = 500e6;
/** The first items are slow, until the code is compiled, and say little about the rest. */
const SAMPLE_MS = 1500;
/** A job needs about this much work to repay its start. */
const WORTH_A_JOB_MS = 5000;

export function jobsOption(): Option {
  return new Option(
    "--jobs <count>",
    `number of threads; the results do not depend on it (default: one per core for long runs, up to ${MAX_DEFAULT_JOBS})`,
  ).argParser(between(1, MAX_JOBS));
}

/** The default number of jobs, after `done` of `count` items took `elapsedMs` in one. */
export function defaultJobs(done: number, count: number, elapsedMs: number, cores: number): number {
  if (done === 0 || elapsedMs < SAMPLE_MS) return 1;
  const worthwhile = Math.floor((elapsedMs * (count - done)) / done / WORTH_A_JOB_MS);
  return Math.max(1, Math.min(worthwhile, cores, MAX_DEFAULT_JOBS));
}

function usableCores(): number {
  return Math.min(availableParallelism(), 1 + Math.floor(process.availableMemory() / WORKER_BYTES));
}

interface JobOptions<Result> {
  readonly source: BatchSource;
  /** Threads, including the main one. By default, it depends on how long the batch takes. */
  readonly jobs?: number | undefined;
  /** Whether the main thread must run an item again, though a worker has finished it. */
  readonly mustRepeat?: (result: Result) => boolean;
  /** Receives the number of finished items. */
  readonly done?: (count: number) => void;
  readonly warn?: (text: string) => void;
  /** Counts milliseconds. */
  readonly time?: TimeSource;
}

/** Passes every result to `take`, in order. Throws what the first failing item throws. */
export async function runJobs<Result>(
  batch: Batch<Result>,
  take: (result: Result) => void,
  options: JobOptions<Result>,
): Promise<void> {
  const { source, jobs, mustRepeat, done, warn, time = wallClock({ epochMs: 1 }) } = options;
  const { count } = batch;
  const workers = new WorkerPool<Result>(source, count, warn);
  const start = time.epoch();
  const cores = usableCores();
  try {
    for (let index = 0; index < count; index += 1) {
      const finished = workers.begin(index);
      if (workers.size === 0) {
        const wanted = jobs ?? defaultJobs(index, count, time.epoch() - start, cores);
        workers.start(Math.min(wanted, count - index) - 1);
      }
      if (finished === undefined || mustRepeat?.(finished.result) === true) {
        take(await batch.run(index));
      } else {
        for (const [stream, chunk] of finished.output) process[stream].write(chunk);
        take(finished.result);
      }
      done?.(index + 1 + workers.ahead);
    }
  } finally {
    workers.stop();
  }
}

class WorkerPool<Result> {
  readonly #data: Omit<WorkerData, "port">;
  readonly #workers = new Map<Worker, MessagePort>();
  readonly #finished = new Map<number, Finished<Result>>();
  #warn: ((text: string) => void) | undefined;

  constructor(source: BatchSource, count: number, warn?: (text: string) => void) {
    this.#data = { ...source, count, counters: newCounters() };
    this.#warn = warn;
  }

  get size(): number {
    return this.#workers.size;
  }

  /** How many later items are finished. */
  get ahead(): number {
    return this.#finished.size;
  }

  start(workers: number): void {
    for (let started = 0; started < workers; started += 1) {
      const { port1, port2 } = new MessageChannel();
      const workerData: WorkerData = { ...this.#data, port: port2 };
      const entry = new URL("worker.js", import.meta.url);
      const worker = new Worker(entry, { workerData, transferList: [port2], resourceLimits });
      // If the item was the cause, the main thread meets the same error.
      worker.on("error", () => undefined).unref();
      this.#workers.set(worker, port1);
    }
  }

  /** Keeps workers from taking this item. Returns it if one has finished it. */
  begin(index: number): Finished<Result> | undefined {
    markBegun(this.#data.counters, index);
    for (const port of this.#workers.values()) {
      for (let next = receiveMessageOnPort(port); next; next = receiveMessageOnPort(port))
        this.#receive(next.message, index);
    }
    const finished = this.#finished.get(index);
    this.#finished.delete(index);
    return finished;
  }

  stop(): void {
    for (const worker of this.#workers.keys()) void worker.terminate();
  }

  #receive(message: unknown, current: number): void {
    if (!isWorkerMessage<Result>(message)) return;
    if ("cannotLoad" in message) {
      this.#warn?.(`Running with fewer jobs, since a worker cannot start: ${message.cannotLoad}`);
      this.#warn = undefined;
    } else if (message.index >= current) this.#finished.set(message.index, message);
  }
}
