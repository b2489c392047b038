/** Extracts the author's doc comments from a choreography's source, for the explorer to display. */
import { posix } from "node:path";
import { Node } from "ts-morph";
import type { SourceFile } from "ts-morph";
import { meaningOf } from "../../codegen/read/reach.ts";
import { expressionOf, identifiersIn } from "../../codegen/read/source.ts";
import type { SourceCode } from "../../codegen/read/source.ts";

/**
 * Returns the first sentence of the doc comment on the function or event that `code` refers to, or
 * "" if it has none.
 */
export function commentOn(code: SourceCode | undefined): string {
  const expression = code && expressionOf(code);
  if (expression === undefined) return "";
  const folder = posix.dirname(expression.getSourceFile().getFilePath());
  const [last] = identifiersIn(expression);
  const meaning = last && meaningOf(last, folder);
  if (meaning?.kind !== "own") return "";
  const { declaration } = meaning;
  const documented = Node.isVariableDeclaration(declaration)
    ? declaration.getVariableStatement()
    : declaration;
  if (!Node.isJSDocable(documented)) return "";
  return firstSentence(documented.getJsDocs().at(-1)?.getDescription() ?? "");
}

/** Returns a file's leading block comment as plain text, or "" if it has none. */
export function leadingComment(file: SourceFile): string {
  const [first] = file.getStatementsWithComments();
  const text = first?.getLeadingCommentRanges()[0]?.getText() ?? first?.getText() ?? "";
  if (!text.startsWith("/*")) return "";
  const lines = text.replaceAll(/^\/\*+|\*\/$/g, "").split("\n");
  return plain(lines.map((line) => line.replace(/^\s*\*\s?/, "")).join("\n"));
}

function firstSentence(text: string): string {
  return /^.*?[.!?](?=\s|$)/.exec(plain(text))?.[0] ?? plain(text);
}

function plain(text: string): string {
  return text.replaceAll("`", "").replaceAll(/\s+/g, " ").trim();
}
