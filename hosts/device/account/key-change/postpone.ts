/** Writes the notes that `postponed.ts` reads. */
import type { KeyContext } from "./context.ts";
import { notes, postponedFor } from "./postponed.ts";

export function postpone(context: KeyContext, keyset: string, guardians: readonly string[]): void {
  const { groupKey } = context.keys.require(keyset);
  const known = postponedFor(context, groupKey);
  if (guardians.some((id) => !known.includes(id))) notes.write(context, { groupKey, guardians });
}

export function endPostponement(context: KeyContext, keyset: string): void {
  const { groupKey } = context.keys.require(keyset);
  if (postponedFor(context, groupKey).length > 0) notes.write(context, { groupKey, guardians: [] });
}
