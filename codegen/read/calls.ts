/**
 * Helpers that read a builder chain from its syntax tree: the verb calls, their labels and their
 * options.
 */
import { Node } from "ts-morph";
import type { CallExpression, Expression, PropertyName } from "ts-morph";
import type { AmountCode } from "../../dsl/model/global.ts";
import { optionFault } from "../../dsl/chain/build.ts";
import { lacking, missingOption } from "../../dsl/check/required-options.ts";
import { readCode, refuse } from "./source.ts";
import type { SourceCode } from "./source.ts";

/** Returns the calls that follow `opening` in the chain `opening.b(…).c(…)`, in order. */
export function callsAfter(opening: CallExpression): readonly CallExpression[] {
  const calls: CallExpression[] = [];
  let access: Node | undefined = opening.getParent();
  while (Node.isPropertyAccessExpression(access)) {
    const call = access.getParent();
    if (!Node.isCallExpression(call)) break;
    calls.push(call);
    access = call.getParent();
  }
  return calls;
}

const PART_ADVICE = "Write it as (b) => b.send(…), one chain on the function's parameter";

/**
 * Returns the verb calls of a branch, block or loop body, which must be written as
 * `(b) => b.verb(…)…`.
 */
export function callsOfBody(part: Expression): readonly CallExpression[] {
  if (!Node.isArrowFunction(part))
    throw refuse(part, "the steps are not an arrow function", PART_ADVICE);
  const [parameter, ...more] = part.getParameters();
  const name = parameter?.getNameNode();
  if (part.isAsync() || more.length > 0 || !Node.isIdentifier(name)) {
    throw refuse(
      part,
      "the steps must be a synchronous function with one parameter, the builder",
      PART_ADVICE,
    );
  }
  const calls: CallExpression[] = [];
  let link = returnedExpression(part.getBody());
  while (Node.isCallExpression(link)) {
    const callee = link.getExpression();
    if (!Node.isPropertyAccessExpression(callee)) break;
    calls.push(link);
    link = callee.getExpression();
  }
  if (Node.isIdentifier(link) && link.getText() === name.getText()) return calls.toReversed();
  if (Node.isIdentifier(link) && isOuterBuilder(link.getText(), part)) {
    const what = `this uses '${link.getText()}', the builder of an enclosing branch, block or loop`;
    throw refuse(link, what, `Use '${name.getText()}', this function's own parameter`);
  }
  throw refuse(link, `the steps are not a chain on '${name.getText()}'`, PART_ADVICE);
}

/** Whether `name` is the parameter of an arrow function around `part`, and inside the choreography's chain. */
function isOuterBuilder(name: string, part: Node): boolean {
  return part
    .getAncestors()
    .some(
      (each) =>
        Node.isArrowFunction(each) &&
        !Node.isVariableDeclaration(each.getParent()) &&
        each.getParameters()[0]?.getName() === name,
    );
}

/** The value of a function's body: the expression itself, or what its only statement returns. */
function returnedExpression(body: Node): Node {
  if (Node.isParenthesizedExpression(body)) return returnedExpression(body.getExpression());
  if (!Node.isBlock(body)) return body;
  const [statement, ...more] = body.getStatements();
  const value = Node.isReturnStatement(statement) ? statement.getExpression() : undefined;
  if (value !== undefined && more.length === 0) return returnedExpression(value);
  throw refuse(body, "the steps are a block that does more than return one chain", PART_ADVICE);
}

/** The label of a step, or the name of a choreography: its first argument. */
export function labelOf(call: CallExpression): string {
  const label = argument(call, 0);
  if (Node.isStringLiteral(label)) return label.getLiteralValue();
  throw refuse(label, "the name is not a string literal", "Write it as a string literal");
}

export function verbOf(call: CallExpression): string {
  return verbNode(call).getText();
}

/**
 * Returns the node of the verb's name, for error positions. The `call` node itself starts at the
 * beginning of the chain.
 */
export function verbNode(call: CallExpression): Node {
  const callee = call.getExpression();
  return Node.isPropertyAccessExpression(callee) ? callee.getNameNode() : callee;
}

export function argument(call: CallExpression, index: number): Expression {
  const node = call.getArguments()[index];
  if (node !== undefined && Node.isExpression(node)) return node;
  const verb = verbOf(call);
  const [first] = call.getArguments();
  if (index > 0 && Node.isObjectLiteralExpression(first)) {
    throw refuse(first, `${verb} begins with its label, which is missing`, signatureAdvice(verb));
  }
  throw refuse(verbNode(call), `${verb} has no argument ${index + 1}`, signatureAdvice(verb));
}

function signatureAdvice(verb: string): string {
  if (verb === "parallel") return 'Write it as ("One || Other", { One: …, Other: … })';
  const shape = verb === "rec" ? "(label, options, body)" : "(label, options)";
  return `Write it as ${shape}, and returns as (label)`;
}

const LITERAL_ADVICE = "Write the options as an object literal, each property as name: value";

/** An object literal read statically: the options of a choreography or of a step. */
export class Options {
  readonly names: readonly string[];
  readonly #literal: Expression;
  readonly #properties: ReadonlyMap<string, { readonly key: Node; readonly value: Expression }>;

  /**
   * Throws a positioned error for anything that cannot be read without running it, such as a
   * spread.
   */
  constructor(literal: Expression) {
    if (!Node.isObjectLiteralExpression(literal)) {
      throw refuse(literal, "the options are not an object literal", LITERAL_ADVICE);
    }
    this.#literal = literal;
    this.#properties = new Map(
      literal.getProperties().map((property) => {
        if (Node.isPropertyAssignment(property)) {
          const key = property.getNameNode();
          return [nameOfKey(key), { key, value: property.getInitializerOrThrow() }];
        }
        if (Node.isShorthandPropertyAssignment(property)) {
          const key = property.getNameNode();
          return [property.getName(), { key, value: key }];
        }
        throw refuse(property, "the options cannot be read without running them", LITERAL_ADVICE);
      }),
    );
    this.names = [...this.#properties.keys()];
  }

  has(name: string): boolean {
    return this.#properties.has(name);
  }

  /**
   * Returns the key node of the option `name`. Like the accessors below, it throws if the option is
   * missing.
   */
  key(name: string): Node {
    return this.#find(name).key;
  }

  /** The expression of option `name`. */
  value(name: string): Expression {
    return this.#find(name).value;
  }

  /** The source of option `name`. */
  code(name: string): SourceCode {
    return readCode(this.value(name));
  }

  /** Returns the value of the option `name`, which must be the literal `true` or `false`. */
  boolean(name: string): boolean {
    const value = this.value(name);
    if (Node.isTrueLiteral(value) || Node.isFalseLiteral(value)) return value.getLiteralValue();
    throw refuse(
      value,
      `the option '${name}' is not the literal true or false`,
      "Write one of them",
    );
  }

  /** Returns the value of the option `name`, which must be a string or number literal. */
  literal(name: string): string | number {
    const value = this.value(name);
    if (Node.isStringLiteral(value) || Node.isNoSubstitutionTemplateLiteral(value)) {
      return value.getLiteralValue();
    }
    if (Node.isNumericLiteral(value)) return value.getLiteralValue();
    if (name === "to" && Node.isArrayLiteralExpression(value)) {
      throw refuse(
        value,
        "to takes one role's name",
        "Write a send for each receiver, or a broadcast, which every role reads",
      );
    }
    if (Node.isArrayLiteralExpression(value)) {
      throw refuse(value, `the option '${name}' takes one value, not a list`, "Write one of them");
    }
    const what = `the option '${name}' is not a literal, and the generator does not run your code`;
    throw refuse(value, what, "Write it as a string or a number");
  }

  /**
   * Returns a count or duration option: its value if it is a number or string literal, and
   * otherwise its source.
   */
  amount(name: string): AmountCode<SourceCode> {
    const value = this.value(name);
    const isLiteral = Node.isStringLiteral(value) || Node.isNumericLiteral(value);
    return isLiteral ? value.getLiteralValue() : this.code(name);
  }

  text(name: string): string {
    return String(this.literal(name));
  }

  /** Reads the optional option `name`, whose only valid value is `"absent"`. */
  absent(name: string): "absent" | undefined {
    if (!this.has(name)) return undefined;
    const value = this.value(name);
    if (Node.isStringLiteral(value) && value.getLiteralValue() === "absent") return "absent";
    const what = `the option '${name}' is not the literal "absent"`;
    throw refuse(value, what, 'Write "absent", or leave it out');
  }

  #find(name: string) {
    const found = this.#properties.get(name);
    if (found !== undefined) return found;
    throw refuse(this.#literal, `the option '${name}' is missing`, `Add ${name}: …`, "AURA1020");
  }
}

function nameOfKey(key: PropertyName): string {
  if (Node.isIdentifier(key)) return key.getText();
  if (Node.isStringLiteral(key)) return key.getLiteralValue();
  throw refuse(key, "the options cannot be read without running them", LITERAL_ADVICE);
}

/**
 * Reads the options of a step from its second argument, and throws if one is missing or unknown.
 * `hasHeaderWithin` means that the choreography's header sets a default timeout, so the step may
 * omit `within`.
 */
export function stepOptions(call: CallExpression, hasHeaderWithin = false): Options {
  return optionsOf(verbOf(call), argument(call, 1), hasHeaderWithin);
}

/** Reads the object `literal` as the options of `verb`, and throws if one is missing or unknown. */
export function optionsOf(verb: string, literal: Expression, hasHeaderWithin: boolean): Options {
  const options = new Options(literal);
  const fault = optionFault(verb, options.names);
  if (fault !== undefined) {
    throw refuse(options.key(fault.option), fault.what, fault.todo, "AURA1020");
  }
  const missing = missingOption(verb, [...options.names, ...(hasHeaderWithin ? ["within"] : [])]);
  if (missing === undefined) return options;
  const { what, todo } = lacking(verb, missing);
  const rule = missing === "within" || missing === "epochs" ? "AURA1601" : "AURA1020";
  throw refuse(literal, what, todo, rule);
}
