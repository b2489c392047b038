/**
 * Copies the schemas, functions and constants of a choreography's file into a generated module.
 * Importing them would load the whole file, with every role's actions.
 */
import { Node, VariableDeclarationKind } from "ts-morph";
import type { SourceFile } from "ts-morph";
import { graphOf } from "../reach/graph.ts";
import { bindingsOf } from "../reach/scope.ts";
import { isStateless } from "../reach/stateless.ts";
import type { SourceChoreography } from "../read/choreography.ts";
import { ownEvents } from "../read/own-events.ts";
import {
  exportNameOf,
  identifiersIn,
  importedName,
  dependsOnFileLocation,
} from "../read/source.ts";
import type { ImportedName } from "../read/source.ts";
import { sourceFileOf } from "./role-code.ts";

/** The copied declarations for a generated module, and the imports that it still needs. */
export interface Copies {
  /** The names that must still be imported, including those that the copies use. */
  readonly names: readonly ImportedName[];
  /** The copied declarations in source order, followed by an empty line. */
  readonly lines: readonly string[];
}

/**
 * Replaces the imports in `names` that come from the choreography's file with copies of their
 * declarations. Exported types stay imported, and so do events, which have a generated file of
 * their own. If any declaration cannot be copied, none is, and `names` is returned unchanged.
 * @param taken the names that the generated module declares
 */
export function withCopies(
  names: readonly ImportedName[],
  choreography: SourceChoreography,
  taken: readonly string[],
): Copies {
  const file = sourceFileOf(choreography);
  const events = ownEvents(choreography.global);
  // The module `""` is the choreography's file. An empty `imported` marks a name that the file does
  // not export.
  const needsCopy = ({ module, typeOnly, imported }: ImportedName): boolean =>
    module === "" && (typeOnly ? imported === "" : !events.has(imported));
  const all = [...names];
  const copies = new Map<Node, string>();
  // `all` is a work list: each copy appends the names that it uses, which may need copies too.
  for (const name of all) {
    if (!needsCopy(name)) continue;
    const declarations = topLevel(file, name.local);
    if (declarations.length === 0) return { names, lines: [] };
    for (const declaration of declarations.filter((each) => !copies.has(each))) {
      const text = copyOf(declaration);
      const used = identifiersIn(declaration).flatMap(
        (use) => importedName(use, declaration, (own) => exportNameOf(own) ?? "") ?? [],
      );
      if (text === undefined || used.some(({ local }) => taken.includes(local)))
        return { names, lines: [] };
      copies.set(declaration, text);
      all.push(...used);
    }
  }
  const lines = [...copies]
    .toSorted(([a], [b]) => a.getStart() - b.getStart())
    .map(([, text]) => text);
  const declared = new Set(all.filter(needsCopy).map(({ local }) => local));
  return {
    names: all.filter(({ local }) => !declared.has(local)),
    lines: lines.length === 0 ? [] : [...lines, ""],
  };
}

/**
 * Returns the top-level declarations of `name`. There can be several: overloads, or a value and a
 * type.
 */
function topLevel(file: SourceFile, name: string): readonly Node[] {
  const variables = file
    .getVariableDeclarations()
    .filter(
      (each) => bindingsOf(file.compilerNode).get(name)?.includes(each.compilerNode) === true,
    );
  const functions = file.getFunctions().flatMap((each) => [each, ...each.getOverloads()]);
  const named = [...functions, ...file.getTypeAliases(), ...file.getInterfaces()];
  return [...variables, ...named.filter((each) => each.getName() === name)];
}

/**
 * Returns the source of a copy of `declaration`, or `undefined` if a copy could behave differently
 * from the original.
 */
function copyOf(declaration: Node): string | undefined {
  if (declaration.getDescendants().some(dependsOnFileLocation)) return undefined;
  const text = declaration
    .getText()
    .replace(/^export\s+(?:default\s+)?/, "")
    .replaceAll("\r\n", "\n");
  if (Node.isFunctionDeclaration(declaration)) return text;
  if (Node.isTypeAliasDeclaration(declaration) || Node.isInterfaceDeclaration(declaration))
    return text;
  if (!Node.isVariableDeclaration(declaration)) return undefined;
  const isConstant =
    declaration.getVariableStatement()?.getDeclarationKind() === VariableDeclarationKind.Const;
  const value = declaration.getInitializer()?.compilerNode;
  const isCopiable =
    isConstant && value && isStateless(value, graphOf(declaration.getSourceFile()), false);
  return isCopiable === true ? `const ${text};` : undefined;
}
