/**
 * A static analysis of which fields a step's function reads from its context argument, such as
 * `params` and `Bid` in `({ params, Bid }) => …`.
 */
import { ts } from "ts-morph";
import { graphOf } from "../reach/graph.ts";
import type { ModuleGraph } from "../reach/graph.ts";
import { bindingsOf, scopeOf } from "../reach/scope.ts";
import { accessOn, isReference, keyOf, nodesIn, unwrapped, wrapped } from "../reach/syntax.ts";
import { targetsOf, valueOf } from "../reach/targets.ts";
import { expressionOf } from "./source.ts";
import type { SourceCode } from "./source.ts";

export interface Reads {
  /** The name of each field that is read, with one node that reads it. */
  readonly names: ReadonlyMap<string, ts.Node>;
  /** True if the context escapes to code that is not analysed, so that any field may be read. */
  readonly whole: boolean;
  /** Returns the fields that are read from the field `name`, such as `vault` in `keys.vault`. */
  readonly within: (name: string) => Reads;
}

/**
 * Returns the context fields that the function `code` reads.
 * @param parameter the position of the context among its parameters: 1 for an `accept`
 */
export function readsOf(code: SourceCode, parameter = 0): Reads {
  const expression = expressionOf(code);
  if (expression === undefined) return unknownReads;
  const reader = new ReadFinder(graphOf(expression.getSourceFile()));
  return reader.reads(!reader.of(expression.compilerNode, parameter));
}

const unknownReads: Reads = { names: new Map(), whole: true, within: () => unknownReads };

/** Follows the value of a field that is read, and returns whether it found every read from that. */
type FollowValue = (inner: ReadFinder) => boolean;

/**
 * Follows a context parameter through destructuring and calls. Each method records reads, and
 * returns whether it found every read.
 */
class ReadFinder {
  readonly #names = new Map<string, ts.Node>();
  readonly #values: (readonly [name: string, follow: FollowValue])[] = [];
  readonly #graph: ModuleGraph;
  readonly #seen = new Set<ts.Node>();

  constructor(graph: ModuleGraph) {
    this.#graph = graph;
  }

  reads(whole: boolean): Reads {
    const within = (name: string): Reads => {
      const inner = new ReadFinder(this.#graph);
      const found = this.#values.filter(([key]) => key === name).map(([, follow]) => follow(inner));
      return inner.reads(whole || found.includes(false));
    };
    return { names: this.#names, whole, within };
  }

  /**
   * Records the fields that the function `callee` reads from its parameter at `index`. Returns
   * false if some reads may have been missed.
   */
  of(callee: ts.Node, index: number): boolean {
    const found = this.#functionAt(callee, []);
    if (found === undefined) return false;
    const parameter = found.parameters[index];
    if (parameter === undefined || this.#seen.has(parameter)) return true;
    if (parameter.dotDotDotToken !== undefined) return false;
    this.#seen.add(parameter);
    return this.#followBinding(parameter.name);
  }

  #followBinding(name: ts.BindingName): boolean {
    if (ts.isIdentifier(name)) {
      const scope = scopeOf(name) ?? name;
      return nodesIn(scope)
        .filter((use) => isReference(use) && use.text === name.text && scopeOf(use) === scope)
        .map((use) => this.#followUse(wrapped(use)))
        .every(Boolean);
    }
    if (!ts.isObjectBindingPattern(name)) return false;
    return name.elements
      .map(({ dotDotDotToken, name: bound, propertyName = bound }) =>
        dotDotDotToken === undefined
          ? this.#recordRead(keyOf(propertyName), propertyName, (inner) =>
              inner.#followBinding(bound),
            )
          : this.#followBinding(bound),
      )
      .every(Boolean);
  }

  #recordRead(key: string | undefined, node: ts.Node, follow: FollowValue): boolean {
    if (key === undefined) return false;
    this.#names.set(key, node);
    this.#values.push([key, follow]);
    return true;
  }

  #followUse(use: ts.Node): boolean {
    const { parent } = use;
    const follow: FollowValue = (inner) => inner.#followUse(wrapped(parent));
    if (ts.isPropertyAccessExpression(parent))
      return this.#recordRead(parent.name.text, parent.name, follow);
    if (ts.isElementAccessExpression(parent))
      return this.#recordRead(accessOn(use)?.key, parent.argumentExpression, follow);
    if (ts.isVariableDeclaration(parent)) return this.#followBinding(parent.name);
    // Follow the context into a call that receives it unchanged or extended, as in
    // `open({ ...context, Ask })`.
    const argument = ts.isSpreadAssignment(parent) ? parent.parent : use;
    const call = argument.parent;
    if (!ts.isCallExpression(call)) return false;
    return this.of(
      call.expression,
      call.arguments.findIndex((each) => each === argument),
    );
  }

  /** The function that `code` is or names. */
  #functionAt(code: ts.Node, aliases: readonly ts.Node[]): ts.SignatureDeclaration | undefined {
    const node = valueOf(code) ?? unwrapped(code);
    if (ts.isFunctionLike(node)) return node;
    let name = node;
    while (ts.isPropertyAccessExpression(name)) name = name.expression;
    if (!ts.isIdentifier(name) || aliases.includes(name)) return undefined;
    const [target] = targetsOf(name, this.#graph);
    const scope = scopeOf(name);
    const declaration =
      target?.kind === "code" ? target.part : scope && bindingsOf(scope).get(name.text)?.[0];
    return declaration && this.#functionAt(declaration, [...aliases, name]);
  }
}
