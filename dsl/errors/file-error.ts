/**
 * Turns errors of the file system or of a browser's storage into a cause and a remedy. It is in
 * `dsl/` because both the generator and the runtime use it.
 */
import { ProtocolError } from "./errors.ts";
import type { ProtocolErrorInit } from "./errors.ts";

/** The advice for an unrecognized error, whose own message is quoted before it. */
export const UNKNOWN_REMEDY = "Correct that, then try again";

/** A longer text is no path on any system, and is not quoted. */
const MAX_PATH = 32_767;

const CORRECT = "Correct the path";
const MOVE = "Move it away, or use another path";
const GRANT = "Give this user access, or use another path";
const FREE = "Free some space, then try again";

/** The cause and remedy for each of Node's error codes, and each name of a browser's errors. */
const FAULTS: Readonly<Record<string, readonly [what: string, todo: string]>> = {
  ENOENT: ["there is no such file or folder", CORRECT],
  // `ENOENT` from the system call `mkdir`. Folders are created with their parents, so it can only
  // mean a broken link or a missing drive.
  ENOENTmkdir: ["a link or drive on its path leads nowhere", CORRECT],
  EISDIR: ["it is a folder", MOVE],
  ENOTDIR: ["a part of its path is not a folder", CORRECT],
  EEXIST: ["a file is in the way", MOVE],
  ELOOP: ["its symbolic links form a loop", CORRECT],
  ENAMETOOLONG: ["its name is too long", "Use a shorter path"],
  EACCES: ["permission is denied", GRANT],
  EPERM: ["permission is denied", GRANT],
  EROFS: ["the file system is read-only", "Mount it writable, or use another path"],
  ENOSPC: ["the disk is full", FREE],
  EDQUOT: ["the disk quota is used up", FREE],
  EMFILE: ["too many files are open", "Raise the limit with ulimit -n"],
  EIO: ["the disk failed to read or write it", "Check the disk, then try again"],
  ERR_INVALID_ARG_VALUE: ["its path is not valid", CORRECT],
  QuotaExceededError: ["the browser's storage for this site is full", FREE],
  SecurityError: ["the browser denies this page storage", "Allow site data for this site"],
};

/** The cause (`what`) and the remedy (`todo`) of an error. */
export type Fault = Pick<ProtocolErrorInit, "what" | "todo">;

/**
 * Returns the cause and remedy for an error that a file operation threw. An unknown error is
 * described by its own message.
 */
export function fileFault(error: unknown): Fault {
  if (error instanceof ProtocolError) return { what: error.what, todo: error.todo };
  const code = stringField(error, "code") || stringField(error, "name");
  const [what, todo] = FAULTS[code + stringField(error, "syscall")] ??
    FAULTS[code] ?? [stringField(error, "message") || String(error), UNKNOWN_REMEDY];
  return { what, todo };
}

/**
 * Returns a fault's remedy without "then try again", for operations that must not simply be
 * retried.
 */
export function remedyOf({ todo }: Fault): string {
  return todo.replace(/, then try again$/, "");
}

/**
 * Wraps the error of a failed file operation in a `ProtocolError`. One that already is a
 * `ProtocolError` is returned unchanged.
 * @param failed a description of the failure, with the path: `${path} cannot be read`
 */
export function fileError(
  code: "Storage" | "InvalidInput",
  failed: string,
  cause: unknown,
): ProtocolError {
  if (cause instanceof ProtocolError) return cause;
  const { what, todo } = fileFault(cause);
  // The error may concern a file inside the folder that `failed` names. Add its path, unless
  // `failed` already has that file's name.
  const path = stringField(cause, "dest") || stringField(cause, "path");
  const at = failed.includes(path.replace(/^.*[\\/]/, "")) ? "" : `${path}: `;
  const subject = failed.length > MAX_PATH ? "the path cannot be used" : failed;
  return new ProtocolError({ code, what: `${subject}: ${at}${what}`, todo, cause });
}

/**
 * Creates a folder and its parents. Node's recursive `mkdir` reports a read-only or full disk as ENOENT, so the real
 * error is found by repeating it folder by folder.
 *
 * @returns the first folder that was created
 */
export function makeFolders(
  mkdir: (path: string, options: { recursive: boolean; mode: number }) => string | undefined,
  path: string,
  mode: number,
): string | undefined {
  try {
    return mkdir(path, { recursive: true, mode });
  } catch (error) {
    for (const { index } of path.matchAll(/(?<=[^\\/:])(?:[\\/]|$)/g)) {
      try {
        mkdir(path.slice(0, index), { recursive: false, mode });
      } catch (cause) {
        if (stringField(cause, "code") !== "EEXIST") throw cause;
      }
    }
    throw error;
  }
}

function stringField(error: unknown, name: string): string {
  const value: unknown = Reflect.get(new Object(error), name);
  return typeof value === "string" ? value : "";
}
