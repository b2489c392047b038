/**
 * Reads a step's `retry` option. Only the role that runs the step uses it, so it is not part of the
 * protocol's digest (version hash).
 */
import { Node } from "ts-morph";
import { retryFault } from "../../dsl/model/retry.ts";
import type { Options } from "./calls.ts";
import { refuse } from "./source.ts";
import type { SourceCode } from "./source.ts";

/**
 * Returns the source of a step's `retry`, after validating its literal fields. The runtime
 * validates the other fields before the role starts.
 */
export function readRetry(options: Options): { readonly retry?: SourceCode } {
  if (!options.has("retry")) return {};
  const value = options.value("retry");
  const fault = retryFault(literalsOf(value));
  if (fault !== undefined) throw refuse(value, fault.what, fault.todo, "AURA1020");
  return { retry: options.code("retry") };
}

/**
 * Returns the literal fields of `retry` as a value to validate. If any field is computed, a valid
 * `attempts` stands in, so that it is not reported as missing.
 */
function literalsOf(retry: Node): unknown {
  if (!Node.isObjectLiteralExpression(retry)) return literalOf(retry);
  const fields = retry.getProperties().flatMap((field) => {
    const value = Node.isPropertyAssignment(field) ? literalOf(field.getInitializer()) : undefined;
    const name = field.getFirstChild();
    return value !== undefined && Node.isIdentifier(name) ? [[name.getText(), value] as const] : [];
  });
  const areAllFieldsLiteral = fields.length === retry.getProperties().length;
  return { ...(!areAllFieldsLiteral && { attempts: 1 }), ...Object.fromEntries(fields) };
}

function literalOf(node: Node | undefined): unknown {
  if (Node.isStringLiteral(node)) return node.getLiteralValue();
  const number = Number(node?.getText());
  return Number.isNaN(number) ? undefined : number;
}
