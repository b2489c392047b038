/** Reads and rearranges the source of a choreography. */
import { Project, SyntaxKind } from "ts-morph";
import type { CallExpression } from "ts-morph";

export interface Outline {
  readonly session: string;
  readonly roles: readonly string[];
}

export function outlineOf(source: string): Outline {
  const head = callsIn(source)
    .find((call) => call.getExpression().getText() === "choreography")
    ?.getFirstChildByKind(SyntaxKind.ObjectLiteralExpression);
  if (head === undefined) throw new Error("the source has no choreography");
  return {
    session: head
      .getPropertyOrThrow("session")
      .getLastChildByKindOrThrow(SyntaxKind.StringLiteral)
      .getLiteralText(),
    roles: head
      .getPropertyOrThrow("roles")
      .getDescendantsOfKind(SyntaxKind.PropertyAssignment)
      .map((role) => role.getName()),
  };
}

/** Swaps two steps in the source's method chain, without changing the session type. */
export function swapSteps(source: string, earlier: string, later: string): string {
  const first = rangeOf(source, earlier);
  const second = rangeOf(source, later);
  return [
    source.slice(0, first.start),
    source.slice(second.start, second.end),
    source.slice(first.end, second.start),
    source.slice(first.start, first.end),
    source.slice(second.end),
  ].join("");
}

/** Returns a step's source range, from its verb to its closing parenthesis. */
function rangeOf(source: string, label: string): { start: number; end: number } {
  const step = callsIn(source).find((call) => call.getArguments()[0]?.getText() === `"${label}"`);
  if (step === undefined) throw new Error(`the choreography has no step ${label}`);
  const verb = step.getExpressionIfKindOrThrow(SyntaxKind.PropertyAccessExpression).getNameNode();
  return { start: verb.getStart(), end: step.getEnd() };
}

function callsIn(source: string): readonly CallExpression[] {
  return new Project({ useInMemoryFileSystem: true })
    .createSourceFile("choreography.ts", source)
    .getDescendantsOfKind(SyntaxKind.CallExpression);
}
