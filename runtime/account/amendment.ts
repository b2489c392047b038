/** How one constitution follows another. */
import { toHex } from "../crypto/hash.ts";
import { show } from "../event/show.ts";
import { MAX_ENDS } from "./constitution-schema.ts";
import { byId, checkedConstitution, constitutionOf, faultOf } from "./constitution.ts";
import type {
  Constitution,
  ConstitutionChange,
  ConstitutionDocument,
  GroupKey,
  Member,
} from "./constitution.ts";

/**
 * The constitution that a change makes of another.
 *
 * @param endsOf hashes of a member's last events, which are to count when it has left
 * @throws ProtocolError `InvalidInput` where nobody could live under it
 */
export function amended(
  before: Constitution,
  { add = [], remove = [], keys = [] }: ConstitutionChange,
  endsOf: (id: string) => readonly string[],
): Constitution {
  const leaving = before.members.filter((member) => remove.includes(member.id));
  const changed = new Set([...add.map((member) => member.id), ...remove]);
  const left = leaving.map(({ id, kind, signingKey }) => ({
    id,
    kind,
    signingKey,
    last: endsOf(id).slice(0, MAX_ENDS).toSorted(),
  }));
  const renewed = new Set(keys.map(({ keyset }) => keyset));
  const document: ConstitutionDocument = {
    height: before.height + 1,
    previous: before.hash,
    members: byId([...before.members.filter((member) => !changed.has(member.id)), ...add]),
    former: byId([...before.former, ...left]),
    keys: [...before.keys.filter(({ keyset }) => !renewed.has(keyset)), ...keys].toSorted((a, b) =>
      a.keyset < b.keyset ? -1 : 1,
    ),
  };
  const known = new Set([...before.members, ...before.former].map(({ id }) => id));
  const unknown = remove.find((id) => !known.has(id));
  const fault =
    unknown === undefined ? undefined : `'${unknown}' cannot be removed because it is not a member`;
  return checkedConstitution(document, fault ?? successionFault(before, document));
}

/** Why the second constitution cannot come after the first; nothing where it can. */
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
    if (!isSame(one, same)) return `${one.id} has another signing key in it`;
    // Else whoever proposes to add a tablet could take over the votes of all others with it.
    // One that had none can get a vote, as a new member can: the holders are shown it.
    const votes = votesOf(one);
    if (votes !== "" && members.has(one.id) && votes !== votesOf(members.get(one.id)))
      return `${one.id} has another voting key in it`;
  }
  for (const one of before.former) {
    const same = former.get(one.id);
    if (same === undefined || !isSame(one, same) || same.last.join() !== one.last.join())
      return `it changes the removal record of ${one.id}`;
  }
  const old = before.keys.find((key) => !canFollow(key, next.keys));
  if (old !== undefined) return `its ${old.keyset} key does not have a higher fencing token`;
  const hasVoter = constitutionOf(next).voters.length > 0;
  if (before.voters.length > 0 && !hasVoter) return "it has no voting device";
  const known = new Set([...before.members, ...before.former].map((member) => member.id));
  if (next.former.some((member) => !known.has(member.id)))
    return "it removes a device that was never a member";
  return faultOf(next);
}

/** A key stays as it is, or another one comes under a higher token. One that is gone could come back as an old one. */
function canFollow(key: GroupKey, next: readonly GroupKey[]): boolean {
  const other = next.find(({ keyset }) => keyset === key.keyset);
  return other !== undefined && (other.token > key.token || show(other) === show(key));
}

type Known = Pick<Member, "kind" | "signingKey">;

function isSame(a: Known, b: Known): boolean {
  return a.kind === b.kind && toHex(a.signingKey) === toHex(b.signingKey);
}

function votesOf(member: Member | undefined): string {
  const key = member?.kind === "device" ? member.votingKey : undefined;
  return key === undefined ? "" : `${toHex(key.root)} ${key.from}`;
}
