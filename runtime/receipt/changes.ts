/**
 * Describes membership changes for a receipt, the transcript of a session that a third party can
 * verify. `history.ts` checks their votes. `checkReceipt` compares this text, so it is part of the
 * receipt format: reword it only through a new version in `wording.ts`.
 */
import type { AccountRoster } from "../account/authority.ts";
import type { Constitution } from "../account/constitution.ts";
import type { Wording } from "./wording.ts";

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
  return { height: first.height, says: describeCreation(first), votedBy: [] };
}

function describeCreation({ members }: Constitution): string {
  return `the account begins with ${members.map(({ id }) => id).join(", ")}`;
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
export function describeChange(
  next: Constitution,
  previous: Constitution | undefined,
  wording: Wording,
): string {
  if (previous === undefined) return describeCreation(next);
  const after = next.members.map(({ id }) => id);
  const before = previous.members.map(({ id }) => id);
  const joined = after.filter((id) => !before.includes(id));
  const left = before.filter((id) => !after.includes(id));
  const changes = [
    ...(joined.length > 0 ? [wording.joined(joined)] : []),
    ...(left.length > 0 ? [wording.left(left)] : []),
  ];
  return changes.length > 0 ? changes.join(", ") : wording.keysChanged;
}
