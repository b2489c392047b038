/** Reads users' text files the same way whatever their byte order mark, Unicode encoding and line ends. */
import { lstatSync, readFileSync, statSync } from "node:fs";
import { resolve } from "node:path";
import { decodeText } from "./decode-text.ts";
import { ProtocolError } from "../dsl/errors.ts";
import { fileError, fileFault } from "../dsl/file-error.ts";

interface Unreadable {
  readonly what: string;
  readonly todo: string;
}

/** TypeScript source. As in the compiler, a malformed byte becomes U+FFFD. */
export function readSource(path: string): string {
  return decodeText(readFileSync(path));
}

/**
 * Why there is no file at `path`; `undefined` if there is one.
 *
 * @param todo the advice if the path names nothing, or a folder
 */
export function whyNoFile(path: string, todo: string): Unreadable | undefined {
  try {
    const found = statSync(path, { throwIfNoEntry: false });
    if (found !== undefined)
      return found.isDirectory() ? { what: "it is a folder", todo } : undefined;
    const isLink = lstatSync(path, { throwIfNoEntry: false }) !== undefined;
    return { what: isLink ? "it is a link that leads nowhere" : "there is no such file", todo };
  } catch (error) {
    return fileFault(error);
  }
}

/** The text of a file, or why it cannot be read. */
export function readText(path: string): string | Unreadable {
  const todo = "Name a text file that can be read";
  let bytes: Uint8Array;
  try {
    bytes = readFileSync(path);
  } catch (error) {
    return whyNoFile(path, todo) ?? fileFault(error);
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

/** Runs a file operation; a failure names `path` and the cause. */
export function onDisk<T>(path: string, act: () => T): T {
  try {
    return act();
  } catch (cause) {
    throw fileError("InvalidInput", `${path} cannot be read or written`, cause);
  }
}
