/** Stores a device's files in IndexedDB, in a database that one tab has open at a time. */
import * as v from "valibot";
import { isBytes, isError } from "../../dsl/support/built-ins.ts";
import type { ProtocolError } from "../../dsl/errors/errors.ts";
import type { LossListener } from "./files.ts";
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

type Work<Result> = (parts: IDBObjectStore) => Result;
export type FileChange = Work<void>;

const partsSchema = v.array(
  v.strictObject({
    path: v.string(),
    number: v.pipe(v.number(), v.safeInteger()),
    bytes: v.custom<Uint8Array<ArrayBuffer>>(isBytes, "not bytes"),
  }),
);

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

/** Connects on first use, and again if the browser closes the connection, as iOS does in the background. */
export class TabDatabase {
  readonly #name: string;
  readonly #listener: LossListener;
  readonly #path: string | undefined;
  #connection: IDBDatabase | undefined;
  /**
   * The data that existed after the latest transaction: nothing, an empty database, or file chunks
   * (`"parts"`). If a later transaction finds less, the browser or another tab has deleted the
   * data.
   */
  #lastKnownContent: "nothing" | "database" | "parts" = "nothing";
  /**
   * The end of the transaction queue. Transactions run one at a time, so that a retried one is not
   * overtaken.
   */
  #queueTail: Promise<unknown> = Promise.resolve();
  /**
   * Set once the database is closed, deleted or upgraded. All further transactions fail with this
   * error, since the caller may have released its lock.
   */
  #finalError: ProtocolError | undefined;

  /**
   * @param path limits the checks for emptiness and lost data to this file, for a caller that
   * shares the database with others
   */
  constructor(name: string, listener: LossListener = {}, path?: string) {
    this.#name = name;
    this.#listener = listener;
    this.#path = path;
  }

  /** The parts of all files, in the order of their numbers. */
  async read(): Promise<readonly FilePart[]> {
    const { result } = await this.#queue("readonly", (parts): IDBRequest<unknown[]> =>
      parts.getAll(),
    );
    if (v.is(partsSchema, result)) return result;
    throw newerDatabaseError(this.#name);
  }

  async isEmpty(): Promise<boolean> {
    await this.#queue("readonly", () => undefined);
    return this.#lastKnownContent !== "parts";
  }

  /**
   * Applies the changes atomically, and resolves once they are durable. A retry may apply them
   * twice.
   */
  write(changes: readonly FileChange[]): Promise<void> {
    return this.#queue("readwrite", (parts) => changes.forEach((change) => change(parts)));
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

  #queue<Result>(mode: IDBTransactionMode, work: Work<Result>): Promise<Result> {
    const result = this.#queueTail.then(() => this.#attempt(mode, work));
    this.#queueTail = result.catch(() => undefined);
    return result;
  }

  /**
   * Runs a transaction, and reconnects and retries if the browser has closed the connection. Fails
   * for good if data that existed earlier has disappeared.
   */
  async #attempt<Result>(mode: IDBTransactionMode, work: Work<Result>): Promise<Result> {
    let expectsParts = this.#lastKnownContent === "parts";
    for (let failures = 0; ; failures += 1) {
      try {
        const connection = this.#connection ?? (await this.#connect());
        const { result, first } = await transact(connection, mode, (parts) => {
          if (expectsParts) this.#abortIfEmptied(parts);
          const requests = { result: work(parts), first: this.#firstKey(parts) };
          // A transaction that removes the last chunk may commit and still report a failure. Its
          // retry must not mistake the empty store for a deletion.
          requests.first.addEventListener("success", () => {
            expectsParts &&= requests.first.result !== undefined;
          });
          return requests;
        });
        this.#lastKnownContent = first.result === undefined ? "database" : "parts";
        return result;
      } catch (error) {
        if (this.#finalError !== undefined) throw this.#finalError;
        if (!isError(error) || !DISCONNECTED.has(error.name)) throw error;
        this.#disconnect();
        const delay = RETRY_MS[failures];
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
    const connection = await openConnection(this.#name, this.#lastKnownContent === "nothing");
    if (connection === undefined) throw this.#lose(deletedError(this.#name));
    // A deletion or an upgrade waits until every connection has closed, and all later openings wait behind it.
    connection.addEventListener("versionchange", ({ newVersion }) => {
      const lose = (): void =>
        void this.#lose((newVersion === null ? deletedError : newerDatabaseError)(this.#name));
      if (this.#listener.isClosing?.() === true) afterDelay(CLOSING_MS, lose);
      else lose();
    });
    // Only a new connection shows whether the browser has also cleared the site's data.
    connection.addEventListener("close", () => void this.isEmpty().catch(() => undefined));
    return (this.#connection = connection);
  }

  /**
   * Aborts the transaction if the database was emptied or replaced, because a write would store the
   * ends of files without their beginnings.
   */
  #abortIfEmptied(parts: IDBObjectStore): void {
    const first = this.#firstKey(parts);
    first.addEventListener("success", () => {
      if (first.result !== undefined) return;
      parts.transaction.abort();
      this.#lose(deletedError(this.#name));
    });
  }

  /**
   * Marks the database as deleted or upgraded: disconnects, notifies the listener once, and returns
   * the error for all further transactions.
   */
  #lose(error: ProtocolError): ProtocolError {
    this.#disconnect();
    if (this.#finalError !== undefined) return this.#finalError;
    this.#finalError = error;
    this.#listener.onLoss?.(error);
    return error;
  }

  #disconnect(): void {
    this.#connection?.close();
    this.#connection = undefined;
  }

  #firstKey(parts: IDBObjectStore): IDBRequest<IDBValidKey | undefined> {
    return parts.getKey(
      this.#path === undefined ? IDBKeyRange.lowerBound([]) : keyRangeOfFile(this.#path),
    );
  }
}

/** Returns the change that deletes all chunks of a file. */
export function removal(path: string): FileChange {
  return (parts) => parts.delete(keyRangeOfFile(path));
}

function keyRangeOfFile(path: string): IDBKeyRange {
  return IDBKeyRange.bound([path], [path, []]);
}

function transact<Result>(
  connection: IDBDatabase,
  mode: IDBTransactionMode,
  work: Work<Result>,
): Promise<Result> {
  return new Promise((resolve, reject) => {
    const transaction = connection.transaction(PARTS, mode, { durability: "strict" });
    transaction.addEventListener("abort", () => reject(errorOf(transaction)));
    try {
      const result = work(transaction.objectStore(PARTS));
      transaction.addEventListener("complete", () => resolve(result));
    } catch (error) {
      transaction.abort();
      throw error;
    }
  });
}

function deletedError(name: string): ProtocolError {
  return storageFailure(
    `the browser has deleted its database "${name}", as at a logout or when site data is cleared`,
    "Reload the page, which starts without that data",
  );
}
