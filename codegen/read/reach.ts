/**
 * Resolves the names in a choreography's code statically, following imports only within its own
 * folder. The version hash of script format 1 (the legacy digest) covers exactly that code.
 * `codegen/reach/` follows imports everywhere.
 */
import { posix } from "node:path";
import { Node, SyntaxKind } from "ts-morph";
import type { Identifier, SourceFile } from "ts-morph";
import { exportedDeclaration, moduleFile } from "./modules.ts";
import { declarationOf, generatedFolder } from "./source.ts";

/** Where a name in a choreography's code is declared. */
export type Meaning =
  /** The name is declared in the same file, or in another module of the folder. */
  | { readonly kind: "own"; readonly declaration: Node }
  /** The name is imported from a module that is not analysed. */
  | { readonly kind: "imported"; readonly module: string }
  /** The name is a global, such as `Math`. */
  | { readonly kind: "global" };

/** Resolves `identifier` as a value. Returns `undefined` if it names a member or a type. */
export function meaningOf(identifier: Identifier, folder: string): Meaning | undefined {
  if (!isValue(identifier)) return undefined;
  const declaration = declarationOf(identifier);
  if (declaration === undefined) return { kind: "global" };
  const statement = declaration.getFirstAncestorByKind(SyntaxKind.ImportDeclaration);
  if (statement === undefined) return { kind: "own", declaration };
  const module = statement.getModuleSpecifierValue();
  const file = moduleIn(folder, identifier.getSourceFile(), module);
  const name = importedName(identifier, declaration);
  const found =
    file === undefined || name === undefined ? undefined : exportedDeclaration(file, name);
  return found === undefined ? { kind: "imported", module } : { kind: "own", declaration: found };
}

/** Resolves `specifier` to a source file, provided that it is a code module inside `folder`. */
function moduleIn(folder: string, from: SourceFile, specifier: string): SourceFile | undefined {
  const path = posix.join(posix.dirname(from.getFilePath()), specifier);
  const isData = /\.(?![cm]?[jt]sx?$)\w+$/.test(specifier);
  const isOwn = specifier.startsWith(".") && path.startsWith(`${folder}/`) && !isData;
  return isOwn ? moduleFile(from, specifier) : undefined;
}

/**
 * Returns the exported name that an imported identifier refers to, such as `count` for
 * `parts.count` after `import * as parts`.
 */
function importedName(identifier: Identifier, declaration: Node): string | undefined {
  if (Node.isImportSpecifier(declaration)) return declaration.getName();
  const access = identifier.getParent();
  if (!Node.isNamespaceImport(declaration)) return "default";
  return Node.isPropertyAccessExpression(access) ? access.getName() : undefined;
}

/** Returns `file`, followed by the modules of its folder that it imports transitively. */
export function ownModules(file: SourceFile): readonly SourceFile[] {
  const folder = posix.dirname(file.getFilePath());
  const found = new Set([file]);
  for (const each of found) {
    for (const statement of [...each.getImportDeclarations(), ...each.getExportDeclarations()]) {
      const specifier = statement.getModuleSpecifierValue();
      const module = specifier === undefined ? undefined : moduleIn(folder, each, specifier);
      if (module !== undefined && module.getDirectory().getBaseName() !== generatedFolder) {
        found.add(module);
      }
    }
  }
  return [...found];
}

/**
 * Returns whether `identifier` refers to a value, rather than naming a member, a property or a
 * type.
 */
function isValue(identifier: Identifier): boolean {
  const parent = identifier.getParent();
  if (Node.isPropertyAccessExpression(parent)) return parent.getExpression() === identifier;
  if (Node.isShorthandPropertyAssignment(parent)) return true;
  if (Node.isBindingElement(parent)) return parent.getInitializer() === identifier;
  const { compilerNode } = parent;
  if ("name" in compilerNode && compilerNode.name === identifier.compilerNode) return false;
  return !identifier
    .getAncestors()
    .some((node) => Node.isTypeNode(node) || Node.isTypeAliasDeclaration(node));
}
