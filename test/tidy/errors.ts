/** Errors are told apart by `code` and `reason`, never by their wording. */
import { ts } from "ts-morph";
import { findingAt } from "./source.ts";
import type { Finding, Source } from "./source.ts";

const TEXT_FIELDS = new Set(["message", "what", "todo", "sentence"]);
const STRING_SEARCHES =
  /^(?:includes|startsWith|endsWith|indexOf|lastIndexOf|search|match|matchAll)$/;
const EQUALITIES = new Set(["===", "!==", "==", "!="]);

/** Searches in, and comparisons with, the text of an error or an abort record. */
export function branchesOnText(source: Source): readonly Finding[] {
  const isText = (node: ts.Node | undefined): boolean =>
    node !== undefined && isErrorText(source, node);
  const isSentence = (node: ts.Node | undefined): boolean =>
    isText(node) || (node !== undefined && fieldOf(source, node) === "reason");
  const branches = (node: ts.Node): boolean => {
    if (ts.isSwitchStatement(node)) return isText(node.expression);
    if (ts.isBinaryExpression(node) && EQUALITIES.has(node.operatorToken.getText())) {
      const sides = [node.left, node.right];
      return sides.some(isText) && sides.every((side) => side.getText() !== "undefined");
    }
    if (!ts.isCallExpression(node) || !ts.isPropertyAccessExpression(node.expression)) return false;
    const { name, expression } = node.expression;
    if (/^(?:test|exec)$/.test(name.text)) return isSentence(node.arguments[0]);
    return STRING_SEARCHES.test(name.text) && isSentence(expression);
  };
  return source.nodes
    .filter(branches)
    .map((node) =>
      findingAt(source, node, "code depends on an error's wording", "Branch on code or reason"),
    );
}

function isErrorText(source: Source, node: ts.Node): boolean {
  if (TEXT_FIELDS.has(fieldOf(source, node) ?? "")) return true;
  if (!ts.isCallExpression(node)) return false;
  if (/^String\((?:error|failure|cause)\)$/.test(node.getText())) return true;
  const callee = node.expression;
  return (
    ts.isPropertyAccessExpression(callee) &&
    /^(?:toLowerCase|toUpperCase|trim|slice)$/.test(callee.name.text) &&
    isErrorText(source, callee.expression)
  );
}

/** The property that an expression reads, directly or through a local name. */
function fieldOf(source: Source, node: ts.Node): string | undefined {
  if (ts.isPropertyAccessExpression(node)) return node.name.text;
  const declaration = ts.isIdentifier(node)
    ? source.checker.getSymbolAtLocation(node)?.valueDeclaration
    : undefined;
  if (declaration === undefined) return undefined;
  if (ts.isBindingElement(declaration) && ts.isObjectBindingPattern(declaration.parent))
    return (declaration.propertyName ?? declaration.name).getText();
  const value = ts.isVariableDeclaration(declaration) ? declaration.initializer : undefined;
  return value !== undefined && ts.isPropertyAccessExpression(value) ? value.name.text : undefined;
}

/** Error literals that lack a `reason`, though their code may be `Aborted`. */
export function abortsWithoutReason(source: Source): readonly Finding[] {
  return source.nodes
    .filter((node) => ts.isObjectLiteralExpression(node))
    .filter((literal) => {
      const named = (name: string) =>
        literal.properties.find((each) => each.name?.getText() === name);
      const code = named("code");
      return code !== undefined && named("reason") === undefined && mayAbort(source, code);
    })
    .map((node) => findingAt(source, node, "an Aborted error has no reason", "Give it one"));
}

/** A code that is computed counts, unless it is a parameter whose type rules `Aborted` out. */
function mayAbort({ checker }: Source, code: ts.ObjectLiteralElementLike): boolean {
  if (code.getText().includes('"Aborted"')) return true;
  const call = code.parent.parent;
  if (!ts.isNewExpression(call) || call.expression.getText() !== "ProtocolError") return false;
  if (ts.isPropertyAssignment(code)) return !ts.isStringLiteral(code.initializer);
  const declaration = checker.getShorthandAssignmentValueSymbol(code)?.valueDeclaration;
  const type =
    declaration !== undefined && ts.isParameter(declaration)
      ? declaration.type?.getText()
      : undefined;
  return !/^(?:Exclude<.*, "Aborted">|(?!.*"Aborted")"\w+"(?: \| "\w+")*)$/.test(type ?? "");
}
