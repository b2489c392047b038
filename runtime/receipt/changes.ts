/** Membership changes as a receipt lists them. `history.ts` checks their votes. */
import type { AccountRoster } from "../account/authority.ts";
import type { Constitution } from "../account/constitution.ts";

/** What became of the account at a height. */
export interface AccountChange {
  readonly height: number;
  readonly says: string;
  /** Device ids. Nobody for the first; of a later one, its holder's word is all that there is. */
  readonly votedBy: readonly string[];
}

/** The only change of an account that still has its first constitution. */
export function beginningOf(first: Constitution): AccountChange {
  return { height: first.height, says: saysOf(first, undefined), votedBy: [] };
}

/** The last constitution to which votes lead all the way from the account's first. Anybody can make up those after it. */
export function lastProved(
  { earlier, constitution }: AccountRoster,
  changes: readonly AccountChange[],
): Constitution {
  return earlier.find((_, at) => changes[at + 1]?.votedBy.length === 0) ?? constitution;
}

/** Whoever belongs to the account or did before: nobody has another key later, or the id of somebody else. */
export function memberOf({ members, former }: Constitution, id: string) {
  return [...members, ...former].find((member) => member.id === id);
}

export function saysOf(one: Constitution, previous: Constitution | undefined): string {
  const named = (list: Constitution["members"]) => list.map(({ id }) => id).join(", ");
  if (previous === undefined) return `the account begins with ${named(one.members)}`;
  const isIn = (list: Constitution["members"]) => new Set(list.map(({ id }) => id));
  const now = isIn(one.members);
  const then = isIn(previous.members);
  const came = one.members.filter(({ id }) => !then.has(id));
  const left = previous.members.filter(({ id }) => !now.has(id));
  const changes = [
    ...(came.length > 0 ? [`${named(came)} joins`] : []),
    ...(left.length > 0 ? [`${named(left)} leaves`] : []),
  ];
  return changes.length > 0 ? changes.join(", ") : "its keys change";
}
