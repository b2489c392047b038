/**
 * Who belongs to an account, and whose word counts: a plain document. Each names the one before it, and a quorum
 * of its devices decides on the next.
 */
import { ProtocolError } from "../../dsl/errors.ts";
import { labelled, toHex } from "../crypto/hash.ts";
import { checkPublicKey } from "../crypto/signature.ts";
import type { VotingKey } from "../crypto/voting-key.ts";
import { detached } from "../event/detached.ts";
import type { DeviceMember } from "../event/device.ts";
import { show } from "../event/show.ts";
import { encode } from "../value/cbor.ts";
import { MAX_ENDS, MAX_FORMER, misshapen } from "./constitution-schema.ts";

/** Whoever helps to get the account back when its devices are lost. It votes on nothing. */
export interface GuardianMember {
  readonly id: string;
  readonly kind: "guardian";
  /** Ed25519 public key, 32 bytes. */
  readonly signingKey: Uint8Array;
}

export type Member = DeviceMember | GuardianMember;

type Voter = DeviceMember & { readonly votingKey: VotingKey };

/** Who belonged to the account once. */
export interface FormerMember {
  readonly id: string;
  readonly kind: Member["kind"];
  readonly signingKey: Uint8Array;
  /** Hex hashes of its last events that count, with all that it had written before them. */
  readonly last: readonly string[];
}

/** A key that devices of the account share. */
export interface GroupKey {
  /** What the key is for, for example `dkd`. */
  readonly keyset: string;
  /** 32 bytes. */
  readonly groupKey: Uint8Array;
  /** Hash of the public package that the devices' shares belong to. */
  readonly packageHash: Uint8Array;
  /** How many devices together use it. */
  readonly threshold: number;
  /** Token of the operation lock under which it was made: another package takes a higher one. 0 for one without a lock. */
  readonly token: number;
}

/** A constitution as it stands on the ledger. Lists are in ascending order of id, or of key set. */
export interface ConstitutionDocument {
  /** 0 for the account's first. */
  readonly height: number;
  /** Hex hash of the one before; absent in the first. */
  readonly previous?: string;
  readonly members: readonly Member[];
  readonly former: readonly FormerMember[];
  readonly keys: readonly GroupKey[];
}

/** An account's membership configuration: its members, their public keys and the group keys. */
export interface Constitution extends ConstitutionDocument {
  /** The hash that identifies it, in hex. */
  readonly hash: string;
  /** The members that are not guardians. */
  readonly devices: readonly DeviceMember[];
  /** The devices that have a vote. */
  readonly voters: readonly Voter[];
  /** The number of voters needed for a decision. */
  readonly quorum: number;
}

/** Payloads are frozen, and many events carry the same one. */
const constitutions = new WeakMap<ConstitutionDocument, Constitution>();

/** The constitution that the document is. */
export function constitutionOf(document: ConstitutionDocument): Constitution {
  const known = constitutions.get(document);
  if (known !== undefined) return known;
  const devices = document.members.filter((member) => member.kind === "device");
  const voters = devices.filter((device): device is Voter => device.votingKey !== undefined);
  const made = Object.freeze({
    ...document,
    hash: hashOf(document),
    devices: Object.freeze(devices),
    voters: Object.freeze(voters),
    quorum: quorumOf(voters.length),
  });
  constitutions.set(document, made);
  return made;
}

/** What stands on the ledger of a constitution. */
export function plainConstitution({
  height,
  previous,
  members,
  former,
  keys,
}: ConstitutionDocument): ConstitutionDocument {
  return { height, ...(previous === undefined ? {} : { previous }), members, former, keys };
}

function hashOf(document: ConstitutionDocument): string {
  return toHex(labelled("aura/constitution/v1", encode(plainConstitution(document))));
}

/**
 * How many of so many devices decide: enough that two quorums share one that is honest, though another is not. Of
 * 1 to 7: 1, 2, 3, 3, 4, 4, 5.
 */
export function quorumOf(devices: number): number {
  return Math.min(devices, Math.floor((devices + 1) / 2) + 1);
}

/** Why nobody can live under this constitution; nothing for a good one. */
export function faultOf(document: ConstitutionDocument): string | undefined {
  const { height, members, former, keys } = document;
  const devices = members.filter((member) => member.kind === "device");
  if (devices.length === 0) return "it has no device";
  const late = devices.find(({ votingKey: key }) => key !== undefined && key.from > height);
  if (late !== undefined) return `the voting key of ${late.id} starts at a later height`;
  if (!isAscending(members.map((member) => member.id))) return "its members are out of order";
  if (!isAscending(former.map((member) => member.id))) return "its former members are out of order";
  if (!isAscending(keys.map(({ keyset }) => keyset))) return "its keys are out of order";
  const people = [...members, ...former];
  // Counted on joining, so that a member can always be removed.
  if (people.length > MAX_FORMER)
    return `an account admits at most ${MAX_FORMER} members in its lifetime`;
  // One key under two names would let one device count twice.
  const signing = people.map(({ signingKey }) => toHex(signingKey));
  if (new Set(signing).size < signing.length) return "two of its members share a signing key";
  if (new Set(people.map((one) => one.id)).size < people.length)
    return "it includes a removed member";
  return members.every(({ signingKey }) => isPublicKey(signingKey))
    ? undefined
    : "it contains an invalid key";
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

function isAscending(names: readonly string[]): boolean {
  return names.every((name, at) => at === 0 || (names[at - 1] ?? "") < name);
}

export function isPublicKey(key: Uint8Array): boolean {
  try {
    checkPublicKey(key);
    return true;
  } catch (error) {
    if (error instanceof ProtocolError) return false;
    throw error;
  }
}

/** What the next constitution is to say otherwise than this one. */
export interface ConstitutionChange {
  /**
   * New members, and devices that had no vote and get one. A device that lost its voting key comes back under another
   * name, with new keys.
   */
  readonly add?: readonly Member[];
  /** Ids of those who leave. */
  readonly remove?: readonly string[];
  /** New keys, or other packages of those that there are. */
  readonly keys?: readonly GroupKey[];
}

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
  return checked(document, fault ?? successionFault(before, document));
}

/**
 * The first constitution of an account.
 *
 * @param members in any order
 * @throws ProtocolError `InvalidInput` where nobody could live under it
 */
export function firstConstitution(members: readonly Member[]): Constitution {
  const document = { height: 0, members: byId(members), former: [], keys: [] };
  return checked(document, faultOf(document));
}

function checked(document: ConstitutionDocument, fault: string | undefined): Constitution {
  const issue = misshapen(document) ?? fault;
  if (issue === undefined) return constitutionOf(detached(document));
  throw new ProtocolError({
    code: "InvalidInput",
    what: `invalid membership configuration: ${issue}`,
    todo: issue.includes(" at most ")
      ? "See docs/limits.md; the account is unchanged"
      : "Give each member a unique id and keys, and remove only current members",
  });
}

function byId<One extends { readonly id: string }>(members: readonly One[]): readonly One[] {
  return members.toSorted((a, b) => (a.id < b.id ? -1 : 1));
}
