/** Finds local time in code whose results devices compare (AURA1810). */
import { ts } from "ts-morph";
import { isDated } from "../../dsl/model/dates.ts";
import { allSteps } from "../../dsl/model/global.ts";
import { commonCode } from "./actions.ts";
import { schemasOf } from "./schemas.ts";
import { codeErrors } from "./shared-code.ts";
import type { CodeFault, UsedCode } from "./shared-code.ts";
import type { SourceProblem } from "../problem.ts";
import { dateArguments, localTimeAt } from "../reach/ambient.ts";
import { findMatchingCause } from "../reach/determinism.ts";
import type { Nondeterminism } from "../reach/determinism.ts";
import { graphOf } from "../reach/graph.ts";
import type { ModuleGraph } from "../reach/graph.ts";
import { isBuiltIn } from "../reach/resolve.ts";
import type { SourceChoreography } from "../read/choreography.ts";
import { expressionOf } from "../read/source.ts";
import { isCode } from "../read/option-text.ts";
import {
  acceptsDates,
  coercesToDate,
  conversionsAt,
  sharedContext,
} from "../read/schema-samples.ts";
import type { Conversion } from "../read/schema-samples.ts";
import { ANY_TEXT, TextSamples, functionOf, memberOf, samplesIn } from "../read/text-samples.ts";
import type { Values } from "../read/text-samples.ts";

const UTC_ADVICE = "Use Date.UTC, the getUTC and setUTC methods, or a text that ends in Z";
const SCHEMA_ADVICE =
  "Pass the instant as a Date, or as a text whose schema requires a zone, such as z.iso.datetime({ offset: true }); or append Z or an offset";
const ZONELESS = "a Date made from a text that may have no zone";

/** Returns an error for each schema, `accept` or shared function that depends on the device's time zone. */
export function localTimeErrors(choreography: SourceChoreography): readonly SourceProblem[] {
  if (isBuiltIn(choreography.file)) return [];
  const errorsIn = (used: UsedCode, findParsed?: ParsedTextSearch): readonly SourceProblem[] =>
    codeErrors("AURA1810", faultIn(used, findParsed), used, choreography);
  const inDate: ParsedTextSearch = (root, graph) =>
    findZonelessText(root, graph, [sharedContext(choreography)]);
  return [
    ...schemasOf(choreography).flatMap((used) => errorsIn(used, findZonelessInput)),
    ...allSteps(choreography.global.steps).flatMap((step) =>
      [...commonCode(step), "accept" in step && step.accept]
        .filter(isCode)
        .flatMap((code) =>
          errorsIn({ code, step }, isDated(step) && code === step.until ? inDate : undefined),
        ),
    ),
  ];
}

type ParsedTextSearch = (root: ts.Node, graph: ModuleGraph) => Nondeterminism | undefined;

function faultIn({ code }: UsedCode, findParsed?: ParsedTextSearch): CodeFault | undefined {
  const expression = expressionOf(code);
  if (expression === undefined) return undefined;
  const [root, graph] = [expression.compilerNode, graphOf(expression.getSourceFile())];
  const local = findMatchingCause(root, graph, localTimeAt);
  const found = local ?? findParsed?.(root, graph);
  return (
    found && {
      node: found.node,
      what: `${found.what} follows the device's time zone, so devices can disagree`,
      todo: local ? UTC_ADVICE : SCHEMA_ADVICE,
    }
  );
}

function callsIn(root: ts.Node, graph: ModuleGraph): readonly ts.CallExpression[] {
  const calls: ts.CallExpression[] = [];
  findMatchingCause(root, graph, (node) => void (ts.isCallExpression(node) && calls.push(node)));
  return calls;
}

/**
 * Finds where a schema makes a date from text that may lack a zone, if each device parses that
 * text. A schema that accepts its own output, as `z.coerce.date()` does alone, sends the sender's
 * `Date`. But one stage that does not makes the whole input travel.
 */
function findZonelessInput(root: ts.Node, graph: ModuleGraph): Nondeterminism | undefined {
  const calls = callsIn(root, graph);
  const conversions = calls.flatMap((call) => conversionsAt(call, graph));
  if (conversions.every((each) => acceptsOwnOutput(each, graph))) return undefined;
  const unchecked = calls
    .filter((call) => coercesToDate(call) && !conversions.some(({ stage }) => stage === call))
    .map((stage) => ({ stage, input: [ANY_TEXT] }));
  return [...conversions, ...unchecked]
    .map(({ stage, input }) => {
      if (!coercesToDate(stage)) return findZonelessText(stage, graph, input);
      const isSafe = samplesIn(input).every(isInstant);
      return isSafe ? undefined : { node: stage, what: ZONELESS, user: undefined };
    })
    .find((found) => found !== undefined);
}

/** Guesses whether a conversion can be repeated: it takes dates, or only normalises a text. */
function acceptsOwnOutput({ input, stage }: Conversion, graph: ModuleGraph): boolean {
  const output = new TextSamples(graph).returnedBy(stage, () => input);
  return acceptsDates(input) || [input, output].every((each) => samplesIn(each).length > 0);
}

/**
 * Finds where a function, or code that it reaches, parses text that may lack a zone.
 * @param argument the values of the function's first argument
 */
function findZonelessText(
  root: ts.Node,
  graph: ModuleGraph,
  argument: Values,
): Nondeterminism | undefined {
  const samples = new TextSamples(graph, callsIn(root, graph));
  const given = new Map([
    [functionOf(root, graph) ?? root, (index: number) => (index === 0 ? argument : [])],
  ]);
  const parsedBy = (node: ts.Node): Values => {
    if (node === root && node.getText() === "Date.parse") return argument;
    const [text] = dateArguments(node);
    if (text !== undefined) return samples.of(text, given);
    // `Date.parse` may also be a callback, as in `list.map(Date.parse)`.
    if (!ts.isCallExpression(node) || !ts.isPropertyAccessExpression(node.expression)) return [];
    const isCallback = node.arguments[0]?.getText() === "Date.parse";
    return isCallback ? memberOf(samples.of(node.expression.expression, given)) : [];
  };
  return findMatchingCause(root, graph, (node) =>
    samplesIn(parsedBy(node)).every(isInstant) ? undefined : ZONELESS,
  );
}

/**
 * Checks whether all devices read a text of this form alike: it ends in a zone, or is an ISO date
 * without a time, which is in UTC. The empty text is no date anywhere.
 */
function isInstant(sample: string): boolean {
  return (
    /(?:Z|GMT|UTC?|[+-][\d?]+:[\d?]+|(?::[\d?.]+|\?|GMT|UTC) ?[+-]\d{4})$/i.test(sample) ||
    /^(?:(?:\d{4}|\?(?=-\d\d-))(?:-\d\d){0,2})?$/.test(sample)
  );
}
