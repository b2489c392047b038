/**
 * A choreography's digest (version hash) covers the user code that it imports. This file detects
 * imports whose code cannot be read, such as a workspace package that is not built yet, since the
 * digest would then differ from that of a complete build.
 */
import { ts } from "ts-morph";
import { bindingsOf, scopeOf } from "../reach/scope.ts";
import { accessOn, hasSyntaxError, isReference, specifierOf } from "../reach/syntax.ts";
import type { Target } from "../reach/targets.ts";

export interface UnreadImport {
  /** The first use of the import. */
  readonly use: ts.Node;
  /** The reason for the error, such as `the import "x" does not resolve`. */
  readonly cause: string;
}

/**
 * Returns the reason why the reference `node`, resolved to `targets`, does not lead to the code
 * that will run, or `undefined` if it does.
 */
export function whyUnread(node: ts.Node, targets: readonly Target[]): string | undefined {
  const absent = targets.find((target) => target.kind === "library" && target.isAbsent);
  // An import with a query, such as "./terms.md?raw", is handled by a bundler. No build would make
  // it resolve.
  if (absent?.kind === "library")
    return absent.module.includes("?")
      ? undefined
      : `the import "${absent.module}" does not resolve`;
  // The parser recovers from an error, so a half-written file can still yield a declaration.
  const malformed = targets
    .flatMap(({ via = [] }) => via)
    .find(({ file }) => file !== undefined && hasSyntaxError(file));
  if (malformed !== undefined) return `the import "${malformed.specifier}" has a syntax error`;
  const specifier = specifierOf(node) ?? importSpecifierOf(node);
  if (specifier === undefined) return undefined;
  // Enums are exempt, because a declaration file includes their values.
  const files = targets.flatMap((each) =>
    each.kind === "code" && !ts.findAncestor(each.part, ts.isEnumDeclaration)
      ? each.part.getSourceFile()
      : [],
  );
  // These are signs of an unfinished or outdated build: only declarations, an empty file, or a
  // missing export.
  const isUnbuilt =
    files.some(
      ({ isDeclarationFile, statements }) => isDeclarationFile || statements.length === 0,
    ) ||
    (targets.length === 0 && isReference(node));
  const use = accessOn(node)?.node ?? node;
  return isUnbuilt ? `the import "${specifier}" has no code for ${use.getText()}` : undefined;
}

/** Returns the specifier of the module from which the name `node` is imported. */
function importSpecifierOf(node: ts.Node): string | undefined {
  if (!isReference(node)) return undefined;
  const file = node.getSourceFile();
  const [declaration] = bindingsOf(file).get(node.text) ?? [];
  const statement = ts.findAncestor(declaration, ts.isImportDeclaration);
  return statement !== undefined && scopeOf(node) === file ? specifierOf(statement) : undefined;
}
