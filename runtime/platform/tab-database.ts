/**
 * Stores files in IndexedDB, for one page at a time. A page that will write first takes a new
 * *generation*, and each of its transactions checks that no other page has taken one since. If one
 * has, this page is *superseded*. A generation is the time of the opening in milliseconds, increased
 * if necessary to exceed the previous one. A mere count would repeat after the data was deleted.
 */
import * as v from "valibot";
import { isBytes, isError } from "../../dsl/support/built-ins.ts";
import { ProtocolError } from "../../dsl/errors/errors.ts";
import { wallClock } from "../time/wall-clock.ts";
import type { LossListener } from "./files.ts";
import { abortIfCached, wasInterrupted, whileCached } from "./tab-cache.ts";
import {
  PARTS,
  afterDelay,
  errorOf,
  openConnection,
  storageFailure,
  newerDatabaseError,
} from "./tab-connection.ts";

/** A chunk of a file. Each append is stored as a new chunk, so no bytes are written twice. */
export interface FilePart {
  readonly path: string;
  readonly number: number;
  readonly bytes: Uint8Array;
}

interface DatabaseOptions extends LossListener {
  /** True if pages remove each other's files, so that an empty database need not be a deleted one. */
  readonly isShared?: boolean;
}

type Work<Result> = (parts: IDBObjectStore) => Result;
export type FileChange = Work<void>;

const partSchema = v.strictObject({
  path: v.string(),
  number: v.pipe(v.number(), v.safeInteger()),
  bytes: v.custom<Uint8Array<ArrayBuffer>>(isBytes, "not bytes"),
});
const partsSchema = v.array(partSchema);

/** The errors of a connection that the browser has closed, or whose storage process has ended. */
const DISCONNECTED: ReadonlySet<string> = new Set([
  "InvalidStateError",
  "UnknownError",
  "AbortError",
]);
/**
 * The delays between attempts to reconnect. A page can return from the background before the
 * browser's storage process does.
 */
const RETRY_MS: readonly number[] = [0, 100, 500, 2000, 5000];
/**
 * How long a deletion or upgrade of the database waits for a caller that is closing. A logout may
 * cancel a run and delete its database at once, and the run must still write in order to notify its
 * peers.
 */
const CLOSING_MS = 2000;
/** The outcome of a transaction that was aborted because the page was cached. */
const INTERRUPTED: unique symbol = Symbol("interrupted");

/** Connects on first use, and again if the browser closes the connection, as iOS does in the background. */
export class TabDatabase {
  readonly #name: string;
  readonly #options: DatabaseOptions;
  #connection: IDBDatabase | undefined;
  /** True after the first transaction. If the database is missing later, it has been deleted. */
  #hasExisted = false;
  /** This page's generation. It is stored as a file, so that the IndexedDB version stays 1. */
  #generation: FilePart | undefined;
  /** Set if the storage was too full for a new generation. The page may then only read. */
  #quotaError: Error | undefined;
  /**
   * The end of the transaction queue. Transactions run one at a time, so that a retried one is not
   * overtaken.
   */
  #queueTail: Promise<unknown> = Promise.resolve();
  /**
   * Set once the database is closed, deleted or upgraded, or the page is superseded. All further
   * transactions fail with this error, since the caller may have released its lock.
   */
  #finalError: ProtocolError | undefined;

  constructor(name: string, options: DatabaseOptions = {}) {
    this.#name = name;
    this.#options = options;
  }

  get isSuperseded(): boolean {
    return isSuperseded(this.#finalError);
  }

  /** The parts of all files, or of those in one folder, in the order of their numbers. */
  async read(folder?: string): Promise<readonly FilePart[]> {
    // "0" is the character after "/".
    const range = (): IDBKeyRange | null =>
      folder === undefined ? null : IDBKeyRange.bound([`${folder}/`], [`${folder}0`], false, true);
    return this.#parsed(await this.#queue("readonly", (parts) => parts.getAll(range())));
  }

  /**
   * Like `read`, but takes a new generation in the same transaction, and stores it at `path`.
   * @param prepare awaited before each attempt
   */
  async claim(path: string, prepare: () => Promise<void>): Promise<readonly FilePart[]> {
    let generation: FilePart | undefined;
    try {
      const take: Work<IDBRequest<unknown[]>> = (parts) => {
        const reading = parts.getAll();
        // Leave the data of a newer release untouched.
        reading.addEventListener("success", () => {
          if (v.is(partsSchema, reading.result))
            parts.put((generation = nextGeneration(path, reading.result)));
        });
        return reading;
      };
      const all = await this.#queue("readwrite", take, prepare);
      this.#generation = generation;
      return this.#parsed(all);
    } catch (error) {
      if (!isError(error) || error.name !== "QuotaExceededError") throw error;
      this.#quotaError = error;
      return this.read();
    }
  }

  /** Resolves if this page still has the latest generation. */
  verify(): Promise<void> {
    return this.#queue("readonly", () => undefined);
  }

  /**
   * Applies the changes atomically, and resolves once they are durable. A retry may apply them
   * twice.
   */
  write(changes: readonly FileChange[]): Promise<void> {
    if (this.#quotaError !== undefined) return Promise.reject(this.#quotaError);
    return this.#queue("readwrite", (parts) => changes.forEach((change) => change(parts)));
  }

  /** Counts this page as superseded, because another one is about to take a generation. */
  giveWay(): void {
    this.#lose(supersededError(this.#name));
  }

  /** Closes after the transactions that are queued. */
  close(): void {
    this.#queueTail = this.#queueTail.finally(() => {
      this.#finalError ??= storageFailure(
        `the browser database "${this.#name}" has been closed`,
        "Open it again",
      );
      this.#disconnect();
    });
  }

  #parsed({ result }: IDBRequest<unknown[]>): readonly FilePart[] {
    if (v.is(partsSchema, result)) return result;
    throw newerDatabaseError(this.#name);
  }

  #queue<Result>(
    mode: IDBTransactionMode,
    work: Work<Result>,
    prepare?: () => Promise<void>,
  ): Promise<Result> {
    const result = this.#queueTail.then(() => this.#attempt(mode, work, prepare));
    this.#queueTail = result.catch(() => undefined);
    return result;
  }

  /**
   * Runs a transaction, and reconnects and retries if the browser has closed the connection. One
   * that the back/forward cache interrupts is repeated when the page is restored. Fails for good
   * if the page's generation is gone.
   */
  async #attempt<Result>(
    mode: IDBTransactionMode,
    work: Work<Result>,
    prepare?: () => Promise<void>,
  ): Promise<Result> {
    const generation = this.#generation;
    // A transaction that removes the generation may commit and still report a failure. Its retry
    // must not mistake that removal for another page's.
    let mayHaveRemoved = false;
    for (let failures = 0; ;) {
      for (let cached; (cached = whileCached()) !== undefined;) await cached;
      try {
        const connection = this.#connection ?? (await this.#connect());
        if (prepare !== undefined) await prepare();
        if (whileCached() !== undefined) continue;
        const result = await transact(connection, mode, (parts) => {
          if (generation === undefined) return work(parts);
          this.#abortUnlessLatest(parts, generation, mayHaveRemoved);
          const requests = work(parts);
          const left = parts.getKey(keyOf(generation));
          left.addEventListener("success", () => (mayHaveRemoved = left.result === undefined));
          return requests;
        });
        if (result === INTERRUPTED) continue;
        this.#hasExisted = true;
        return result;
      } catch (error) {
        if (this.#finalError !== undefined) throw this.#finalError;
        if (!isError(error) || !DISCONNECTED.has(error.name)) throw error;
        this.#disconnect();
        const delay = RETRY_MS[failures];
        failures += 1;
        if (delay === undefined)
          throw storageFailure(
            `IndexedDB keeps failing: ${error.message}`,
            "Reload the page",
            error,
          );
        await new Promise<void>((resolve) => afterDelay(delay, resolve));
      }
    }
  }

  async #connect(): Promise<IDBDatabase> {
    if (this.#finalError !== undefined) throw this.#finalError;
    const connection = await openConnection(this.#name, !this.#hasExisted);
    if (connection === undefined) throw this.#lose(deletedError(this.#name));
    // A deletion or an upgrade waits until every connection has closed, and all later openings wait behind it.
    connection.addEventListener("versionchange", ({ newVersion }) => {
      const lose = (): void =>
        void this.#lose((newVersion === null ? deletedError : newerDatabaseError)(this.#name));
      if (this.#options.isClosing?.() === true) afterDelay(CLOSING_MS, lose);
      else lose();
    });
    // Only a new connection shows whether the browser has also cleared the site's data.
    connection.addEventListener("close", () => void this.verify().catch(() => undefined));
    return (this.#connection = connection);
  }

  /** Aborts the transaction unless the database still has this generation. */
  #abortUnlessLatest(parts: IDBObjectStore, own: FilePart, mayBeMissing: boolean): void {
    const first = parts.getKey(IDBKeyRange.lowerBound([]));
    const latest: IDBRequest<unknown> = parts.get(keyOf(own));
    latest.addEventListener("success", () => {
      const { result } = latest;
      if (v.is(partSchema, result) ? generationIn(result) === generationIn(own) : mayBeMissing)
        return;
      parts.transaction.abort();
      const isEmptied = first.result === undefined && this.#options.isShared !== true;
      this.#lose((isEmptied ? deletedError : supersededError)(this.#name));
    });
  }

  /**
   * Marks the database as lost to this page: disconnects, notifies the listener once, and returns
   * the error for all further transactions.
   */
  #lose(error: ProtocolError): ProtocolError {
    this.#disconnect();
    if (this.#finalError !== undefined) return this.#finalError;
    this.#finalError = error;
    this.#options.onLoss?.(error);
    return error;
  }

  #disconnect(): void {
    this.#connection?.close();
    this.#connection = undefined;
  }
}

/** Returns the change that deletes all chunks of a file. */
export function removal(path: string): FileChange {
  return (parts) => parts.delete(keyRangeOfFile(path));
}

/** Whether this is the error with which a superseded page loses its database. */
export function isSuperseded(error: unknown): boolean {
  return error instanceof ProtocolError && error.reason === "TakenOver";
}

function nextGeneration(path: string, parts: readonly FilePart[]): FilePart {
  const previous = parts.find((part) => part.path === path);
  const now = wallClock({ epochMs: 1 }).epoch();
  const next =
    previous !== undefined && generationIn(previous) >= now ? generationIn(previous) + 1 : now;
  return { path, number: 0, bytes: new TextEncoder().encode(String(next)) };
}

function generationIn({ bytes }: FilePart): number {
  return Number(new TextDecoder().decode(bytes));
}

function keyOf({ path, number }: FilePart): IDBValidKey {
  return [path, number];
}

function keyRangeOfFile(path: string): IDBKeyRange {
  return IDBKeyRange.bound([path], [path, []]);
}

function transact<Result>(
  connection: IDBDatabase,
  mode: IDBTransactionMode,
  work: Work<Result>,
): Promise<Result | typeof INTERRUPTED> {
  return new Promise((resolve, reject) => {
    const transaction = connection.transaction(PARTS, mode, { durability: "strict" });
    abortIfCached(transaction);
    transaction.addEventListener("abort", () =>
      wasInterrupted(transaction) ? resolve(INTERRUPTED) : reject(errorOf(transaction)),
    );
    try {
      const result = work(transaction.objectStore(PARTS));
      transaction.addEventListener("complete", () => resolve(result));
    } catch (error) {
      transaction.abort();
      throw error;
    }
  });
}

function supersededError(name: string): ProtocolError {
  return new ProtocolError({
    code: "Aborted",
    reason: "TakenOver",
    what: `another page has opened the browser database "${name}", so this page's state is out of date`,
    todo: "Open the folder again, or reload this page",
  });
}

function deletedError(name: string): ProtocolError {
  return storageFailure(
    `the browser has deleted its database "${name}", as at a logout or when site data is cleared`,
    "Reload the page, which starts without that data",
  );
}
