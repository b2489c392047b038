/**
 * A worker thread of `--jobs`. It reports only the items that end normally, and the main thread
 * reruns the others.
 */
import { workerData } from "node:worker_threads";
import { errorMessage } from "../../dsl/support/built-ins.ts";
import { soon } from "../../runtime/time/wall-clock.ts";
import { claim, isOver, isWorkerData } from "./batch.ts";
import type { Batch, Output, WorkerMessage } from "./batch.ts";

interface BatchModule {
  batchOf(setup: unknown): Promise<Batch<unknown>>;
}

function isBatchModule(loaded: unknown): loaded is BatchModule {
  return typeof loaded === "object" && loaded !== null && "batchOf" in loaded;
}

function isCallback(value: unknown): value is () => void {
  return typeof value === "function";
}

const data: unknown = workerData;
if (!isWorkerData(data)) throw new TypeError("a worker was started without its batch");
const { module, setup, count, counters, port } = data;
const post = (message: WorkerMessage<unknown>): void => port.postMessage(message);
let output: Output[] = [];

// Capture what an item prints, such as the logging of the user's actions. The main thread prints it
// when it reaches that item, so the output has the same order as with one thread.
for (const stream of ["stdout", "stderr"] as const) {
  process[stream].write = (chunk: string | Uint8Array, ...rest: readonly unknown[]): boolean => {
    output.push([stream, chunk]);
    const written = rest.at(-1);
    if (isCallback(written)) soon(written);
    return true;
  };
}

// These functions work only on the main thread. Calling one exits this worker instead, and the main
// thread then runs the item.
for (const name of ["chdir", "abort", "setuid", "setgid"])
  Reflect.set(process, name, () => process.exit());

async function load(): Promise<Batch<unknown> | undefined> {
  try {
    // Loading takes seconds, and the main thread waits for this one to end.
    if (isOver(counters, count)) return undefined;
    const loaded: unknown = await import(module);
    if (isOver(counters, count)) return undefined;
    if (!isBatchModule(loaded)) throw new TypeError(`${module} exports no batchOf`);
    const batch = await loaded.batchOf(setup);
    if (batch.count === count) return batch;
    post({ cannotLoad: `it found ${batch.count} items instead of ${count}` });
  } catch (error) {
    post({ cannotLoad: errorMessage(error) });
  }
  return undefined;
}

async function work(batch: Batch<unknown>): Promise<void> {
  for (let index = claim(counters, count); index !== undefined; index = claim(counters, count)) {
    output = [];
    const result = await batch.run(index);
    // An unhandled rejection must end the worker before the item counts as finished.
    await new Promise<void>((resolve) => soon(resolve));
    post({ index, result, output });
  }
}

const batch = await load();
if (batch !== undefined) await work(batch);
// The user's modules may have left a timer or a socket open.
process.exit();
