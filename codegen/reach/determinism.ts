/**
 * Finds nondeterminism in code that every device runs: clocks, randomness, platform APIs and
 * mutable module state.
 */
import { ts } from "ts-morph";
import { describeAmbientUse, isPureNodeExport, describeLocaleDependence } from "./ambient.ts";
import type { ModuleGraph } from "./graph.ts";
import { mutationsIn } from "./mutations.ts";
import { scopeOf } from "./scope.ts";
import { accessOn, childrenOf, isReference, keyOf, topLevelOf } from "./syntax.ts";
import { calleeName, targetsOf, valueOf } from "./targets.ts";
import type { Target } from "./targets.ts";

/**
 * A piece of code that can behave differently on two devices. `what` describes it for the error
 * message.
 */
export interface Nondeterminism {
  readonly node: ts.Node;
  /** The name of the top-level declaration that contains `node`. */
  readonly user: string | undefined;
  readonly what: string;
}

/**
 * Returns the first source of nondeterminism in `code` or in the user code that it reaches,
 * skipping exempt nodes.
 */
export function findNondeterminism(
  code: ts.Node,
  graph: ModuleGraph,
  isExempt: (node: ts.Node) => boolean = () => false,
): Nondeterminism | undefined {
  return new NondeterminismSearch(graph, isExempt).from(code);
}

/**
 * Walks the same code as `findNondeterminism`, but returns the first node for which `describeMatch`
 * gives a description.
 */
export function findMatchingCause(
  code: ts.Node,
  graph: ModuleGraph,
  describeMatch: (node: ts.Node) => string | undefined,
): Nondeterminism | undefined {
  return new NondeterminismSearch(graph, () => false, describeMatch).from(code);
}

class NondeterminismSearch {
  readonly #graph: ModuleGraph;
  readonly #isExempt: (node: ts.Node) => boolean;
  readonly #describeMatch: ((node: ts.Node) => string | undefined) | undefined;
  readonly #seen = new Set<ts.Node>();
  /**
   * The names that the reached code mentions, plus the methods that JavaScript calls implicitly. A
   * class method is searched only once its name is here. `undefined` stands for a computed name, so
   * those methods are always searched.
   */
  readonly #mentioned = new Set([undefined, "toString", "toJSON", "valueOf", "then", "next"]);
  /** The class methods whose search is postponed until the reached code mentions their name. */
  readonly #methods: ts.MethodDeclaration[] = [];

  constructor(
    graph: ModuleGraph,
    isExempt: (node: ts.Node) => boolean,
    describeMatch?: (node: ts.Node) => string | undefined,
  ) {
    this.#describeMatch = describeMatch;
    this.#isExempt = isExempt;
    this.#graph = graph;
  }

  from(code: ts.Node): Nondeterminism | undefined {
    for (let next: ts.Node | undefined = code; next !== undefined;) {
      const found = this.#visit(next);
      if (found !== undefined) return found;
      next = this.#methods.find((method) => !this.#seen.has(method) && this.#isCalled(method));
    }
    return undefined;
  }

  #isCalled({ name }: ts.MethodDeclaration): boolean {
    return this.#mentioned.has(keyOf(name));
  }

  #visit(node: ts.Node): Nondeterminism | undefined {
    if (this.#seen.has(node)) return undefined;
    if (ts.isMethodDeclaration(node) && ts.isClassLike(node.parent) && !this.#isCalled(node)) {
      this.#methods.push(node);
      return undefined;
    }
    this.#seen.add(node);
    this.#mentioned.add(keyOf(node));
    if (isLogging(node) || this.#isExempt(node)) return undefined;
    const targets = targetsOf(node, this.#graph).filter((target) => !hasDeterministicTag(target));
    const causes = this.#describeMatch
      ? [this.#describeMatch(node)]
      : [causeAt(node), ...targets.map((target) => this.#causeIn(target, node))];
    const what = causes.find((cause) => cause !== undefined);
    if (what !== undefined) return { node, what, user: enclosingDeclarationName(node) };
    const reached = targets.flatMap((target) =>
      target.kind === "code" ? [target.part, ...mutationsIn(this.#graph).writers(target)] : [],
    );
    // Skip a target that is a whole CommonJS file, since most of it may be unrelated to the export
    // that is used.
    for (const next of [...reached.filter((each) => !ts.isSourceFile(each)), ...childrenOf(node)]) {
      const found = this.#visit(next);
      if (found !== undefined) return found;
    }
    return undefined;
  }

  /**
   * Describes why using `target` is nondeterministic, as with an impure Node export or mutable
   * module state, or returns `undefined`.
   */
  #causeIn(target: Target, use: ts.Node): string | undefined {
    if (target.kind === "library") {
      const { module, name } = target;
      const used = name === "*" || name === "default" ? accessOn(use)?.key : name;
      const isAmbient = module.startsWith("node:") && !isPureNodeExport(module, used);
      return isAmbient ? `'${use.getText()}' of ${module}` : undefined;
    }
    const name = target.use.getText();
    const value = valueOf(target.declaration);
    const isStatefulRegExp =
      value !== undefined && ts.isRegularExpressionLiteral(value) && /[gy]\w*$/.test(value.text);
    if (isStatefulRegExp && /^(?:test|exec)$/.test(accessOn(target.use)?.key ?? "")) {
      return `'${name}', which keeps its position between matches (lastIndex)`;
    }
    return mutationsIn(this.#graph).isState(target)
      ? `'${name}', which its module changes`
      : undefined;
  }
}

/**
 * Describes why `node` itself is nondeterministic, as with a clock or a locale method, or returns
 * `undefined`.
 */
function causeAt(node: ts.Node): string | undefined {
  if (ts.isCallExpression(node) && node.expression.kind === ts.SyntaxKind.ImportKeyword)
    return "import(…)";
  if (!ts.isIdentifier(node)) return undefined;
  const { text, parent } = node;
  if (isReference(node)) return scopeOf(node) === undefined ? describeAmbientUse(node) : undefined;
  return ts.isPropertyAccessExpression(parent) ? describeLocaleDependence(text) : undefined;
}

/**
 * Returns whether `node` only calls a logger, possibly under a condition, and so cannot affect the
 * result.
 */
function isLogging(node: ts.Node): boolean {
  if (ts.isIfStatement(node))
    return node.elseStatement === undefined && isLogging(node.thenStatement);
  if (ts.isBlock(node)) return node.statements.every(isLogging);
  if (ts.isExpressionStatement(node) && ts.isCallExpression(node.expression)) {
    return /^(?:console|log|logger|debug)(?:\.(?!push|add|set)\w+)?$/.test(
      node.expression.expression.getText(),
    );
  }
  return ts.isCallExpression(node) && calleeName(node).startsWith("console.");
}

/**
 * Returns whether the author has exempted `target` with the JSDoc tag `deterministic`, as for a
 * cache or a logger.
 */
function hasDeterministicTag(target: Target): boolean {
  if (target.kind !== "code") return false;
  return [target.declaration, target.part]
    .flatMap((node) => ts.getJSDocTags(node))
    .some(({ tagName }) => tagName.text === "deterministic");
}

function enclosingDeclarationName(node: ts.Node): string | undefined {
  const top = topLevelOf(node);
  const isNamed =
    ts.isVariableDeclaration(top) || ts.isFunctionDeclaration(top) || ts.isClassDeclaration(top);
  return isNamed ? keyOf(top.name) : undefined;
}
