/** Declarations as short code, for readers of the reference. */
import { ts } from "ts-morph";
import { textOf } from "./declarations.ts";

/** A longer type is easier to read from the members that are listed below it. */
const LONGEST = 100;

function plain(node: ts.Node): string {
  return textOf(node)
    .replaceAll(/NoInfer<(\w+)>/g, "$1")
    .replaceAll("; }", " }");
}

function nameOf({ name, questionToken, dotDotDotToken }: ts.ParameterDeclaration): string {
  const text = ts.isIdentifier(name) ? name.text : "options";
  return `${dotDotDotToken ? "..." : ""}${text}${questionToken ? "?" : ""}`;
}

function callOf({ parameters, type }: ts.SignatureDeclaration): string {
  const typed = parameters.map((each) => nameOf(each) + (each.type ? `: ${plain(each.type)}` : ""));
  const result = type === undefined ? "" : `: ${plain(type)}`;
  const names = `(${parameters.map(nameOf).join(", ")})`;
  const forms = [`(${typed.join(", ")})${result}`, names + result];
  return forms.find((text) => text.length <= LONGEST) ?? names;
}

/** The code that follows a declaration's name: its parameters, its type, or nothing if that is too long to help. */
export function signatureOf(declaration: ts.Declaration): string {
  if (ts.isFunctionLike(declaration) && !ts.isAccessor(declaration)) return callOf(declaration);
  const { type, questionToken } = declaration as Partial<ts.PropertySignature>;
  if (type === undefined || ts.isTypeLiteralNode(type) || ts.isConditionalTypeNode(type)) return "";
  if (ts.isFunctionTypeNode(type)) return callOf(type);
  const text = questionToken ? plain(type).replace(/ \| undefined$/, "") : plain(type);
  if (text.length > LONGEST) return "";
  return `${ts.isTypeAliasDeclaration(declaration) ? " =" : ":"} ${text}`;
}
