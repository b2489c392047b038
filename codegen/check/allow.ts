/**
 * Reads the allow comments by which an author accepts a risk, such as `// @allow AURA1432`. A
 * digest ignores comments, so adding one keeps the version.
 */
import { ts } from "ts-morph";
import type { DiagnosticCode } from "../../dsl/check/diagnostics.ts";
import type { SourceLocation } from "../../dsl/errors/errors.ts";
import { originalNodeOf } from "../fragments/origin.ts";
import type { SourceChoreography } from "../read/choreography.ts";
import { nodeAt } from "../read/source.ts";

/**
 * Returns the last sentence of an error that a comment can lift.
 * @param where the comment's place
 * @param condition the case in which the choreography is right as it is
 */
export function allowAdvice(
  code: DiagnosticCode,
  where: string,
  condition = "this is intended",
): string {
  return `If ${condition}, write // @allow ${code} ${where}`;
}

/**
 * Returns whether a comment in or above the step at `place` allows `code`. The comments of nested
 * steps do not count.
 */
export function stepAllows(place: SourceLocation | undefined, code: DiagnosticCode): boolean {
  const call = ts.findAncestor(place && nodeAt(place)?.compilerNode, ts.isCallExpression);
  if (call === undefined) return false;
  // The expansion of a fragment drops some comments, so read the author's own call too.
  const original = ts.findAncestor(
    originalNodeOf(call.getLastToken() ?? call),
    ts.isCallExpression,
  );
  return [call, original].some((each) => each !== undefined && allows(commentsOf(each), code));
}

export function headerAllows(choreography: SourceChoreography, code: DiagnosticCode): boolean {
  return stepAllows(choreography.sessionPlace, code);
}

/** Returns whether a comment above or after `statement` allows `code`. */
export function statementAllows(statement: ts.Node, code: DiagnosticCode): boolean {
  return allows(commentsAround(statement), code);
}

function allows(comments: readonly string[], code: DiagnosticCode): boolean {
  return comments
    .flatMap((comment) => comment.match(/@allow(?:[\s,]+AURA\d+)+/g) ?? [])
    .some((list) => list.split(/[\s,]+/).includes(code));
}

/** Returns the comments of one call in a chain, without those of the calls before it or inside it. */
function commentsOf(call: ts.CallExpression): readonly string[] {
  const { expression: callee } = call;
  const before = ts.isPropertyAccessExpression(callee) ? callee.expression : undefined;
  const hasSteps =
    ts.isPropertyAccessExpression(callee) && /^(?:choice|parallel|rec)$/.test(callee.name.text);
  const within = (node: ts.Node): readonly string[] => {
    if (node === before && ts.isCallExpression(node)) return [];
    if (ts.isJSDoc(node) || (hasSteps && ts.isFunctionLike(node))) return [];
    return ts.isToken(node) ? commentsAround(node) : node.getChildren().flatMap(within);
  };
  return within(call);
}

/** Returns the comments above `node`, and those that touch it on its first and last line. */
function commentsAround(node: ts.Node): readonly string[] {
  const { text } = node.getSourceFile();
  const sameLine = (ts.getTrailingCommentRanges(text, node.pos) ?? []).filter(
    ({ end }) => !text.slice(end, node.getStart()).includes("\n"),
  );
  return [
    ...sameLine,
    ...(ts.getLeadingCommentRanges(text, node.pos) ?? []),
    ...(ts.getTrailingCommentRanges(text, node.end) ?? []),
  ].map(({ pos, end }) => text.slice(pos, end));
}
