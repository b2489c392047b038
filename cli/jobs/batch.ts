/** What the main thread and its workers share. */
import { MessagePort } from "node:worker_threads";

/** Numbered items of work. Each result depends only on the index, and survives a structured clone. */
export interface Batch<Result> {
  readonly count: number;
  run(index: number): Promise<Result>;
}

/** How a worker makes the same batch: it calls `batchOf(setup)` of the module at this URL. */
export interface BatchSource {
  readonly module: string;
  readonly setup: unknown;
}

export interface WorkerData extends BatchSource {
  readonly count: number;
  readonly counters: Int32Array;
  readonly port: MessagePort;
}

/** A write to stdout or stderr. */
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

/** The result is that of the same batch, and is not checked. */
export function isWorkerMessage<Result>(message: unknown): message is WorkerMessage<Result> {
  return message instanceof Object && ("index" in message || "cannotLoad" in message);
}

/** The counters: how many items the main thread has begun, and how many claims workers have made. */
const BEGUN = 0;
const CLAIMS = 1;
/** Small enough that few results wait for the main thread, large enough that it seldom meets the workers. */
const BLOCK = 512;

export function newCounters(): Int32Array {
  return new Int32Array(new SharedArrayBuffer(2 * Int32Array.BYTES_PER_ELEMENT));
}

export function markBegun(counters: Int32Array, index: number): void {
  Atomics.store(counters, BEGUN, index + 1);
}

/** A worker's next item. Workers go backwards through each block, until they meet the main thread. */
export function claim(counters: Int32Array, count: number): number | undefined {
  for (;;) {
    const ticket = Atomics.add(counters, CLAIMS, 1);
    if (ticket >= count) return undefined;
    const offset = ticket % BLOCK;
    const index = Math.min(ticket - offset + BLOCK, count) - 1 - offset;
    if (index >= Atomics.load(counters, BEGUN)) return index;
  }
}
