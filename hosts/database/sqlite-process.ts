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

/**
 * The child's program. It is a string, because a bundler would omit a separate file and rewrite a
 * function. Each message is a 32-bit length followed by a V8-serialized value.
 *
 * - The child ignores the signals that supervisors send to all of a service's processes, since the
 *   parent still writes as it shuts down.
 * - It exits with its parent, and without a checkpoint, because an operator may already be copying
 *   the files.
 * - It forces garbage collection on close, because libsql closes a file only after the finalizers
 *   of its statements have run.
 */
const PROGRAM = `
  const { readSync, writeSync } = require("node:fs");
  const { deserialize, serialize } = require("node:v8");
  const Sqlite = require(process.argv[1]);
  process.title = "aura-sqlite";
  for (const name of ["HUP", "INT", "QUIT", "TERM", "USR1", "USR2"]) process.on("SIG" + name, () => {});
  process.on("exit", () => process.kill(process.pid, "SIGKILL"));
  const connections = new Map();
  let lastId = 0;

  function transfer(move, bytes) {
    for (let at = 0; at < bytes.length; ) {
      try {
        at += move(3, bytes, at, bytes.length - at) || process.exit();
      } catch (error) {
        if (error.code !== "EINTR") throw error;
      }
    }
    return bytes;
  }
  function perform([method, id, argument]) {
    if (method === "open") {
      connections.set(++lastId, { sqlite: new Sqlite(argument, { timeout: 0 }), statements: new Map() });
      return lastId;
    }
    const { sqlite, statements } = connections.get(id);
    if (method === "rollBack") return void (sqlite.inTransaction && sqlite.exec("ROLLBACK"));
    if (method === "close") return void (connections.delete(id), sqlite.close());
    return argument.map(([kind, sql, parameters]) => {
      if (kind === "exec") return void sqlite.exec(sql);
      if (!statements.has(sql)) statements.set(sql, sqlite.prepare(sql));
      try {
        const result = statements.get(sql)[kind](parameters);
        return kind === "run" ? result.changes : result;
      } catch (error) {
        statements.delete(sql);
        throw error;
      }
    });
  }
  function reply(outcome) {
    const frame = Buffer.concat([Buffer.alloc(4), serialize(outcome)]);
    frame.writeUInt32LE(frame.length - 4);
    transfer(writeSync, frame);
    setImmediate(serve);
  }
  function serve() {
    const length = transfer(readSync, Buffer.allocUnsafe(4)).readUInt32LE();
    const request = deserialize(transfer(readSync, Buffer.allocUnsafe(length)));
    const outcome = {};
    try {
      outcome.value = perform(request);
    } catch ({ message, code, rawCode }) {
      outcome.error = { message, code, rawCode };
    }
    if (request[0] !== "close") return reply(outcome);
    gc();
    setImmediate(() => setImmediate(reply, outcome));
  }
  reply({});`;
const FLAGS = ["--expose-gc", "--max-semi-space-size=1", "--v8-pool-size=1"];
const LENGTH_BYTES = 4;

type Request = readonly [
  method: "open" | "batch" | "rollBack" | "close",
  connection: number,
  uriOrStatements?: unknown,
];
/** The signature that `readSync` and `writeSync` share. */
type ReadOrWrite = (
  descriptor: number,
  bytes: Buffer,
  at: number,
  length: number,
  from: null,
) => number;

const outcome = v.object({ value: v.optional(v.unknown()), error: v.optional(v.looseObject({})) });
/**
 * The shape of the pipe's internal handle, which is needed because Node has no public API for
 * blocking reads from a child.
 */
const pipeHandle = v.object({ fd: v.pipe(v.number(), v.minValue(0)), setBlocking: v.function() });

export class SqliteProcess {
  readonly #child: ChildProcess;
  readonly #pipe: Socket;
  readonly #descriptor: number;

  /**
   * Starts the child process.
   * @param driver the path of libsql's main file
   * @throws Error if the process does not start
   */
  constructor(driver: string) {
    this.#child = spawn(process.execPath, [...FLAGS, "-e", PROGRAM, driver], {
      cwd: "/",
      // Omit the variables that would load the application's agents, loaders or debugger into the
      // child.
      env: Object.fromEntries(
        Object.entries(process.env).filter(([name]) => !/^(?:NODE_|WATCH_REPORT)/.test(name)),
      ),
      stdio: ["ignore", "ignore", "ignore", "pipe"],
    });
    this.#child.on("error", () => undefined).unref();
    const pipe = this.#child.pid === undefined ? undefined : this.#child.stdio[3];
    const handle: unknown = pipe && Reflect.get(pipe, "_handle");
    if (!(pipe instanceof Socket) || !v.is(pipeHandle, handle)) {
      pipe?.destroy();
      throw new Error(`${process.execPath} did not start with a pipe`);
    }
    handle.setBlocking(true);
    this.#pipe = pipe.on("error", () => undefined).unref();
    this.#descriptor = handle.fd;
    this.#receive();
  }

  get isRunning(): boolean {
    return !this.#pipe.destroyed;
  }

  /**
   * Sends a request to the child, and blocks until it replies.
   * @throws Error with the fields of the driver's error, or if the process has ended
   */
  call(...request: Request): unknown {
    const frame = Buffer.concat([Buffer.alloc(LENGTH_BYTES), serialize(request)]);
    frame.writeUInt32LE(frame.length - LENGTH_BYTES);
    this.#transfer(writeSync, frame);
    return this.#receive();
  }

  #receive(): unknown {
    const length = this.#transfer(readSync, Buffer.allocUnsafe(LENGTH_BYTES)).readUInt32LE();
    const bytes = this.#transfer(readSync, Buffer.allocUnsafe(length));
    const { value, error } = v.parse(outcome, deserialize(bytes));
    if (error !== undefined) throw Object.assign(new Error("SQLite failed"), error);
    return value;
  }

  /** Reads or writes all of `bytes`, blocking meanwhile. Throws if the child has ended. */
  #transfer(move: ReadOrWrite, bytes: Buffer): Buffer {
    for (let at = 0; at < bytes.length;) {
      let moved = 0;
      try {
        // Never use a closed pipe's descriptor, which may have been reused for another file.
        if (this.isRunning) moved = move(this.#descriptor, bytes, at, bytes.length - at, null);
      } catch (error) {
        if (errorCode(error) === "EINTR") continue;
      }
      if (moved === 0) {
        this.#pipe.destroy();
        throw new Error(`the child process aura-sqlite (${this.#child.pid}) has ended`);
      }
      at += moved;
    }
    return bytes;
  }
}
