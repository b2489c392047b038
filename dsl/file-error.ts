/** Explains a failure of the file system. It is here because both the generator and the runtime use it. */
import { ProtocolError } from "./errors.ts";
import type { ProtocolErrorInit } from "./errors.ts";
import { FAULTS } from "./file-faults.ts";

export type Fault = Pick<ProtocolErrorInit, "what" | "todo">;

/** The cause and remedy of what a file operation threw. An unknown error is described by its own message. */
export function fileFault(error: unknown): Fault {
  const code = field(error, "code");
  const [what, todo] = FAULTS[code + field(error, "syscall")] ??
    FAULTS[code] ?? [
      field(error, "message") || String(error),
      "Check the disk and its free space, then try again",
    ];
  return { what, todo };
}

/**
 * The error for a failed file operation. A `ProtocolError` is returned as it is.
 *
 * @param failed what could not be done, with the path: `${path} cannot be read`
 */
export function fileError(
  code: "Storage" | "InvalidInput",
  failed: string,
  cause: unknown,
): ProtocolError {
  if (cause instanceof ProtocolError) return cause;
  const { what, todo } = fileFault(cause);
  // The fault may be at a file inside the folder that `failed` names.
  const path = field(cause, "dest") || field(cause, "path");
  const at = failed.includes(path.replace(/.*[\\/]/, "")) ? "" : `${path}: `;
  return new ProtocolError({ code, what: `${failed}: ${at}${what}`, todo, cause });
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
        if (field(cause, "code") !== "EEXIST") throw cause;
      }
    }
    throw error;
  }
}

function field(error: unknown, name: string): string {
  const value: unknown = Reflect.get(new Object(error), name);
  return typeof value === "string" ? value : "";
}
