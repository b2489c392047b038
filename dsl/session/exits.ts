/** How one comes out of a piece of a session: whether something can follow it, and whether a recursion ends. */
import type { SessionItem, SessionTree } from "./tree.ts";

/** The ways out of `items`: `""` to their end, `abort`, or back to the recursion of a name. */
function exitsOf(items: SessionTree): ReadonlySet<string> {
  const all = items.map(exitsOfItem);
  // All but the last go on: what follows them was judged before.
  return new Set([
    ...all.flatMap((exits) => [...exits].filter((exit) => exit !== "")),
    ...(all.at(-1) ?? []),
  ]);
}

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
      const isOver = !item.isRace && blocks.some((exits) => !exits.has(""));
      const all = blocks.flatMap((exits) => [...exits]);
      return new Set(all.filter((exit) => exit !== "" || !isOver));
    }
  }
}
