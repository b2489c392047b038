/**
 * Resolves one use of a name to the code that it reaches. For example, `config.fee` reaches that
 * property, and not the rest of `config`.
 */
import { ts } from "ts-morph";
import { reachedVia } from "./graph.ts";
import type { Binding, FollowedImport, ModuleGraph } from "./graph.ts";
import {
  accessOn,
  hasModifier,
  isReference,
  keyOf,
  nodesIn,
  specifierOf,
  unwrapped,
  wrapped,
} from "./syntax.ts";
import type { Access } from "./syntax.ts";

/** The user code that one use of a top-level name reaches. */
export interface CodeTarget {
  readonly kind: "code";
  readonly declaration: ts.Node;
  readonly name: string;
  /** The declaration, or the only member of it that is used. */
  readonly part: ts.Node;
  /**
   * The key of the declaration's member that holds the used code (`part`), such as `fee` for
   * `config.fee`.
   */
  readonly member: string | undefined;
  /** The expression that stands for the declaration: `x`, or `namespace.x`. */
  readonly use: ts.Node;
  readonly via?: readonly FollowedImport[];
}

export type Target = CodeTarget | Extract<Binding, { readonly kind: "library" }>;

/**
 * Returns the declarations and library exports that `node` refers to, if it is a top-level name or
 * loads a module.
 */
export function targetsOf(node: ts.Node, graph: ModuleGraph): readonly Target[] {
  const specifier = specifierOf(node);
  const loaded =
    specifier === undefined ? [] : graph.imported(node.getSourceFile(), specifier, "*");
  const bindings = isReference(node) ? graph.bindingsOf(node) : loaded;
  return bindings.flatMap((binding) => follow(binding, node, graph, []));
}

/**
 * Resolves `binding` to targets. A namespace import stands for the exports that `use` reads, or for
 * all of them if that is unknown.
 */
function follow(
  binding: Binding,
  use: ts.Node,
  graph: ModuleGraph,
  visitedModules: readonly ts.SourceFile[],
): readonly Target[] {
  if (binding.kind === "library") return [binding];
  if (binding.kind === "code") {
    return partsOf(binding.declaration, use, graph).map((part) => ({ ...binding, ...part, use }));
  }
  const { file, via = [] } = binding;
  const exported = (key: string) => graph.exported(file, key).map((each) => reachedVia(via, each));
  // Do not narrow a dynamic import by its member: `import("…").then` belongs to the promise, not
  // the module.
  const members = ts.isCallExpression(use) ? undefined : membersUsed(use);
  if (members !== undefined) {
    return members.flatMap(({ key, node }) =>
      exported(key).flatMap((each) => follow(each, node, graph, visitedModules)),
    );
  }
  if (visitedModules.includes(file)) return [];
  return graph.exportNames(file).flatMap((key) =>
    exported(key)
      .flatMap((each) => follow(each, use, graph, [...visitedModules, file]))
      .map((target) => ({ ...target, name: `${key}.${target.name}` })),
  );
}

/** The members that `use.a` or `const { a, b } = use` reads; `undefined` if it may read any. */
function membersUsed(use: ts.Node): readonly (Access & { readonly key: string })[] | undefined {
  const access = accessOn(use);
  if (access?.key !== undefined) return [{ node: access.node, key: access.key }];
  const { parent } = wrapped(use);
  if (!ts.isVariableDeclaration(parent) || !ts.isObjectBindingPattern(parent.name))
    return undefined;
  const members = parent.name.elements.flatMap((node) => {
    const key =
      node.dotDotDotToken === undefined ? keyOf(node.propertyName ?? node.name) : undefined;
    return key === undefined ? [] : [{ node, key }];
  });
  return members.length === parent.name.elements.length ? members : undefined;
}

type Part = Pick<CodeTarget, "part" | "member">;

/**
 * Narrows the declaration `whole` to the members that `use` reads, where they are independent of
 * the rest.
 */
function partsOf(whole: ts.Node, use: ts.Node, graph: ModuleGraph): readonly Part[] {
  const all: readonly Part[] = [{ part: whole, member: undefined }];
  const members = membersOf(whole);
  // A spread or a computed key can override any member.
  if (members.length === 0 || members.some(({ name }) => keyOf(name) === undefined)) return all;
  const parts = membersUsed(use)?.flatMap(({ key, node }) => {
    const [member, duplicate] = members.filter(({ name }) => keyOf(name) === key);
    if (member === undefined || duplicate !== undefined || usesThis(member, graph)) return all;
    return partsOf(member, node, graph).map(({ part }) => ({ part, member: key }));
  });
  return parts ?? all;
}

/** The properties of a declared object literal, or the static members of a class. */
function membersOf(declaration: ts.Node): readonly ts.NamedDeclaration[] {
  if (ts.isClassDeclaration(declaration)) {
    return declaration.members.filter(
      (each) =>
        ts.isClassStaticBlockDeclaration(each) || hasModifier(each, ts.SyntaxKind.StaticKeyword),
    );
  }
  const value = valueOf(declaration);
  return value !== undefined && ts.isObjectLiteralExpression(value) ? value.properties : [];
}

/** The expression that a variable, a property or a default export is initialised with. */
export function valueOf(declaration: ts.Node): ts.Node | undefined {
  if (ts.isShorthandPropertyAssignment(declaration)) return declaration.name;
  if (ts.isExportAssignment(declaration)) return withoutObjectFreeze(declaration.expression);
  const isPlain =
    ts.isPropertyAssignment(declaration) ||
    (ts.isVariableDeclaration(declaration) && ts.isIdentifier(declaration.name));
  return isPlain
    ? declaration.initializer && withoutObjectFreeze(declaration.initializer)
    : undefined;
}

function withoutObjectFreeze(expression: ts.Node): ts.Node {
  const value = unwrapped(expression);
  if (!ts.isCallExpression(value) || calleeName(value) !== "Object.freeze") return value;
  return unwrapped(value.arguments[0] ?? value);
}

/**
 * Returns `"a.b"` for a method call `a.b(…)`, `".b"` if the receiver is not a name, and `""` for
 * any other call.
 */
export function calleeName(call: ts.CallExpression): string {
  const callee = unwrapped(call.expression);
  if (!ts.isPropertyAccessExpression(callee)) return "";
  return `${keyOf(unwrapped(callee.expression)) ?? ""}.${callee.name.text}`;
}

/**
 * Returns whether an object's member, or a function that it names, can reach the other members
 * through `this` or `super`.
 */
function usesThis(member: ts.Node, graph: ModuleGraph): boolean {
  const value = valueOf(member);
  const named = value !== undefined && isReference(value) ? graph.bindingsOf(value) : [];
  return [member, ...named.flatMap((each) => (each.kind === "code" ? each.declaration : []))]
    .flatMap(nodesIn)
    .some(({ kind }) => kind === ts.SyntaxKind.ThisKeyword || kind === ts.SyntaxKind.SuperKeyword);
}
