/** Groups events by a key, in their order. */
import type { SignedEvent } from "../event/envelope.ts";
import { getOrMake } from "../get-or-make.ts";

export function groupEvents(
  events: readonly SignedEvent[],
  keyOf: (event: SignedEvent) => string,
): ReadonlyMap<string, readonly SignedEvent[]> {
  const groups = new Map<string, SignedEvent[]>();
  for (const event of events) getOrMake(groups, keyOf(event), () => []).push(event);
  return groups;
}
