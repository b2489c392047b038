/**
 * A cache of facts about a project's source files, found by text search. A file is read again only
 * after it has changed.
 */
import { dirname, resolve } from "node:path";
import { roleSpecifiersIn } from "../check/leaks.ts";
import { declaresChoreography } from "../project/search.ts";
import { Inputs, fileFingerprint } from "../files/inputs.ts";
import { readText } from "../files/text-file.ts";
import type { SourceLocation } from "../../dsl/errors/errors.ts";

export interface SourceFacts {
  readonly path: string;
  /** The file's fingerprint when it was read. */
  readonly stamp: string;
  /** The other files that decide whether a call in this one is a choreography. */
  readonly inputs: Inputs;
  readonly declaresChoreography: boolean;
  /** True if the file contains the word `serve` or `connect`, and so may run a role. */
  readonly mayHost: boolean;
  /**
   * The folders of the choreographies whose generated modules this file imports by a relative path.
   */
  readonly importsFrom: readonly string[];
  /** Its imports of single-role protocol modules, which make a leak into those an error. */
  readonly roleImports: readonly string[];
}

export class SourceIndex {
  readonly #known = new Map<string, SourceFacts>();

  factsOf(path: string): SourceFacts {
    const known = this.#known.get(path);
    const stamp = fileFingerprint(path);
    if (known?.stamp === stamp && !known.inputs.haveChanged()) return known;
    const read = readText(path);
    const text = typeof read === "string" ? read : "";
    const isJsOrTs = /\.[cm]?[jt]sx?$/.test(path);
    const imports = text.matchAll(/["'](\.[^"'\n]*)\/generated\/[^"'\n/]+["']/g);
    const inputs = new Inputs();
    const facts = {
      path,
      stamp,
      inputs,
      declaresChoreography: inputs.record(() => declaresChoreography(path, text)),
      mayHost: isJsOrTs && /\b(?:serve|connect)\b/.test(text),
      roleImports: roleSpecifiersIn(text),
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
