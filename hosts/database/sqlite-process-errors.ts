/** Explains why SQLite's child process (see sqlite-process.ts) did not start, or has ended. */
import type { ChildProcess } from "node:child_process";
import { basename } from "node:path";
import type { Fault } from "../../dsl/errors/file-error.ts";
import { recogniseCopies } from "../../dsl/support/across-copies.ts";
import { errorMessage } from "../../dsl/support/built-ins.ts";
import { errorCode } from "../../runtime/platform/node-host.ts";

const MAX_OUTPUT_LENGTH = 300;
/** The hosts that have Node's API, by their keys in `process.versions`. */
const OTHER_HOSTS = { bun: "Bun", deno: "Deno", electron: "Electron", nw: "NW.js" } as const;

const FREE_PROCESSES = "Raise the limit on processes and threads (ulimit -u, or the container's)";
/** The advice for a failure, matched against its error code. */
const ADVICE: readonly (readonly [codes: RegExp, todo: string])[] = [
  [/^EMFILE$/, "Too many files are open. Raise the limit with ulimit -n"],
  [/^ENFILE$/, "Too many files are open. Raise the system's limit"],
  [/^(?:EAGAIN|ETIMEDOUT)$/, `${FREE_PROCESSES}, or reduce the load`],
  [/^ENOMEM$/, "Free some memory"],
  [/^ENOENT$/, "That file is missing. Restart this program from a complete installation"],
  [/^(?:EACCES|EPERM)$/, "Allow this program to use that file, and to start processes"],
  [/^ERR_ACCESS_DENIED$/, "Node's permission model forbids it. Pass --allow-child-process"],
  [/^MODULE_NOT_FOUND$/, "Install libsql with its dependencies, and mark it external in a bundle"],
  [/^NOT_NODE$/, "Run this program with an executable of Node.js that is named node"],
  [/^SIGKILL$/, "Check whether the system is out of memory, or another program kills it"],
];

/**
 * The error for a child process that is not running. Node reports the cause in a later iteration of
 * the event loop, so only `fault` has it.
 */
export class ChildFailure extends Error {
  static {
    recogniseCopies(this, "ChildFailure");
  }

  readonly fault: Promise<Fault>;

  /** @param cause an error, or a promise of one */
  constructor(event: string, cause: unknown) {
    super(`the child process aura-sqlite ${event}`);
    this.fault = Promise.resolve(cause).then((error) => ({
      what: `${this.message}: ${errorMessage(error).split("\n", 1).join()}`,
      todo:
        ADVICE.find(([codes]) => codes.test(errorCode(error)))?.[1] ??
        "Check this program's installation and its resource limits",
    }));
  }
}

export function notStarted(cause: unknown): ChildFailure {
  return new ChildFailure("did not start", cause);
}

/** Resolves once a child is reaped, to the error of its spawn or to one that describes its exit. */
export function endOf(child: ChildProcess): Promise<Error> {
  let output = "";
  child.stderr
    ?.on("error", () => undefined)
    .on(
      "data",
      (chunk: Buffer) => (output = `${output}${String(chunk)}`.slice(0, MAX_OUTPUT_LENGTH)),
    );
  return new Promise((resolve) => {
    child.on("error", resolve).on("close", (status, signal) => {
      const how = signal === null ? `it exited with code ${status}` : `it got ${signal}`;
      const said = output.replaceAll(/\s+/g, " ").trim();
      resolve(coded(said === "" ? how : `${how}, and printed "${said}"`, signal ?? ""));
    });
  });
}

/** Throws unless `process.execPath` is plain Node. Any other might start the application again. */
export function requireNode(): void {
  const host = Object.entries(OTHER_HOSTS).find(([key]) => key in process.versions)?.[1];
  if (host !== undefined) throw coded(`this program runs in ${host}`, "NOT_NODE");
  if ("pkg" in process || process.getBuiltinModule("node:sea").isSea())
    throw coded("this program is a single executable", "NOT_NODE");
  if (!/^node(?:js)?[-\d.]*$/.test(basename(process.execPath)))
    throw coded(`the executable ${process.execPath} may be a packaged application`, "NOT_NODE");
}

function coded(message: string, code: string): Error {
  return Object.assign(new Error(message), { code });
}
