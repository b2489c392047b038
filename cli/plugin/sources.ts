/** What a project's sources hold, judged by their text. A file is read again only after it has changed. */
import { existsSync, statSync } from "node:fs";
import { dirname, join, resolve, sep } from "node:path";
import { ts } from "ts-morph";
import { entriesOf } from "../../codegen/generated.ts";
import { readConfig } from "../../codegen/reach/resolve.ts";
import { generatedFolder } from "../../codegen/read/source.ts";
import { readText } from "../../codegen/text-file.ts";
import type { SourceLocation } from "../../dsl/errors.ts";

export interface SourceFacts {
  readonly path: string;
  readonly stamp: string;
  readonly declaresChoreography: boolean;
  readonly mayServe: boolean;
  /** The folders of the choreographies whose generated modules it imports by a relative path. */
  readonly importsFrom: readonly string[];
}

/** Differs after a file is written, replaced or deleted. */
export function stampOf(path: string): string {
  if (!existsSync(path)) return "";
  const found = statSync(path, { throwIfNoEntry: false });
  return `${found?.ino} ${found?.mtimeMs} ${found?.ctimeMs} ${found?.size}`;
}

export class SourceIndex {
  readonly #known = new Map<string, SourceFacts>();

  factsOf(path: string): SourceFacts {
    const [known, stamp] = [this.#known.get(path), stampOf(path)];
    if (known?.stamp === stamp) return known;
    const read = readText(path);
    const text = typeof read === "string" ? read : "";
    const isScript = /\.[cm]?[jt]sx?$/.test(path);
    const imports = text.matchAll(/["'](\.[^"'\n]*)\/generated\/[^"'\n/]+["']/g);
    const facts = {
      path,
      stamp,
      declaresChoreography: isScript && declaresChoreography(path, text),
      mayServe: isScript && /\bserve\b/.test(text),
      importsFrom: [...imports].map(([, folder = ""]) => resolve(dirname(path), folder)),
    };
    this.#known.set(path, facts);
    return facts;
  }
}

function declaresChoreography(path: string, text: string): boolean {
  if (!/\bchoreography\b/.test(text)) return false;
  const alias = /\bchoreography\s+as\s+(\w+)/.exec(text)?.[1] ?? "choreography";
  const opening = String.raw`const\s+[\w$]+[^=;]*=\s*(?:[\w$]+\s*\.\s*)?${alias}\s*\(`;
  if (/\.[cm]?tsx?$/.test(path)) return new RegExp(`^(?:export\\s+)?${opening}`, "m").test(text);
  return new RegExp(`^export\\s+${opening}`, "m").test(text) && !isCompiled(path);
}

/** Compiled JavaScript lies in the compiler's `outDir`, beside its source, or beside compiled scripts. */
function isCompiled(path: string): boolean {
  const config = ts.findConfigFile(dirname(path), existsSync);
  const outDir = config === undefined ? undefined : readConfig(config)?.options.outDir;
  if (outDir !== undefined && path.startsWith(join(outDir, sep))) return true;
  const scripts = entriesOf(join(dirname(path), generatedFolder)).map(({ name }) => name);
  const onlyCompiled = scripts.length > 0 && !scripts.some((name) => name.endsWith(".protocol.ts"));
  return onlyCompiled || existsSync(path.replace(/js(x?)$/, "ts$1"));
}

export function lineAt({ file, line }: SourceLocation): string {
  const text = readText(file);
  return typeof text === "string" ? (text.split(/\r?\n/)[line - 1] ?? "") : "";
}
