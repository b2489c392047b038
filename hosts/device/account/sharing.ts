/** Rules for who holds a key. */
import type { Ledger } from "../../../runtime/index.ts";
import type { Sharing } from "./options.ts";

export function sharingOf({ members, threshold }: Sharing): Sharing {
  return { members, threshold };
}

export function isSameSharing(a: Sharing | undefined, b: Sharing | undefined): boolean {
  if (a === undefined || b === undefined) return false;
  return a.threshold === b.threshold && isSameSet(a.members, b.members);
}

export function isSameSet(a: readonly string[], b: readonly string[]): boolean {
  return a.toSorted().join() === b.toSorted().join();
}

/** The sharing without the members that have left the account. */
export function withoutFormer({ state }: Ledger, { members, threshold }: Sharing): Sharing {
  return { members: members.filter((id) => state.member(id) !== undefined), threshold };
}

/** Adds as many candidates as the threshold needs, if there are enough. */
export function filledUp({ members, threshold }: Sharing, candidates: readonly string[]): Sharing {
  const all = [...new Set([...members, ...candidates])];
  return { members: all.slice(0, Math.max(threshold, members.length)), threshold };
}

export function idsOf(members: readonly { readonly id: string }[]): readonly string[] {
  return members.map(({ id }) => id);
}

export function guardiansOf({ state }: Ledger): readonly string[] {
  return idsOf(state.constitution.members.filter(({ kind }) => kind === "guardian"));
}
