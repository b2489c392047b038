/**
 * A small pretty-printer for generated code. A value stays on one line if it fits, and is otherwise
 * broken up.
 */
import { quoted } from "../read/option-text.ts";

/** The maximum line length of generated code. */
export const maxLineLength = 100;

export function fitsLine(line: string): boolean {
  return line.length <= maxLineLength;
}

/**
 * A value to print: verbatim code, a list of strings (`names`), an object, a list of values, or a
 * list whose items can have comments.
 */
export type Written =
  | string
  | { readonly names: readonly string[] }
  | { readonly fields: readonly (readonly [name: string, value: Written])[] }
  | { readonly values: readonly Written[] }
  | { readonly items: readonly WrittenItem[] };

export interface WrittenItem {
  readonly comment?: string;
  readonly value: Written;
}

/**
 * Prints `value` for a line that is indented by `indent`. The first line of the result has no
 * indentation.
 * @param taken the width of the other text on the first line, such as the field's name and a comma
 */
export function printValue(value: Written, indent: string, taken: number): string {
  const line = onOneLine(value);
  if (line !== undefined && indent.length + taken + line.length <= maxLineLength) return line;
  if (typeof value === "string") return indented(value, indent);
  const inner = `${indent}  `;
  if ("names" in value) {
    return ["[", ...value.names.map((name) => `${inner}${quoted(name)},`), `${indent}]`].join("\n");
  }
  if ("values" in value) {
    const lines = value.values.map((each) => `${inner}${printValue(each, inner, 1)},`);
    return ["[", ...lines, `${indent}]`].join("\n");
  }
  if ("items" in value) {
    const lines = value.items.flatMap((item) => [
      ...(item.comment === undefined ? [] : [`${inner}// ${item.comment}`]),
      `${inner}${printValue(item.value, inner, 1)},`,
    ]);
    return ["[", ...lines, `${indent}]`].join("\n");
  }
  const lines = value.fields.map((field) => `${inner}${printField(field, inner)},`);
  return ["{", ...lines, `${indent}}`].join("\n");
}

function printField([name, value]: readonly [string, Written], indent: string): string {
  if (name === value) return name;
  return `${name}: ${printValue(value, indent, name.length + ": ,".length)}`;
}

/** Returns `value` on one line, or `undefined` if it always needs several. */
function onOneLine(value: Written): string | undefined {
  if (typeof value === "string") return value.includes("\n") ? undefined : value;
  if ("names" in value) return `[${value.names.map(quoted).join(", ")}]`;
  if ("values" in value) {
    const lines = value.values.map(onOneLine);
    return lines.includes(undefined) ? undefined : `[${lines.join(", ")}]`;
  }
  if ("items" in value) {
    const [only, other] = value.items;
    if (only === undefined) return "[]";
    const line =
      other === undefined && only.comment === undefined ? onOneLine(only.value) : undefined;
    return line === undefined ? undefined : `[${line}]`;
  }
  if (value.fields.length === 0) return "{}";
  const properties: string[] = [];
  for (const [name, each] of value.fields) {
    const line = onOneLine(each);
    if (line === undefined) return undefined;
    properties.push(name === line ? name : `${name}: ${line}`);
  }
  return `{ ${properties.join(", ")} }`;
}

/** `text` with `indent` before each of its lines but the first. */
export function indented(text: string, indent: string): string {
  return text.replaceAll("\n", `\n${indent}`);
}
