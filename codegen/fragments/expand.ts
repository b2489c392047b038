/**
 * Expands an instance (one call) of a fragment (a function that returns a choreography) into the
 * source of the equivalent hand-written choreography, which the generator then reads like any
 * other. The generator never runs user code, so it substitutes the arguments in the text: with the
 * argument `"1h"` for a parameter `limit`, the option `within: limit` becomes `within: "1h"`.
 *
 * The *chain* is the expression `choreography(…).send(…)….returns(…)`. A `Frame` is one fragment
 * call with its arguments, and a `Piece` is generated text that maps back to the user's source.
 */
import { ts } from "ts-morph";
import { keyOf, unwrapped } from "../reach/syntax.ts";
import { valueOf } from "../reach/targets.ts";
import { requireValidArguments } from "./checks.ts";
import { Copier } from "./copier.ts";
import type { TopLevelName, Uses } from "./copier.ts";
import { Evaluator, fragmentLocalOf, termOf } from "./evaluate.ts";
import type { Frame, Term } from "./evaluate.ts";
import { fragmentCalled, chainCalls, resultOf } from "./fragment.ts";
import { TopLevelNames } from "./imports.ts";
import type { Site } from "./imports.ts";
import { exportedNameOf, usesIn } from "./names.ts";
import { pieceFor, unexpandable } from "./origin.ts";
import type { Piece } from "./origin.ts";

/** The step options whose code only one role runs. */
const singleRoleOptions: ReadonlySet<string> = new Set([
  "payload",
  "action",
  "decide",
  "accept",
  "undo",
  "retry",
  "inputs",
]);

/**
 * The source of the hand-written choreography that is equivalent to one call of a fragment (a
 * function that returns a choreography), in parts.
 */
export interface Expansion {
  /**
   * The protocol's name: `declaredName`, usually with a suffix that tells this instance from
   * others.
   */
  readonly name: string;
  /**
   * The name that the fragment passes to `choreography`, which is also the name in the instance's
   * type.
   */
  readonly declaredName: string;
  /** The source of `choreography(…)….returns(…)`, with the arguments substituted. */
  readonly chain: readonly Piece[];
  /** The top-level declarations and imports that `chain` needs. */
  readonly names: readonly TopLevelName[];
  /**
   * The subset of `names` that is used outside single roles' code, as by schemas, and that any
   * role's script may therefore load.
   */
  readonly shared: ReadonlySet<TopLevelName>;
  /**
   * The unexported fragment calls that this instance runs as sub-protocols, by their placeholder
   * names in `chain`.
   */
  readonly callees: ReadonlyMap<string, Frame>;
  /**
   * For a call of a fragment that no file exports: the source of its type, and the names which that
   * uses.
   */
  readonly type?: { readonly text: string; readonly uses: Uses };
  /** True if the fragment is JavaScript, and so has no type annotations. */
  readonly isUntyped: boolean;
}

export interface InstanceNaming {
  /** The constant that holds the instance, in its expansion and its generated protocol. */
  readonly constant: string;
  /** Appended to the name that the fragment declares, unless that name depends on an argument. */
  readonly suffix: string;
  /**
   * False for a fragment call that no file exports, which only another choreography's step runs.
   */
  readonly isExported: boolean;
}

/**
 * Returns a frame for `term` if it is a call of a fragment. Throws if the fragment is recursive.
 */
export function frameOf({ node, frame: caller }: Term, { graph }: Site): Frame | undefined {
  const call = unwrapped(node);
  const fragment = ts.isCallExpression(call) ? fragmentCalled(call, graph) : undefined;
  if (fragment === undefined || !ts.isCallExpression(call)) return undefined;
  if (framesTo(caller).every((each) => each.fragment.code !== fragment.code))
    return { fragment, call, caller };
  const todo = "Use a rec loop with atMost instead";
  throw unexpandable(call, `the fragment '${fragment.name}' calls itself`, todo);
}

/** `frame` and its callers, outermost first. */
export function framesTo(frame: Frame | undefined): readonly Frame[] {
  return frame === undefined ? [] : [...framesTo(frame.caller), frame];
}

/**
 * Returns the fragment call that a step's `choreography` option refers to. Returns `undefined` if
 * it is no fragment call, or if a file exports it, since it is then generated from that file.
 */
export function unexportedInstance(option: Term, site: Site): Frame | undefined {
  const value = new Evaluator(site.graph).resolved(option);
  if (value.kind !== "term") return undefined;
  const { parent } = value.node;
  const isExported =
    value.frame === undefined &&
    ts.isVariableDeclaration(parent) &&
    exportedNameOf(parent.getSourceFile(), parent.name.getText()) !== undefined;
  return isExported ? undefined : frameOf(value, site);
}

/**
 * Expands the fragment call `outermostCall` into a chain and the top-level names that it needs.
 * @throws ProtocolError `NotProjectable` if expanding it would require running user code
 */
export function expand(outermostCall: Frame, naming: InstanceNaming, site: Site): Expansion {
  // Loop, because a fragment may return a call of another fragment.
  for (let frame: Frame | undefined = outermostCall; frame !== undefined;) {
    const result = resultOf(frame.fragment);
    requireValidArguments(frame, outermostCall, new Evaluator(site.graph));
    const links = chainCalls(result, frame.fragment.code, site.graph);
    if (links !== undefined) return new Expander(frame, naming, site).run(links, outermostCall);
    frame = frameOf(termOf(result, frame), site);
  }
  throw new TypeError("a fragment returns no choreography");
}

/** Copies the calls of a fragment's chain one by one, substituting the instance's arguments. */
class Expander {
  readonly #frame: Frame;
  readonly #naming: InstanceNaming;
  readonly #site: Site;
  readonly #evaluator: Evaluator;
  readonly #copier: Copier;
  readonly #sharedUses: Uses = new Map();
  readonly #callees = new Map<string, Frame>();

  constructor(frame: Frame, naming: InstanceNaming, site: Site) {
    this.#frame = frame;
    this.#naming = naming;
    this.#site = site;
    this.#evaluator = new Evaluator(site.graph);
    const entries = framesTo(frame).flatMap(({ fragment }) => fragment.entry ?? []);
    const topLevel = new TopLevelNames(site, entries);
    // Reserve the name `given`, because the code that applies a parameter's default declares it.
    this.#copier = new Copier(this.#evaluator, topLevel, [naming.constant, "given"]);
  }

  /**
   * Copies the chain's calls, from `choreography(…)` to `returns(…)`. `outermostCall` is the
   * fragment call that the author wrote, which differs from this frame if one fragment returns an
   * instance of another.
   */
  run([opening, ...steps]: readonly ts.CallExpression[], outermostCall: Frame): Expansion {
    const nameArgument = opening?.arguments[0];
    const declaredName =
      nameArgument && this.#evaluator.literal(termOf(nameArgument, this.#frame))?.is;
    if (opening === undefined || nameArgument === undefined || typeof declaredName !== "string") {
      const what = "the name of the fragment's choreography is not known without running your code";
      throw unexpandable(
        nameArgument ?? outermostCall.call,
        what,
        "Write it, or pass it, as a string literal",
      );
    }
    const name = this.#usesFragmentLocal(nameArgument)
      ? declaredName
      : `${declaredName}-${this.#naming.suffix}`;
    const chain = [
      ...this.#copy(opening, (node) =>
        node === nameArgument
          ? [pieceFor(node, JSON.stringify(name))]
          : this.#copyArgument(node, opening),
      ),
      ...steps.flatMap((step) => this.#copyStep(step)),
    ];
    // Any value that a shared name's declaration uses is shared too, transitively.
    const shared = new Set(this.#sharedUses.keys());
    for (const { uses } of shared)
      for (const [used, { typeOnly }] of uses) if (!typeOnly) shared.add(used);
    return {
      name,
      declaredName,
      chain,
      shared,
      callees: this.#callees,
      names: this.#copier.names,
      ...(this.#naming.isExported ? {} : { type: this.#instanceType(outermostCall) }),
      isUntyped: this.#isUntyped,
    };
  }

  get #isUntyped(): boolean {
    return /\.[cm]?js$/.test(this.#frame.fragment.code.getSourceFile().fileName);
  }

  /** Returns the type of an unexported instance, as `ReturnType<typeof fragment>`. */
  #instanceType({ fragment, call }: Frame): NonNullable<Expansion["type"]> {
    const uses: Uses = new Map();
    const callee = unwrapped(call.expression);
    const [name] = usesIn(callee);
    const member = ts.isPropertyAccessExpression(callee) ? `.${callee.name.text}` : "";
    const local = name && this.#copier.imported(name, uses, true);
    const any = fragment.code.typeParameters?.map(() => "any").join(", ");
    return {
      text: `ReturnType<typeof ${local}${member}${any === undefined ? "" : `<${any}>`}>`,
      uses,
    };
  }

  #copy(node: ts.Node, replace?: (node: ts.Node) => readonly Piece[] | undefined) {
    return this.#copier.copy(node, { frame: this.#frame, uses: this.#sharedUses }, replace);
  }

  /** Copies one `.verb(…)` call, without the chain before it. */
  #copyStep(call: ts.CallExpression): readonly Piece[] {
    const callee = call.expression;
    const before = ts.isPropertyAccessExpression(callee) ? callee.expression : undefined;
    return this.#copy(call, (node) => (node === before ? [] : this.#copyArgument(node, call)));
  }

  /**
   * Copies `node` if it is an argument of the verb `call`: a label, an options object or a body.
   */
  #copyArgument(node: ts.Node, call: ts.CallExpression): readonly Piece[] | undefined {
    if (!call.arguments.some((each) => each === node)) return undefined;
    const verb = ts.isPropertyAccessExpression(call.expression) ? call.expression.name.text : "";
    if (ts.isArrowFunction(node)) return this.#copyPart(node);
    if (!ts.isObjectLiteralExpression(node)) return this.#foldConstant(node);
    // The second argument of `parallel` maps labels to callbacks, as a choice's `branches` does.
    return this.#copyOptions(
      node,
      verb === "parallel" && node === call.arguments[1] ? "branches" : "",
    );
  }

  /** Copies the callback of a branch, a block or a loop's body. */
  #copyPart(part: ts.Node): readonly Piece[] {
    const isStep = (call: ts.Node): call is ts.CallExpression =>
      ts.isCallExpression(call) && ts.findAncestor(call, ts.isFunctionLike) === part;
    return this.#copy(part, (node) =>
      node !== part && isStep(node.parent) ? this.#copyArgument(node, node.parent) : undefined,
    );
  }

  /**
   * Copies an options object, omitting the options whose value is `undefined` in this instance.
   * @param parentOption the name of the option that holds this object, or `""` at the top level
   */
  #copyOptions(literal: ts.ObjectLiteralExpression, parentOption: string): readonly Piece[] {
    const written = this.#properties(termOf(literal, this.#frame)).flatMap((property) => {
      const key = keyOf(property.name);
      const value = valueOf(property);
      const option =
        key === undefined || !value ? undefined : this.#copyOption(key, value, parentOption);
      if (option?.length === 0) return [];
      // Keep the comments, because one such as `@epochs` can mark an option.
      const comments = property.getFullText().slice(0, property.getLeadingTriviaWidth());
      const name = [pieceFor(property, option ? `${comments}${property.name?.getText()}: ` : "")];
      return [...name, ...(option ?? this.#copy(property)), pieceFor(property, ",\n")];
    });
    return [pieceFor(literal, "{\n"), ...written, pieceFor(literal, "}")];
  }

  /**
   * Returns the properties of an options object, with spreads of the fragment's constants inlined.
   */
  #properties({ node }: Term): readonly ts.ObjectLiteralElementLike[] {
    if (!ts.isObjectLiteralExpression(node)) return [];
    return node.properties.flatMap((property) => {
      if (!ts.isSpreadAssignment(property)) return property;
      const spread = this.#evaluator.resolved(termOf(property.expression, this.#frame));
      const isInThisFragment = spread.kind === "term" && spread.frame === this.#frame;
      return isInThisFragment && ts.isObjectLiteralExpression(spread.node)
        ? this.#properties(spread)
        : property;
    });
  }

  /**
   * Returns the text of one option's value, or no text if the value is `undefined` in this
   * instance.
   */
  #copyOption(key: string, value: ts.Node, parentOption: string): readonly Piece[] {
    if (parentOption === "branches") return this.#copyPart(value);
    if (parentOption === "" && key === "choreography") return this.#copyCallee(value);
    if (parentOption === "" && key === "last" && this.#isUntyped) {
      const what = "the fragment is compiled, and has lost the type that lists the steps of 'last'";
      throw unexpandable(value, what, "Copy its TypeScript source into your project");
    }
    const holdsNestedOptions = parentOption === "" && ["branches", "roles", "inputs"].includes(key);
    if (holdsNestedOptions && ts.isObjectLiteralExpression(value))
      return this.#copyOptions(value, key);
    const isSingleRoleCode = singleRoleOptions.has(parentOption || key);
    // The names that only one role's code uses must stay out of `shared`, so they are collected in
    // a map that is discarded.
    const uses: Uses = isSingleRoleCode ? new Map() : this.#sharedUses;
    return (
      this.#foldConstant(value) ??
      this.#copier.copy(this.#selectOperand(value), { frame: this.#frame, uses })
    );
  }

  /** Returns the side of `a ?? b` or `c ? a : b` that applies in this instance. */
  #selectOperand(option: ts.Node): ts.Node {
    const known = this.#evaluator.resolved(termOf(option, this.#frame));
    const isInside =
      known.kind === "term" && ts.findAncestor(known.node, (each) => each === option) !== undefined;
    return isInside && known.node !== unwrapped(option) ? known.node : option;
  }

  /**
   * Constant-folds an option to a literal if it is one in this instance, because the checks and the
   * projection read only literals.
   */
  #foldConstant(node: ts.Node): readonly Piece[] | undefined {
    const literal = this.#usesFragmentLocal(node)
      ? this.#evaluator.literal(termOf(node, this.#frame))
      : undefined;
    if (literal === undefined) return undefined;
    return literal.is === undefined ? [] : [pieceFor(node, JSON.stringify(literal.is))];
  }

  /** Returns whether `node` uses a parameter or constant of the fragment. */
  #usesFragmentLocal(node: ts.Node): boolean {
    return usesIn(node).some((use) => fragmentLocalOf(use, this.#frame) !== undefined);
  }

  /**
   * Returns the text of a call's `choreography` option: a placeholder for an unexported instance,
   * or else an imported name.
   */
  #copyCallee(option: ts.Node): readonly Piece[] {
    const term = termOf(option, this.#frame);
    const frame = unexportedInstance(term, this.#site);
    if (frame !== undefined) {
      const known = [...this.#callees].find(([, each]) => each.call === frame.call)?.[0];
      const name = known ?? `${frame.fragment.name}$${this.#callees.size + 1}`;
      this.#callees.set(name, frame);
      return [pieceFor(option, name)];
    }
    const name = this.#evaluator.outerName(term);
    if (name === undefined) return this.#copy(option);
    return [pieceFor(option, this.#copier.imported(name, new Map(), false))];
  }
}
