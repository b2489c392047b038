/**
 * Runs a batch on several threads, with the same outcome as on one.
 * The main thread goes through all items in order, skipping those that a worker has finished. It
 * never waits for a result: if a worker throws, hangs or crashes, the main thread runs that item itself.
 * Workers are threads, so they end with the process, even on Ctrl+C.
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

/**
 * Gives a worker the same stack size as the main thread, so that the same recursions overflow. Node
 * reserves 192 kB of a worker's stack.
 */
const resourceLimits = { stackSizeMb: (984 + 192) / 1024 };
const MAX_JOBS = 256;
const MAX_DEFAULT_JOBS = 8;
/** The memory to allow for each worker, which loads the TypeScript compiler and the protocol. */
const WORKER_BYTES = 500e6;
/**
 * The minimum time to measure before estimating a batch's duration. The first items are
 * unrepresentative, because the JIT has not warmed up.
 */
const SAMPLE_MS = 1500;
/** The amount of work that justifies the cost of starting another thread. */
const WORTH_A_JOB_MS = 5000;
/** How long a worker may take to end by itself after the batch, before it counts as hung. */
const GRACE_MS = 30_000;

export function jobsOption(): Option {
  return new Option(
    "--jobs <count>",
    `number of threads; the results do not depend on it (default: one per core for long runs, up to ${MAX_DEFAULT_JOBS})`,
  ).argParser(between(1, MAX_JOBS));
}

/**
 * Returns the default number of threads, given that one thread took `elapsedMs` for `done` of
 * `count` items.
 */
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
  /**
   * The number of threads, including the main one. The default depends on the batch's estimated
   * duration.
   */
  readonly jobs?: number | undefined;
  /** Returns true if the main thread must rerun an item that a worker has finished. */
  readonly mustRepeat?: (result: Result) => boolean;
  /** Receives the number of finished items. */
  readonly done?: (count: number) => void;
  readonly warn?: (text: string) => void;
  /** A clock whose epochs are milliseconds. */
  readonly time?: TimeSource;
}

/**
 * Runs the batch and passes every result to `take`, in index order. Throws the error of the first
 * item that fails.
 */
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
    await workers.stop(time);
  }
}

class WorkerPool<Result> {
  readonly #data: Omit<WorkerData, "port">;
  readonly #workers = new Map<Worker, MessagePort>();
  readonly #exits: Promise<unknown>[] = [];
  readonly #finished = new Map<number, Finished<Result>>();
  #warn: ((text: string) => void) | undefined;

  constructor(source: BatchSource, count: number, warn?: (text: string) => void) {
    this.#data = { ...source, count, counters: newCounters() };
    this.#warn = warn;
  }

  get size(): number {
    return this.#workers.size;
  }

  /** The number of batch items that worker threads have finished ahead of the main thread. */
  get ahead(): number {
    return this.#finished.size;
  }

  start(workers: number): void {
    for (let started = 0; started < workers; started += 1) {
      const { port1, port2 } = new MessageChannel();
      const workerData: WorkerData = { ...this.#data, port: port2 };
      const entry = new URL("worker.js", import.meta.url);
      const worker = new Worker(entry, { workerData, transferList: [port2], resourceLimits });
      // Ignore a worker's error. If an item caused it, the main thread will hit the same error.
      worker.on("error", () => undefined).unref();
      this.#workers.set(worker, port1);
      this.#exits.push(new Promise((resolve) => worker.once("exit", resolve)));
    }
  }

  /**
   * Reserves an item of the batch for the main thread, and returns its result if a worker has
   * already finished it.
   */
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

  /**
   * Lets the workers end by themselves, and terminates only those that hang. Node 24 aborts the
   * whole process if a thread is terminated while it imports CommonJS (nodejs/node#63323).
   */
  async stop(time: TimeSource): Promise<void> {
    markBegun(this.#data.counters, this.#data.count - 1);
    const isHung = await new Promise<boolean>((resolve) => {
      const cancel = time.at(time.epoch() + GRACE_MS, () => resolve(true));
      void Promise.all(this.#exits)
        .then(cancel)
        .then(() => resolve(false));
    });
    if (!isHung) return;
    this.#warn?.("A worker did not end. Pass --jobs 1 if a module must load only once");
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
