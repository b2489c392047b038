/**
 * Left-factors a choice whose branches start with the same steps, so that an error can suggest the
 * fix: `{ A . B | A . C }` becomes `A . { B | C }`.
 */

/** Formats sequences and choices in some notation. */
export interface TextForm {
  readonly sequence: (items: readonly string[]) => string;
  readonly choice: (branches: readonly string[]) => string;
}

/**
 * Returns the text of a choice with the common prefixes of its branches factored out.
 * @param branches the items of each branch, in order
 * @returns `undefined` if one branch is a proper prefix of another
 */
export function leftFactored(
  branches: readonly (readonly string[])[],
  text: TextForm,
): string | undefined {
  const groups = new Map<string, (readonly string[])[]>();
  for (const [first, ...rest] of branches) {
    if (first === undefined) return undefined;
    groups.set(first, [...(groups.get(first) ?? []), rest]);
  }
  const parts: string[] = [];
  for (const [first, rests] of groups) {
    const allEndHere = rests.every((rest) => rest.length === 0);
    const [only = [], ...others] = rests;
    const after = others.length === 0 ? only : [leftFactored(rests, text)];
    const items = allEndHere ? [] : after.flatMap((item) => item ?? []);
    if (!allEndHere && items.length < after.length) return undefined;
    parts.push(text.sequence([first, ...items]));
  }
  return parts.length === 1 ? parts[0] : text.choice(parts);
}

const notation: TextForm = {
  sequence: (items) => items.join(" . "),
  choice: (branches) => `{ ${branches.join(" | ")} }`,
};

/** Left-factors a choice written in the session notation. `text` is the text between its braces. */
export function leftFactoredNotation(text: string): string | undefined {
  const branches: string[][] = [[""]];
  let depth = 0;
  for (const char of text.replaceAll(/\s+/g, " ")) {
    if ("{(".includes(char)) depth += 1;
    if ("})".includes(char)) depth -= 1;
    const items = branches.at(-1) ?? [];
    if (depth === 0 && char === "|") branches.push([""]);
    else if (depth === 0 && ".→".includes(char)) items.push("");
    else items.push(`${items.pop() ?? ""}${char}`);
  }
  const trimmed = branches.map((items) => items.map((item) => item.trim()));
  return leftFactored(trimmed, notation);
}
