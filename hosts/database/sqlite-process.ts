/**
 * A child process that holds this process's SQLite connections.
 *
 * POSIX locks belong to a process. A second SQLite library in the application would not see ours,
 * and closing any descriptor of the database, as a file copy does, would release them. The next
 * connection to close would then delete the live write-ahead log. See
 * https://www.sqlite.org/howtocorrupt.html, section 2.2.
 *
 * Calls block, as the driver's own do, so a transaction never spans two iterations of the event
 * loop.
 */
import { spawn } from "node:child_process";
import type { ChildProcess } from "node:child_process";
import { readSync, writeSync } from "node:fs";
import { Socket } from "node:net";
import { deserialize, serialize } from "node:v8";
import * as v from "valibot";
import { errorCode } from "../../runtime/platform/node-host.ts";
import { ChildFailure, endOf, notStarted, requireNode } from "./sqlite-process-errors.ts";
import { PROGRAM, moduleForChild } from "./sqlite-program.ts";

const FLAGS = ["--expose-gc", "--max-semi-space-size=1", "--v8-pool-size=1"];
/**
 * The variables that would load the application's agents, loaders or debugger into the child, or
 * fill its stderr while the parent cannot read that.
 */
const NOT_INHERITED = /^(?:NODE_|WATCH_REPORT|LD_DEBUG)/;
const LENGTH_BYTES = 4;
/** The time limit for the child's first message. Node hangs if it cannot create its threads. */
const START_MS = 20_000;

type Request = readonly [
  method: "load" | "open" | "batch" | "rollBack" | "close",
  connection?: number,
  uriOrStatements?: unknown,
];
/** Reads or writes some of `bytes`, from the offset `at`, and returns how many. */
type Move = (descriptor: number, bytes: Buffer, at: number) => number;

/** A message of the child: the outcome of a request, or a module that it `needs` first. */
const message = v.object({
  value: v.optional(v.unknown()),
  error: v.optional(v.looseObject({})),
  needs: v.optional(v.tuple([v.string(), v.optional(v.string())])),
});
/**
 * The shape of the pipe's internal handle, which is needed because Node has no public API for
 * blocking reads from a child.
 */
const pipeHandle = v.object({ fd: v.pipe(v.number(), v.minValue(0)), setBlocking: v.function() });

export class SqliteProcess {
  readonly #child: ChildProcess;
  /** Resolves once the child has ended and is reaped, to the reason why it did. */
  readonly #ended: Promise<unknown>;
  /** The pipe to the child. It is missing if the child was not spawned. */
  #pipe: { readonly socket: Socket; readonly descriptor: number } | undefined;
  #connections = 0;

  /**
   * Starts the child process. The caller must `open` a connection, whose `close` ends the child.
   * @throws ChildFailure if the process does not start
   */
  constructor() {
    this.#child = spawnChild();
    this.#ended = endOf(this.#child);
    try {
      this.#connect();
      this.call("load");
      this.#child.unref();
    } catch (error) {
      throw notStarted(
        this.end().then(() => (error instanceof ChildFailure ? this.#ended : error)),
      );
    }
    // Only the output of a failed start is quoted. Later output could contain stored values.
    this.#child.stderr?.destroy();
  }

  get isRunning(): boolean {
    return this.#pipe?.socket.destroyed === false;
  }

  /** Opens a connection, and returns its id. */
  open(uri: string): number {
    try {
      const id = Number(this.call("open", 0, uri));
      this.#connections += 1;
      return id;
    } finally {
      if (this.#connections === 0) void this.end();
    }
  }

  /** Closes a connection at once. After the last one, the promise waits for the child's `end`. */
  async close(id: number): Promise<void> {
    this.#connections -= 1;
    try {
      this.call("close", id);
    } catch (error) {
      if (this.isRunning) throw error;
    } finally {
      if (this.#connections === 0 || !this.isRunning) await this.end();
    }
  }

  /**
   * Ends the child, and resolves once it is reaped. Only the thread that spawned it can do that, so
   * the thread is kept alive until then.
   */
  async end(): Promise<void> {
    this.#pipe?.socket.destroy();
    // After a failed spawn, `kill` would signal the whole process group.
    if (this.#child.pid !== undefined) this.#child.kill("SIGKILL");
    this.#child.ref();
    await this.#ended;
  }

  /**
   * Sends a request to the child, and blocks until it replies.
   * @throws Error with the fields of the driver's error; ChildFailure if the process has ended
   */
  call(...request: Request): unknown {
    this.#send(request);
    for (;;) {
      const { value, error, needs } = this.#receive(read);
      if (error !== undefined) throw Object.assign(new Error("SQLite failed"), error);
      if (needs === undefined) return value;
      this.#send(moduleForChild(...needs));
    }
  }

  /** Waits for the child's first message, and makes the pipe block. */
  #connect(): void {
    if (this.#child.pid === undefined) throw this.#failure();
    const socket = this.#child.stdio[3];
    const handle: unknown = socket && Reflect.get(socket, "_handle");
    if (!(socket instanceof Socket) || !v.is(pipeHandle, handle))
      throw new Error(`${process.execPath} has no pipes that can block`);
    this.#pipe = { socket: socket.on("error", () => undefined).unref(), descriptor: handle.fd };
    this.#receive(readWithinLimit);
    handle.setBlocking(true);
  }

  #send(value: unknown): void {
    const frame = Buffer.concat([Buffer.alloc(LENGTH_BYTES), serialize(value)]);
    frame.writeUInt32LE(frame.length - LENGTH_BYTES);
    this.#transfer(writeSync, frame);
  }

  #receive(move: Move): v.InferOutput<typeof message> {
    const length = this.#transfer(move, Buffer.allocUnsafe(LENGTH_BYTES)).readUInt32LE();
    return v.parse(message, deserialize(this.#transfer(move, Buffer.allocUnsafe(length))));
  }

  /** Reads or writes all of `bytes`, blocking meanwhile. Throws if the child has ended. */
  #transfer(move: Move, bytes: Buffer): Buffer {
    for (let at = 0; at < bytes.length;) {
      let moved = 0;
      try {
        // Never use a closed pipe's descriptor, which may have been reused for another file.
        if (this.#pipe?.socket.destroyed === false) moved = move(this.#pipe.descriptor, bytes, at);
      } catch (error) {
        if (errorCode(error) === "EINTR") continue;
        if (errorCode(error) === "ETIMEDOUT") throw error;
      }
      if (moved === 0) throw this.#failure();
      at += moved;
    }
    return bytes;
  }

  #failure(): ChildFailure {
    void this.end();
    return new ChildFailure(`(${this.#child.pid}) has ended`, this.#ended);
  }
}

function spawnChild(): ChildProcess {
  try {
    requireNode();
    return spawn(process.execPath, [...FLAGS, "-e", PROGRAM], {
      cwd: "/",
      env: Object.fromEntries(
        Object.entries(process.env).filter(([name]) => !NOT_INHERITED.test(name)),
      ),
      stdio: ["ignore", "ignore", "pipe", "pipe"],
    });
  } catch (error) {
    throw notStarted(error);
  }
}

function read(descriptor: number, bytes: Buffer, at: number): number {
  return readSync(descriptor, bytes, at, bytes.length - at, null);
}

/** Reads from a pipe that does not block yet, by polling it every millisecond. */
function readWithinLimit(descriptor: number, bytes: Buffer, at: number): number {
  const neverChanged = new Int32Array(new SharedArrayBuffer(4));
  for (let waited = 0; waited < START_MS; waited += 1) {
    try {
      return read(descriptor, bytes, at);
    } catch (error) {
      if (errorCode(error) !== "EAGAIN") throw error;
    }
    Atomics.wait(neverChanged, 0, 0, 1);
  }
  throw Object.assign(new Error(`it did not answer within ${START_MS / 1000} s`), {
    code: "ETIMEDOUT",
  });
}
