/**
 * A cache of facts about a project's source files, found by text search. A file is read again only
 * after it has changed.
 */
import { existsSync, statSync } from "node:fs";
import { dirname, resolve } from "node:path";
import { declaresChoreography } from "../project/search.ts";
import { readText } from "../files/text-file.ts";
import type { SourceLocation } from "../../dsl/errors/errors.ts";

export interface SourceFacts {
  readonly path: string;
  /** The file's fingerprint when it was read. */
  readonly stamp: string;
  readonly declaresChoreography: boolean;
  /** True if the file contains the word `serve`, and so may run a role on a server. */
  readonly mayServe: boolean;
  /**
   * The folders of the choreographies whose generated modules this file imports by a relative path.
   */
  readonly importsFrom: readonly string[];
}

/**
 * Returns a fingerprint of a file's metadata, which changes when the file is written, replaced or
 * deleted.
 */
export function fileFingerprint(path: string): string {
  if (!existsSync(path)) return "";
  const found = statSync(path, { throwIfNoEntry: false });
  return `${found?.ino} ${found?.mtimeMs} ${found?.ctimeMs} ${found?.size}`;
}

export class SourceIndex {
  readonly #known = new Map<string, SourceFacts>();

  factsOf(path: string): SourceFacts {
    const known = this.#known.get(path);
    const stamp = fileFingerprint(path);
    if (known?.stamp === stamp) return known;
    const read = readText(path);
    const text = typeof read === "string" ? read : "";
    const isJsOrTs = /\.[cm]?[jt]sx?$/.test(path);
    const imports = text.matchAll(/["'](\.[^"'\n]*)\/generated\/[^"'\n/]+["']/g);
    const facts = {
      path,
      stamp,
      declaresChoreography: declaresChoreography(path, text),
      mayServe: isJsOrTs && /\bserve\b/.test(text),
      importsFrom: [...imports].map(([, folder = ""]) => resolve(dirname(path), folder)),
    };
    this.#known.set(path, facts);
    return facts;
  }
}

export function lineAt({ file, line }: SourceLocation): string {
  const text = readText(file);
  return typeof text === "string" ? (text.split(/\r?\n/)[line - 1] ?? "") : "";
}
