/**
 * Reads users' text files in UTF-8 or UTF-16 with any line ends, and reports the real cause if one
 * cannot be read.
 */
import { isUtf8 } from "node:buffer";
import { accessSync, constants, lstatSync, mkdirSync, readFileSync, statSync } from "node:fs";
import { relative, resolve } from "node:path";
import { getBOMEncoding } from "@exodus/bytes/encoding-browser.js";
import { isError } from "../../dsl/support/built-ins.ts";
import { decodeText } from "./decode-text.ts";
import { asInput } from "./inputs.ts";
import { ProtocolError } from "../../dsl/errors/errors.ts";
import { fileError, fileFault, makeFolders } from "../../dsl/errors/file-error.ts";
import type { Fault } from "../../dsl/errors/file-error.ts";

const BROKEN_LINK = "it is a link that leads nowhere";

/** Reads a TypeScript source file. As in the compiler, a malformed byte becomes U+FFFD. */
export function readSource(path: string): string {
  return decodeText(asInput(path, (each) => readFileSync(each)));
}

/** Reads a source that was just listed. The text is empty if another tool has removed it since. */
export function readListedSource(path: string): string {
  try {
    return readSource(path);
  } catch (error) {
    if (
      isError(error) &&
      "code" in error &&
      ["ENOENT", "ENOTDIR", "EISDIR"].includes(String(error.code))
    )
      return "";
    throw error;
  }
}

/**
 * Returns the fault if `path` names a folder or nothing, and otherwise `undefined`.
 * @param todo the advice if the path names nothing, or a folder
 */
function whyNoFile(path: string, todo: string): Fault | undefined {
  try {
    const found = statSync(path, { throwIfNoEntry: false });
    if (found !== undefined)
      return found.isDirectory() ? { what: "it is a folder", todo } : undefined;
    const isLink = lstatSync(path, { throwIfNoEntry: false }) !== undefined;
    return { what: isLink ? BROKEN_LINK : "there is no such file", todo };
  } catch (error) {
    return fileFault(error);
  }
}

/** Returns the text of a file, or the reason why it cannot be read. */
export function readText(path: string): string | Fault {
  const todo = "Name a text file that can be read";
  let bytes: Uint8Array;
  try {
    bytes = readFileSync(path);
  } catch (error) {
    return whyNoFile(path, todo) ?? fileFault(error);
  }
  const text = decodeText(bytes);
  if (text.includes("\0"))
    return {
      what: "the file is not text, or is UTF-16 without a byte order mark",
      todo: "Name a text file, saved as UTF-8",
    };
  // Decoding replaces each malformed sequence, but a file can also contain that character itself.
  const isUtf16 = getBOMEncoding(bytes)?.startsWith("utf-16") === true;
  if (text.includes("\uFFFD") && !isUtf16 && !isUtf8(bytes))
    return { what: "the file has bytes that are not valid text", todo: "Save it as UTF-8" };
  return text;
}

/**
 * Returns the text of `file`, which is relative to `cwd`.
 * @throws ProtocolError `InvalidInput`, naming the file and the cause
 */
export function requireText(file: string, cwd: string): string {
  const text = readText(resolve(cwd, file));
  if (typeof text === "string") return text;
  throw new ProtocolError({
    code: "InvalidInput",
    what: `${file || "."}: ${text.what}`,
    todo: text.todo,
  });
}

/**
 * Runs a file operation, and turns its failure into a `ProtocolError` that names `path` and the
 * cause.
 */
export function onDisk<T>(path: string, act: () => T): T {
  try {
    return act();
  } catch (cause) {
    throw fileError("InvalidInput", `${path} cannot be read or written`, cause);
  }
}

/**
 * Returns whether a path that the user gave is a file or a folder, or `undefined` if it does not
 * exist.
 * @throws ProtocolError `InvalidInput` if it cannot be read, with the cause
 */
export function lookUp(name: string, cwd: string): "file" | "folder" | undefined {
  const path = resolve(cwd, name);
  try {
    const found = statSync(path, { throwIfNoEntry: false });
    if (found !== undefined) {
      accessSync(path, constants.R_OK | (found.isDirectory() ? constants.X_OK : 0));
      return found.isDirectory() ? "folder" : "file";
    }
    if (lstatSync(path, { throwIfNoEntry: false }) === undefined) return undefined;
  } catch (cause) {
    throw fileError("InvalidInput", `${name} cannot be read`, cause);
  }
  const what = `${name} cannot be read: ${BROKEN_LINK}`;
  throw new ProtocolError({ code: "InvalidInput", what, todo: "Correct the link or the path" });
}

export function makeFolder(path: string): void {
  makeFolders(mkdirSync, path, 0o777);
}

export function isFileError(error: unknown): error is Error & { readonly path: string } {
  return isError(error) && "syscall" in error && "path" in error && typeof error.path === "string";
}

/**
 * Turns a file system error into a `ProtocolError`, for files that the user did not name, such as
 * imports. Other errors are returned unchanged.
 */
export function explainedFileError(error: unknown, cwd: string): unknown {
  if (!isFileError(error)) return error;
  return fileError(
    "InvalidInput",
    `${relative(cwd, error.path) || "."} cannot be read or written`,
    error,
  );
}
