/**
 * The types and shared counters with which the main thread and the `--jobs` workers divide a batch.
 */
import { MessagePort } from "node:worker_threads";

/**
 * A list of numbered work items. Each result must depend only on its index, and must survive a
 * structured clone.
 */
export interface Batch<Result> {
  readonly count: number;
  run(index: number): Promise<Result>;
}

/** Tells a worker how to rebuild the batch: import `module`, and call its `batchOf(setup)`. */
export interface BatchSource {
  readonly module: string;
  readonly setup: unknown;
}

export interface WorkerData extends BatchSource {
  readonly count: number;
  /**
   * Shared memory with two counters: the items that the main thread has begun (at `BEGUN`), and the
   * workers' attempts to claim an item (at `CLAIMS`).
   */
  readonly counters: Int32Array;
  readonly port: MessagePort;
}

/** A captured write to stdout or stderr. */
export type Output = readonly [stream: "stdout" | "stderr", chunk: string | Uint8Array];

export interface Finished<Result> {
  readonly index: number;
  readonly result: Result;
  readonly output: readonly Output[];
}

export type WorkerMessage<Result> = Finished<Result> | { readonly cannotLoad: string };

export function isWorkerData(data: unknown): data is WorkerData {
  return data instanceof Object && "port" in data && data.port instanceof MessagePort;
}

/**
 * Checks a worker message's shape. Its result is not validated, because the worker ran the same
 * batch.
 */
export function isWorkerMessage<Result>(message: unknown): message is WorkerMessage<Result> {
  return message instanceof Object && ("index" in message || "cannotLoad" in message);
}

/**
 * Indexes into the shared counters: the number of items that the main thread has begun, and the
 * number of claims by workers.
 */
const BEGUN = 0;
const CLAIMS = 1;
/**
 * The number of consecutive items in a block, the unit in which workers run ahead of the main
 * thread (see `claim`). It is small enough that few results queue up, and large enough that a
 * worker seldom duplicates the main thread's item.
 */
const BLOCK = 512;

export function newCounters(): Int32Array {
  return new Int32Array(new SharedArrayBuffer(2 * Int32Array.BYTES_PER_ELEMENT));
}

/**
 * Tells the workers that the main thread has reached `index`, so that they skip the items up to it.
 */
export function markBegun(counters: Int32Array, index: number): void {
  Atomics.store(counters, BEGUN, index + 1);
}

export function isOver(counters: Int32Array, count: number): boolean {
  return Atomics.load(counters, BEGUN) >= count;
}

/**
 * Claims a worker's next item, or returns `undefined` if none is left. Each attempt draws a unique
 * ticket, which maps to an index by reversing its block: tickets 0, 1, 2 give items 511, 510, 509.
 * The main thread goes forwards, so they collide only where they meet. Items that it has begun are
 * skipped.
 */
export function claim(counters: Int32Array, count: number): number | undefined {
  for (;;) {
    const ticket = Atomics.add(counters, CLAIMS, 1);
    if (ticket >= count) return undefined;
    const offset = ticket % BLOCK;
    const index = Math.min(ticket - offset + BLOCK, count) - 1 - offset;
    if (index >= Atomics.load(counters, BEGUN)) return index;
  }
}
