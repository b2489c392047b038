/**
 * Control-flow analysis of a parsed session type. It determines whether a step can follow an item,
 * and whether a loop has an exit.
 */
import type { SessionItem, SessionTree } from "./tree.ts";

/**
 * Returns the exits of `items`: `""` for reaching their end, `"abort"`, or the name of a loop that
 * they jump back to.
 */
function exitsOf(items: SessionTree): ReadonlySet<string> {
  const all = items.map(exitsOfItem);
  // Only the last item can reach the end of the sequence. The parser has checked that the others
  // continue.
  return new Set([
    ...all.flatMap((exits) => [...exits].filter((exit) => exit !== "")),
    ...(all.at(-1) ?? []),
  ]);
}

/**
 * Returns the exits of one item: `""` if control can pass to the next item, `"abort"`, or the name
 * of an enclosing loop that it jumps back to.
 */
export function exitsOfItem(item: SessionItem): ReadonlySet<string> {
  switch (item.kind) {
    case "step":
      return new Set([""]);
    case "again":
    case "abort":
      return new Set([item.label]);
    case "rec":
      return new Set([...exitsOf(item.items)].filter((exit) => exit !== item.label));
    case "choice":
      return new Set(item.branches.flatMap(({ items }) => [...exitsOf(items)]));
    case "parallel": {
      const blocks = item.blocks.map(({ items }) => exitsOf(items));
      // A parallel continues only if every block can reach its end. For a race, one block is
      // enough.
      const cannotContinue = !item.isRace && blocks.some((exits) => !exits.has(""));
      const all = blocks.flatMap((exits) => [...exits]);
      return new Set(all.filter((exit) => exit !== "" || !cannotContinue));
    }
  }
}
