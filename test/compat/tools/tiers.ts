/** The tier of an export, which its doc comment gives as a tag. */
import { ts } from "ts-morph";
import type { Api } from "./declarations.ts";

const TIERS: readonly string[] = ["everyday", "advanced", "internal"];

function tiersIn(declaration: ts.Declaration): readonly string[] {
  return ts
    .getJSDocTags(declaration)
    .filter(({ tagName }) => tagName.text === "tier")
    .map(({ comment }) => ts.getTextOfJSDocComment(comment) ?? "");
}

/**
 * The symbol's tier; `undefined` if it has none, an unknown one or several. Each declaration needs the tag, because an
 * editor may show the comment of only one: the overload that is called, or the type that has a value's name.
 */
export function tierOf({ declarations = [] }: ts.Symbol): string | undefined {
  const tags = declarations.map((declaration) => tiersIn(declaration).join());
  return TIERS.find((tier) => tags.length > 0 && tags.every((tag) => tag === tier));
}

interface TieredExport {
  /** A key of `exports` in package.json, such as `./server`. */
  readonly entry: string;
  readonly name: string;
  readonly tier: string | undefined;
}

export function tieredExports({ entries }: Api): readonly TieredExport[] {
  return entries.flatMap(({ subpath, exports }) =>
    exports.map(({ name, symbol }) => ({ entry: subpath, name, tier: tierOf(symbol) })),
  );
}
