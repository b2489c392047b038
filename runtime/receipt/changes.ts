/**
 * Describes membership changes for a receipt, the transcript of a session that a third party can
 * verify. `history.ts` checks their votes.
 */
import type { AccountRoster } from "../account/authority.ts";
import type { Constitution } from "../account/constitution.ts";

/** One change of an account's members or keys, as a receipt lists it. @tier advanced */
export interface AccountChange {
  /**
   * The sequence number of the constitution (membership configuration) that results from the
   * change.
   */
  readonly height: number;
  /** The change in words, such as "laptop joins". */
  readonly says: string;
  /**
   * Ids of the members that authorised the change. Empty for the account's creation, and for a
   * change that the receipt cannot prove.
   */
  readonly votedBy: readonly string[];
}

/** Returns the history entry for an account's creation. */
export function creationEntry(first: Constitution): AccountChange {
  return { height: first.height, says: describeChange(first, undefined), votedBy: [] };
}

/**
 * Returns the last constitution that an unbroken chain of votes links to the account's first. Later
 * ones could be forged.
 * @param changes one entry for each constitution of the roster, oldest first, so `changes[at + 1]`
 * is the change that replaced `earlier[at]`
 */
export function lastProved(
  { earlier, constitution }: AccountRoster,
  changes: readonly AccountChange[],
): Constitution {
  return earlier.find((_, at) => changes[at + 1]?.votedBy.length === 0) ?? constitution;
}

/**
 * Looks up a current or former member. An id's signing key never changes, and an id is never
 * reused.
 */
export function memberOf({ members, former }: Constitution, id: string) {
  return [...members, ...former].find((member) => member.id === id);
}

/**
 * Describes in words how the constitution `next` differs from `previous`, which is `undefined` for
 * the account's first.
 */
export function describeChange(next: Constitution, previous: Constitution | undefined): string {
  const joinIds = (list: Constitution["members"]) => list.map(({ id }) => id).join(", ");
  if (previous === undefined) return `the account begins with ${joinIds(next.members)}`;
  const idsOf = (list: Constitution["members"]) => new Set(list.map(({ id }) => id));
  const now = idsOf(next.members);
  const then = idsOf(previous.members);
  const came = next.members.filter(({ id }) => !then.has(id));
  const left = previous.members.filter(({ id }) => !now.has(id));
  const changes = [
    ...(came.length > 0 ? [`${joinIds(came)} joins`] : []),
    ...(left.length > 0 ? [`${joinIds(left)} leaves`] : []),
  ];
  return changes.length > 0 ? changes.join(", ") : "its keys change";
}
