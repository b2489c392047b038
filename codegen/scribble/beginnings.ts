/**
 * Left-factors a Scribble choice whose branches start with the same interactions, by moving those
 * interactions in front of the choice. An error message suggests the result as the fix.
 */
import type { SourceLocation } from "../../dsl/errors/errors.ts";
import { leftFactored } from "../../dsl/session/beginnings.ts";
import type { Block, ChoiceAt, Interaction, ScribbleModule, Signature } from "./syntax.ts";

/**
 * Returns the left-factored Scribble source of the choice that has a branch at `place`. Returns
 * `undefined` if there is no such choice, or if one of its branches is a proper prefix of another.
 */
export function leftFactoredChoice(
  { protocols }: ScribbleModule,
  place: SourceLocation,
): string | undefined {
  const startsAtPlace = ({ place: { line, column } }: Block) =>
    line === place.line && column === place.column;
  const choice = protocols
    .flatMap(({ body }) => choicesIn(body))
    .find(({ branches }) => branches.some(startsAtPlace));
  if (choice === undefined) return undefined;
  const branches = choice.branches.map(({ interactions }) => interactions.map(textOf));
  return leftFactored(branches, {
    sequence: (items) => items.join(" "),
    choice: (parts) => choiceText(choice, parts),
  });
}

function choicesIn({ interactions }: Block): readonly ChoiceAt[] {
  return interactions.flatMap((each) => [
    ...(each.kind === "choice" ? [each] : []),
    ...blocksOf(each).flatMap(choicesIn),
  ]);
}

function blocksOf(each: Interaction): readonly Block[] {
  switch (each.kind) {
    case "choice":
      return each.branches;
    case "rec":
      return [each.body];
    case "par":
      return each.blocks;
    default:
      return [];
  }
}

function textOf(each: Interaction): string {
  const [first = "", ...others] = blocksOf(each).map(({ interactions }) =>
    interactions.map(textOf).join(" "),
  );
  switch (each.kind) {
    case "message": {
      const to = each.to.map(({ text }) => text).join(", ");
      return `${signatureText(each.signature)} from ${each.from.text} to ${to};`;
    }
    case "choice":
      return choiceText(each, [first, ...others]);
    case "rec":
      return `rec ${each.variable.text} { ${first} }`;
    case "continue":
      return `continue ${each.variable.text};`;
    case "par":
      return `par { ${[first, ...others].join(" } and { ")} }`;
    case "do": {
      const types = each.types.map(signatureText).join(", ");
      const roles = each.roles.map(({ role, as }) =>
        as === undefined ? role.text : `${role.text} as ${as.text}`,
      );
      return `do ${each.protocol.text}${types === "" ? "" : `<${types}>`}(${roles.join(", ")});`;
    }
  }
}

function choiceText({ at }: ChoiceAt, branches: readonly string[]): string {
  return `choice at ${at.text} { ${branches.join(" } or { ")} }`;
}

function signatureText({ name, payload }: Signature): string {
  if (payload === undefined) return name.text;
  const items = payload.map(({ name: own, type }) =>
    own === undefined ? type.text : `${own}: ${type.text}`,
  );
  return `${name.text}(${items.join(", ")})`;
}
