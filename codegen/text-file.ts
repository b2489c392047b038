/** Reads users' text files the same way whatever their byte order mark, Unicode encoding and line ends. */
import { readFileSync } from "node:fs";
import { resolve } from "node:path";
import { decodeText } from "./decode-text.ts";
import { ProtocolError } from "../dsl/errors.ts";

interface Unreadable {
  readonly what: string;
  readonly todo: string;
}

/** TypeScript source. As in the compiler, a malformed byte becomes U+FFFD. */
export function readSource(path: string): string {
  return decodeText(readFileSync(path));
}

/** The text of a file, or why it cannot be read. */
export function readText(path: string): string | Unreadable {
  const todo = "Name a text file that can be read";
  let bytes: Uint8Array;
  try {
    bytes = readFileSync(path);
  } catch (error) {
    return { what: describeFileError(error), todo };
  }
  const loose = decodeText(bytes);
  const isBinary = loose.includes("\0") || (bytes.includes(0) && !/^[\s -~]|^$/.test(loose));
  if (isBinary) return { what: "the file is not text", todo };
  try {
    return decodeText(bytes, { fatal: true });
  } catch {
    return { what: "the file is neither UTF-8 nor UTF-16", todo: "Save it as UTF-8" };
  }
}

/** @throws ProtocolError `InvalidInput`, naming the file and the cause */
export function requireText(file: string, cwd: string): string {
  const text = readText(resolve(cwd, file));
  if (typeof text === "string") return text;
  throw new ProtocolError({ code: "InvalidInput", what: `${file}: ${text.what}`, todo: text.todo });
}

const causes: ReadonlyMap<unknown, string> = new Map([
  ["ENOENT", "there is no such file"],
  ["EISDIR", "it is a folder"],
  ["ENOTDIR", "a part of its path is not a folder"],
  ["EEXIST", "a file is in the way"],
  ["EACCES", "permission is denied"],
  ["EPERM", "permission is denied"],
  ["EROFS", "the file system is read-only"],
  ["ENOSPC", "the disk is full"],
  ["ENAMETOOLONG", "its name is too long"],
]);

function describeFileError(error: unknown): string {
  if (!(error instanceof Error)) return String(error);
  return causes.get("code" in error ? error.code : undefined) ?? error.message;
}

/** Runs a file operation; a failure names `path` and the cause. */
export function onDisk<T>(path: string, act: () => T): T {
  try {
    return act();
  } catch (cause) {
    if (cause instanceof ProtocolError) throw cause;
    throw new ProtocolError({
      code: "InvalidInput",
      what: `${path} cannot be read or written: ${describeFileError(cause)}`,
      todo: "Check the path, and that its folder exists and is writable",
      cause,
    });
  }
}
