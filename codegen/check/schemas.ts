/**
 * Finds schemas whose result depends on the device, such as a check that a date is in the future
 * (AURA1811). A receiver that rejects what the sender accepted would blame the sender.
 */
import { ts } from "ts-morph";
import { allSteps } from "../../dsl/model/global.ts";
import type { SourceProblem } from "../problem.ts";
import { findNondeterminism } from "../reach/determinism.ts";
import { graphOf } from "../reach/graph.ts";
import { isBuiltIn } from "../reach/resolve.ts";
import { keyOf } from "../reach/syntax.ts";
import type { SourceChoreography } from "../read/choreography.ts";
import { expressionOf } from "../read/source.ts";
import { codeErrors } from "./shared-code.ts";
import type { CodeFault, UsedCode } from "./shared-code.ts";

/** Returns an error for each params or event schema that uses a source of nondeterminism. */
export function schemaErrors(choreography: SourceChoreography): readonly SourceProblem[] {
  if (isBuiltIn(choreography.file)) return [];
  return schemasOf(choreography).flatMap((used) =>
    codeErrors("AURA1811", faultIn(used), used, choreography),
  );
}

export function schemasOf({ global, params }: SourceChoreography): readonly UsedCode[] {
  return [
    ...(params === undefined ? [] : [{ code: params }]),
    ...allSteps(global.steps).flatMap((step) =>
      "event" in step ? { code: step.event, step } : [],
    ),
  ];
}

function faultIn({ code }: UsedCode): CodeFault | undefined {
  const schema = expressionOf(code);
  const found =
    schema && findNondeterminism(schema.compilerNode, graphOf(schema.getSourceFile()), isHarmless);
  return (
    found && {
      node: found.node,
      what: `a schema uses ${found.what}, so devices can disagree or blame an honest sender`,
      todo:
        "Compute values in the action, and make such checks in accept, returning uncounted. " +
        "If it cannot affect the result, mark its declaration /** @deterministic */",
    }
  );
}

/**
 * Returns whether `node` is a part of a schema that cannot make devices disagree: a default value,
 * which only the sender evaluates, a description or an error's message. It recognizes ArkType's `[type, "=", node]`,
 * methods such as Zod's `.default(node)`, and functions such as Valibot's `optional(schema, node)`.
 */
function isHarmless(node: ts.Node): boolean {
  const { parent } = node;
  if (ts.isPropertyAssignment(parent) && parent.initializer === node)
    return /^(?:message|error)$/.test(keyOf(parent.name) ?? "") && isCheckOption(parent.parent);
  if (ts.isArrayLiteralExpression(parent))
    return parent.elements[2] === node && keyOf(parent.elements[1]) === "=";
  if (!ts.isCallExpression(parent) || parent.expression === node) return false;
  const callee = parent.expression;
  const name = keyOf(ts.isPropertyAccessExpression(callee) ? callee.name : callee) ?? "";
  if (/^(?:default|prefault|catch|describe|meta)$/.test(name))
    return parent.arguments.at(-1) === node;
  return (
    /^(?:_default|optional|exactOptional|nullish|nullable|fallback)$/.test(name) &&
    parent.arguments[1] === node
  );
}

/** Returns whether `object` holds the options of a check, as in `.min(1, { error })`, and not a schema's fields. */
function isCheckOption(object: ts.Node): boolean {
  const { parent } = object;
  if (!ts.isCallExpression(parent) || !ts.isPropertyAccessExpression(parent.expression))
    return false;
  return parent.arguments[1] === object && keyOf(parent.expression.name) !== "extend";
}
