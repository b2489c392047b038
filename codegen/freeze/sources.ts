/** Collects the user's files that a protocol needs to compile and run. */
import { posix } from "node:path";
import { ts } from "ts-morph";
import type { Resolution, Resolver } from "../reach/resolve.ts";
import { isSpecifier, specifierOf } from "../reach/syntax.ts";
import { onDisk, readSource } from "../files/text-file.ts";

export interface Import {
  readonly specifier: ts.StringLiteralLike;
  readonly target: Resolution;
}

export interface Source {
  readonly path: string;
  readonly text: string;
  /** The file's imports in source order, including type imports. */
  readonly imports: readonly Import[];
  /**
   * True if the file may find other files by its own location or by computed names, which copying
   * could break.
   */
  readonly usesLocation: boolean;
}

/**
 * Returns the entry files and all user files that they import transitively, with their declaration
 * files. An imported file for which `isShared` holds is neither included nor followed.
 */
export function sourcesFrom(
  entries: readonly string[],
  resolver: Resolver,
  isShared: (path: string) => boolean,
): readonly Source[] {
  const paths = new Set(entries);
  const sources: Source[] = [];
  for (const path of paths) {
    const source = readImports(path, resolver);
    sources.push(source);
    for (const { target } of source.imports) {
      if (target.kind !== "own" || isShared(target.path)) continue;
      paths.add(target.path).add(target.types ?? target.path);
    }
  }
  return sources;
}

function readImports(path: string, resolver: Resolver): Source {
  const text = onDisk(path, () => readSource(path));
  const imports: Import[] = [];
  let usesLocation = false;
  const visit = (node: ts.Node): void => {
    if (ts.isStringLiteralLike(node) && isSpecifier(node)) {
      imports.push({ specifier: node, target: resolver.resolve(node.text, path) });
    }
    usesLocation ||= dependsOnLocation(node);
    node.forEachChild(visit);
  };
  visit(ts.createSourceFile(path, text, ts.ScriptTarget.Latest, true));
  return { path, text, imports, usesLocation };
}

function dependsOnLocation(node: ts.Node): boolean {
  if (ts.isMetaProperty(node)) return node.keywordToken === ts.SyntaxKind.ImportKeyword;
  if (node.kind === ts.SyntaxKind.ImportKeyword) return specifierOf(node.parent) === undefined;
  return ts.isIdentifier(node) && /^__(?:dir|file)name$/.test(node.text);
}

/** Whether `path` is `folder` or lies below it. */
export function isWithin(folder: string, path: string): boolean {
  return posix.relative(folder, path).split("/")[0] !== "..";
}
