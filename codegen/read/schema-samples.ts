/**
 * Finds the text that a choreography's params and step values may hold, as the samples of
 * `text-samples.ts`. It reads their schemas by the names that Zod, Valibot and ArkType use.
 */
import { SyntaxKind, ts } from "ts-morph";
import type { Node } from "ts-morph";
import { allSteps } from "../../dsl/model/global.ts";
import type { GlobalStep, Steps } from "../../dsl/model/global.ts";
import { graphOf } from "../reach/graph.ts";
import type { ModuleGraph } from "../reach/graph.ts";
import { keyOf, unwrapped } from "../reach/syntax.ts";
import { valueOf } from "../reach/targets.ts";
import type { SourceChoreography } from "./choreography.ts";
import { isCode } from "./option-text.ts";
import { expressionOf, nodeAt } from "./source.ts";
import {
  ANYTHING,
  ANY_TEXT,
  TextSamples,
  UTC_TEXT,
  declarationsOf,
  functionOf,
  listOf,
  memberOf,
  objectOf,
  returnsOf,
  samplesIn,
} from "./text-samples.ts";
import type { Value, Values } from "./text-samples.ts";

const DAY_TEXT = "2000-01-01";
const LOCAL_TEXT = "2000-01-01T00:00:00";

/** The schemas of text, by the name of their function. */
const textSchemas: ReadonlyMap<string, string> = new Map([
  ["string", ANY_TEXT],
  ["templateLiteral", ANY_TEXT],
  ["time", "00:00"],
  ["isoTime", "00:00"],
  ["isoDate", DAY_TEXT],
  ["isoDateTime", LOCAL_TEXT],
  ["isoTimestamp", UTC_TEXT],
]);

/** The value of a field that holds no text. It tells such a field from one that is not declared. */
const DECLARED: Value = () => [];

/** The value of a schema that accepts a `Date`. */
const DATE: Value = () => [];

/** A stage of a schema that turns its input into another value. */
export interface Conversion {
  readonly input: Values;
  /** The function that converts, or a schema that makes a `Date`, such as `z.coerce.date()`. */
  readonly stage: ts.Node;
}

/** Returns the conversions that a schema's call of `transform`, `pipe` or `codec` adds. */
export function conversionsAt(call: ts.CallExpression, graph: ModuleGraph): readonly Conversion[] {
  const of = (node: ts.Node): Values => valuesOf(node, graph, []);
  const callee = unwrapped(call.expression);
  const base = ts.isPropertyAccessExpression(callee) ? of(callee.expression) : [];
  const [first, , options] = call.arguments;
  const name = nameOf(call);
  if (name === "transform" && first) return [{ input: base, stage: first }];
  if (name === "codec" && first && options && ts.isObjectLiteralExpression(options))
    return options.properties
      .filter((each) => keyOf(each.name) === "decode")
      .map((each) => ({ input: of(first), stage: valueOf(each) ?? each }));
  if (name !== "pipe") return [];
  return call.arguments.flatMap((argument, at) => {
    const stage = innermostCall(argument, graph);
    if (stage === undefined) return [];
    const input = piped(base, call.arguments.slice(0, at), of);
    const [convert] = nameOf(stage) === "transform" ? stage.arguments : [];
    if (convert !== undefined) return { input, stage: convert };
    // The first stage of `v.pipe(…)` or `z.pipe(…)` has no input.
    return coercesToDate(stage) && input.length > 0 ? { input, stage } : [];
  });
}

/** Checks whether `node` is a schema that passes its input to `new Date`. */
export function coercesToDate(node: ts.Node): boolean {
  return (
    ts.isCallExpression(node) &&
    /\bcoerce\s*\.date$|^(?:v\.)?toDate$/.test(node.expression.getText())
  );
}

export function acceptsDates(input: Values): boolean {
  return input.includes(DATE) || ANYTHING.every((each) => input.includes(each));
}

/** Returns the call with which a schema begins, such as `z.date()` in `z.date().min(…)`. */
function innermostCall(schema: ts.Node, graph: ModuleGraph): ts.CallExpression | undefined {
  const [declaration] = declarationsOf(unwrapped(schema), graph);
  const node = (declaration && valueOf(declaration)) ?? unwrapped(schema);
  if (!ts.isCallExpression(node)) return undefined;
  const { expression } = node;
  const isMethod = ts.isPropertyAccessExpression(expression);
  return (isMethod ? innermostCall(expression.expression, graph) : undefined) ?? node;
}

function nameOf({ expression }: ts.CallExpression): string {
  const callee = unwrapped(expression);
  return keyOf(ts.isPropertyAccessExpression(callee) ? callee.name : callee) ?? "";
}

/** Returns the context of a function that all roles of a choreography evaluate. */
export function sharedContext({ global, sessionPlace }: SourceChoreography): Value {
  // Read the header itself, because a choreography does not keep params that are a `type<T>()`.
  const session = sessionPlace && nodeAt(sessionPlace);
  const header = session?.getFirstAncestorByKind(SyntaxKind.ObjectLiteralExpression);
  return contextOf(global.steps, header?.getProperty("params"));
}

function contextOf(
  steps: Steps<unknown>,
  params: Node | undefined,
  open: readonly unknown[] = [],
): Value {
  return (key) => {
    if (key === "params") return schemaValues(params);
    if (key === "last") return [contextOf(steps, undefined, open)];
    return allSteps(steps)
      .filter((step) => step.label === key && !open.includes(step))
      .flatMap((step) => stepValues(step, contextOf(steps, params, [...open, step])));
  };
}

function stepValues(step: GlobalStep<unknown>, context: Value): Values {
  if ("callee" in step) {
    const { steps, result, results } = step.callee;
    return (results === undefined ? [result] : Object.values(results)).flatMap((label) =>
      memberOf([contextOf(steps, undefined)], label),
    );
  }
  if ("event" in step) {
    const payload = schemaValues(isCode(step.event) ? expressionOf(step.event) : undefined);
    const contribution: Value = (key) => (key === "payload" ? payload : []);
    return step.verb === "collect" || "pins" in step ? listOf(() => [contribution]) : payload;
  }
  const action = "action" in step && isCode(step.action) ? expressionOf(step.action) : undefined;
  if (action === undefined) return [];
  return new TextSamples(graphOf(action.getSourceFile())).returnedBy(action.compilerNode, () => [
    context,
  ]);
}

function schemaValues(schema: Node | undefined): Values {
  return schema ? valuesOf(schema.compilerNode, graphOf(schema.getSourceFile()), []) : [];
}

/** @param open the schemas that contain this one, so that a recursive schema ends */
function valuesOf(schema: ts.Node, graph: ModuleGraph, open: readonly ts.Node[]): Values {
  const node = valueOf(schema) ?? unwrapped(schema);
  if (open.includes(node)) return [];
  const of = (each: ts.Node): Values => valuesOf(each, graph, [...open, node]);
  if (ts.isObjectLiteralExpression(node))
    return [objectOf(node, (field) => [DECLARED, ...of(field)])];
  if (ts.isArrayLiteralExpression(node)) return node.elements.flatMap(of);
  if (ts.isStringLiteralLike(node)) {
    const text = /^string(?!.*\.parse)/.test(node.text) ? [ANY_TEXT] : [];
    return node.text.endsWith("[]") ? listOf(() => text) : text;
  }
  if (ts.isFunctionLike(node)) return returnsOf(node).flatMap(of);
  if (ts.isCallExpression(node)) return callValues(node, graph, of);
  const declared = declarationsOf(node, graph);
  if (declared.length > 0 || !ts.isPropertyAccessExpression(node)) return declared.flatMap(of);
  const { expression, name } = node;
  return /^(?:shape|entries)$/.test(name.text)
    ? of(expression)
    : memberOf(of(expression), name.text);
}

/** Evaluates `z.name(…)`, `name(…)` or `schema.name(…)`. */
function callValues(
  call: ts.CallExpression,
  graph: ModuleGraph,
  of: (node: ts.Node) => Values,
): Values {
  const callee = unwrapped(call.expression);
  const [type] = call.typeArguments ?? [];
  const [first] = call.arguments;
  const receiver = ts.isPropertyAccessExpression(callee) ? callee.expression : undefined;
  const name = nameOf(call);
  if (type !== undefined && /^(?:type|custom)$/.test(name)) return typeValues(type, []);
  const base = receiver === undefined ? [] : of(receiver);
  const isOfText = samplesIn(base).length > 0 || /\biso$/.test(receiver?.getText() ?? "");
  const text = name === "date" && isOfText ? DAY_TEXT : textOf(name, first, graph);
  if (text !== undefined) return [text];
  if (name === "date") return [DATE];
  const given = (): Values => call.arguments.flatMap(of);
  const samples = new TextSamples(graph);
  if (/^(?:literal|enum|picklist)$/.test(name) && first)
    return samples
      .of(first, new Map())
      .flatMap((each) => (typeof each === "string" ? each : each(undefined)));
  if (name === "transform" && first) return samples.returnedBy(first, () => base);
  if (name === "any" || name === "unknown") return ANYTHING;
  if (name === "tuple" && first && ts.isArrayLiteralExpression(first))
    return [
      (key) => first.elements.filter((_, at) => [undefined, `${at}`].includes(key)).flatMap(of),
    ];
  if (name === "pipe") return piped(base, call.arguments, of);
  if (/^(?:array|set|record|map)$/.test(name))
    return listOf(() =>
      call.arguments
        .slice(-1)
        .flatMap(of)
        .concat(first ? [] : base),
    );
  if (/^(?:extend|safeExtend|merge)$/.test(name)) return [overridden(base, given())];
  if (/^(?:or|and|union|discriminatedUnion|variant|intersect(?:ion)?)$/.test(name))
    return [...base, ...given()];
  if (/^(?:event|codec|preprocess)$/.test(name)) return call.arguments.slice(1, 2).flatMap(of);
  const own = functionOf(callee, graph);
  const built = own === undefined ? [] : of(own);
  // Anything else is a modifier, such as `schema.optional()` or `optional(schema)`, or a helper.
  if (built.length > 0 || (receiver && !ts.isIdentifier(receiver)) || base.length > 0)
    return [...built, ...base];
  return first === undefined || (ts.isStringLiteralLike(first) && name !== "type") ? [] : of(first);
}

/** Returns the sample of a schema or check that fixes the form of a text. */
function textOf(name: string, option: ts.Node | undefined, graph: ModuleGraph): string | undefined {
  const source = option === undefined ? "" : sourceOf(option, graph);
  if (name === "datetime")
    return /[{,]\s*["']?local["']?\s*(?:[,}]|:(?!\s*false))/.test(source) ? LOCAL_TEXT : UTC_TEXT;
  if (name === "endsWith") return ANY_TEXT + (keyOf(option) ?? "");
  if (name !== "regex") return textSchemas.get(name);
  if (/^[^|]*Z\$\/\w*$/.test(source)) return UTC_TEXT;
  return source === String.raw`/^\d{4}-\d{2}-\d{2}$/` ? DAY_TEXT : undefined;
}

/** Returns the source of an expression, or of the constant that it names. */
function sourceOf(node: ts.Node, graph: ModuleGraph): string {
  const [declaration] = declarationsOf(node, graph);
  return ((declaration && valueOf(declaration)) ?? node).getText();
}

/** Returns the output of a pipe: that of its last stage that is more than a check. */
function piped(input: Values, stages: readonly ts.Node[], of: (node: ts.Node) => Values): Values {
  return stages.reduce((before, stage) => {
    const values = of(stage);
    const converts = /\b(?:transform|toDate|toNumber|date|number|int)\b[<(]/.test(stage.getText());
    return values.length > 0 || converts ? values : before;
  }, input);
}

/** Merges two object schemas. A field that `extension` mentions replaces the one of `base`. */
function overridden(base: Values, extension: Values): Value {
  return (key) => {
    const own = memberOf(extension, key);
    return own.length > 0 ? own : memberOf(base, key);
  };
}

/** Evaluates the `T` of `type<T>()`, with the types that its own file declares. */
function typeValues(node: ts.Node, open: readonly ts.Node[]): Values {
  if (open.includes(node)) return [];
  const of = (each: ts.Node): Values => typeValues(each, [...open, node]);
  if (node.kind === ts.SyntaxKind.StringKeyword) return [ANY_TEXT];
  if (ts.isUnionTypeNode(node) || ts.isIntersectionTypeNode(node)) return node.types.flatMap(of);
  if (ts.isArrayTypeNode(node)) return listOf(() => of(node.elementType));
  if (ts.isTypeOperatorNode(node) || ts.isTypeAliasDeclaration(node)) return of(node.type);
  if (ts.isTypeLiteralNode(node) || ts.isInterfaceDeclaration(node)) {
    const fields = [...node.members].filter(ts.isPropertySignature);
    return [
      (key) => fields.flatMap(({ name, type }) => (type && keyOf(name) === key ? of(type) : [])),
    ];
  }
  if (!ts.isTypeReferenceNode(node)) return [];
  const { statements } = node.getSourceFile();
  return statements
    .filter((each) => ts.isTypeAliasDeclaration(each) || ts.isInterfaceDeclaration(each))
    .filter(({ name }) => name.text === keyOf(node.typeName))
    .flatMap(of);
}
