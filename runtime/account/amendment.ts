/**
 * Builds and validates a successor: the constitution (an account's membership configuration) that
 * is to replace the current one.
 */
import { toHex } from "../crypto/hash.ts";
import { show } from "../event/show.ts";
import { MAX_ENDS } from "./constitution-schema.ts";
import {
  sortedById,
  checkedConstitution,
  constitutionOf,
  constitutionFault,
} from "./constitution.ts";
import type {
  Constitution,
  ConstitutionChange,
  ConstitutionDocument,
  GroupKey,
  Member,
  NamedGuardians,
} from "./constitution.ts";
import { quotedInput } from "../../dsl/errors/quoted-input.ts";
import { present } from "../../dsl/support/defined-fields.ts";

/**
 * Applies a change to a constitution, and returns the successor.
 * @param endsOf returns the hashes of a removed member's last valid events
 * @throws ProtocolError `InvalidInput` if the result is not a valid successor
 */
export function amendConstitution(
  before: Constitution,
  { add = [], remove = [], keys = [], guardians }: ConstitutionChange,
  endsOf: (id: string) => readonly string[],
): Constitution {
  const leaving = before.members.filter((member) => remove.includes(member.id));
  const changed = new Set([...add.map((member) => member.id), ...remove]);
  const newlyRemoved = leaving.map(({ id, kind, signingKey }) => ({
    id,
    kind,
    signingKey,
    last: endsOf(id).slice(0, MAX_ENDS).toSorted(),
  }));
  const renewed = new Set(keys.map(({ keyset }) => keyset));
  const members = sortedById([
    ...before.members.filter((member) => !changed.has(member.id)),
    ...add,
  ]);
  const document: ConstitutionDocument = {
    height: before.height + 1,
    previous: before.hash,
    members,
    former: sortedById([...before.former, ...newlyRemoved]),
    keys: [...before.keys.filter(({ keyset }) => !renewed.has(keyset)), ...keys].toSorted((a, b) =>
      a.keyset < b.keyset ? -1 : 1,
    ),
    ...present({ guardians: guardians ?? inheritedGuardians(before, members) }),
  };
  const known = new Set([...before.members, ...before.former].map(({ id }) => id));
  const unknown = remove.find((id) => !known.has(id));
  const fault =
    unknown === undefined
      ? undefined
      : `${quotedInput(unknown, { mark: "'" })} cannot be removed because it is not a member`;
  return checkedConstitution(document, fault ?? successionFault(before, document));
}

/** Returns the reason why `next` cannot succeed `before`, or `undefined` if it can. */
export function successionFault(
  before: Constitution,
  next: ConstitutionDocument,
): string | undefined {
  if (next.previous !== before.hash || next.height !== before.height + 1)
    return "it has a different predecessor";
  const members = new Map(next.members.map((member) => [member.id, member]));
  const former = new Map(next.former.map((member) => [member.id, member]));
  for (const one of before.members) {
    const same = members.get(one.id) ?? former.get(one.id);
    if (same === undefined) return `${one.id} is listed neither as a member nor as removed`;
    if (!hasSameIdentity(one, same)) return `${one.id} has another signing key in it`;
    // An existing voting key must not change, or a proposal that adds a device could also take over
    // everyone's votes. A member that has no voting key may be given one: like a new member, that
    // change is visible to the users who approve the proposal.
    const votes = votingKeyText(one);
    if (votes !== "" && members.has(one.id) && votes !== votingKeyText(members.get(one.id)))
      return `${one.id} has another voting key in it`;
  }
  for (const one of before.former) {
    const same = former.get(one.id);
    if (same === undefined || !hasSameIdentity(one, same) || same.last.join() !== one.last.join())
      return `it changes the removal record of ${one.id}`;
  }
  const old = before.keys.find((key) => !isKeptOrRenewed(key, next.keys));
  if (old !== undefined) return `its ${old.keyset} key does not have a higher fencing token`;
  if (namesGuardians(before, next)) {
    const rest = (one: ConstitutionDocument): string => show([one.members, one.keys]);
    if (next.guardians === undefined) return "it drops the named guardians";
    // The users are asked only about the guardians.
    if (rest(before) !== rest(next)) return "it names guardians along with another change";
  }
  const hasVoter = constitutionOf(next).voters.length > 0;
  if (before.voters.length > 0 && !hasVoter) return "it has no voting device";
  const known = new Set([...before.members, ...before.former].map((member) => member.id));
  if (next.former.some((member) => !known.has(member.id)))
    return "it removes a device that was never a member";
  return constitutionFault(next);
}

/** Whether the successor chooses the named guardians anew, beyond what follows from its members. */
export function namesGuardians(before: Constitution, next: ConstitutionDocument): boolean {
  const inherited = inheritedGuardians(before, next.members);
  return (
    inherited?.threshold !== next.guardians?.threshold ||
    inherited?.members.join() !== next.guardians?.members.join()
  );
}

/** A guardian that joins is not named: it gets the data only when the user says so. */
function inheritedGuardians(
  { guardians }: Constitution,
  members: readonly Member[],
): NamedGuardians | undefined {
  if (guardians === undefined) return undefined;
  const named = members.filter(({ id }) => guardians.members.includes(id));
  return { members: named.map(({ id }) => id), threshold: guardians.threshold };
}

/**
 * Whether a group key is unchanged in the successor, or replaced under a higher fencing token. Keys
 * cannot be deleted, because an old package could then return.
 */
function isKeptOrRenewed(key: GroupKey, next: readonly GroupKey[]): boolean {
  const other = next.find(({ keyset }) => keyset === key.keyset);
  return other !== undefined && (other.token > key.token || show(other) === show(key));
}

type Known = Pick<Member, "kind" | "signingKey">;

function hasSameIdentity(a: Known, b: Known): boolean {
  return a.kind === b.kind && toHex(a.signingKey) === toHex(b.signingKey);
}

function votingKeyText(member: Member | undefined): string {
  const key = member?.kind === "device" ? member.votingKey : undefined;
  return key === undefined ? "" : `${toHex(key.root)} ${key.from}`;
}
