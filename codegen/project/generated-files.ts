/** Finds the files that the generator has written in a project. A comment in each names its source. */
import { existsSync, readdirSync, realpathSync } from "node:fs";
import type { Dirent } from "node:fs";
import { basename, join } from "node:path";
import { isError } from "../../dsl/support/built-ins.ts";
import { instanceNames } from "./instance-search.ts";
import { generatedFolder } from "../read/source.ts";
import { readListedSource, readSource } from "../files/text-file.ts";
import { FileMemo } from "../files/inputs.ts";
import { generatedMark, sourceLine } from "../files/generated-mark.ts";

const namedSources = new FileMemo((path) => sourceLine.exec(readListedSource(path))?.[1]);

/** A generated file, and the source that it names. */
interface Generated {
  readonly path: string;
  readonly source: string;
}

/**
 * Returns the generated TypeScript files of the sources in `folder`, without their compiled output.
 */
export function generatedIn(folder: string): readonly Generated[] {
  return generatedAmong(folder, () => true);
}

/** Like {@link generatedIn}, but reads only the files whose path is selected. */
export function generatedAmong(
  folder: string,
  isSelected: (path: string) => boolean,
): readonly Generated[] {
  const scripts = join(folder, generatedFolder);
  return filesIn(scripts)
    .filter(isTypeScript)
    .flatMap((name) => {
      const path = join(scripts, name);
      const source = isSelected(path) ? namedSources.of(path) : undefined;
      return source === undefined ? [] : [{ path, source: join(folder, basename(source)) }];
    });
}

/**
 * Returns the source files from which `folder`'s scripts were generated. If a source is missing it
 * may have been renamed, so every file in `folder` that declares a choreography is then included.
 */
export function sourcesIn(folder: string): readonly string[] {
  const sources = [...new Set(generatedIn(folder).map(({ source }) => source))];
  if (sources.every(existsSync)) return sources;
  return filesIn(folder)
    .map((name) => join(folder, name))
    .filter(
      (path) =>
        sources.includes(path) ||
        (/(?<!\.d)\.[cm]?tsx?$/.test(path) &&
          (/=\s*(?:\w+\.)?choreography\(/.test(readListedSource(path)) ||
            instanceNames(path, readListedSource(path)).length > 0)),
    );
}

/**
 * Returns the names of the protocols generated in `folder` from files other than `sources`, if
 * those files still declare them.
 */
export function protocolsOfOthers(folder: string, sources: readonly string[]): readonly string[] {
  const protocols = generatedAmong(folder, (path) => path.endsWith(".protocol.ts"));
  return protocols.flatMap(({ path, source }) => {
    if (sources.includes(source) || !existsSync(source)) return [];
    // Compare real paths, since two spellings can name one file on a case-insensitive file system.
    if (sources.some((each) => realpathSync.native(each) === realpathSync.native(source)))
      return [];
    const declared = [
      ...readSource(source).matchAll(/=\s*(?:\w+\.)?choreography\(\s*["'`]([^"'`]+)/g),
    ];
    const name = basename(path, ".protocol.ts");
    const isDeclared =
      declared.some(([, each]) => each === name) ||
      (!name.includes(".") && instanceNames(source, readSource(source)).includes(name));
    return isDeclared ? name : [];
  });
}

/** Returns whether `path` holds text that the generator did not write. */
export function isHandWritten(path: string): boolean {
  const text = existsSync(path) ? readSource(path).trim() : "";
  return text !== "" && !text.includes(generatedMark);
}

function filesIn(folder: string): readonly string[] {
  return entriesOf(folder).flatMap((entry) => (entry.isFile() ? entry.name : []));
}

/**
 * Lists a folder. The result is empty if the folder is missing or unreadable, like a database's
 * volume that another user owns.
 */
export function entriesOf(folder: string): Dirent[] {
  try {
    return readdirSync(folder, { withFileTypes: true });
  } catch (error) {
    const code = isError(error) && "code" in error ? String(error.code) : "";
    if (["ENOENT", "ENOTDIR", "ELOOP", "EACCES", "EPERM"].includes(code)) return [];
    throw error;
  }
}

/** Returns whether `name` is a `.ts` file other than a declaration file. */
export function isTypeScript(name: string): boolean {
  return /(?<!\.d)\.ts$/.test(name);
}
