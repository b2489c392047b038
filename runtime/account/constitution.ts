/**
 * Who belongs to an account, and whose word counts: a plain document. Each names the one before it, and a quorum
 * of its devices decides on the next.
 */
import { ProtocolError } from "../../dsl/errors/errors.ts";
import { labelled, toHex } from "../crypto/hash.ts";
import { checkPublicKey } from "../crypto/signature.ts";
import type { VotingKey } from "../crypto/voting-key.ts";
import { detached } from "../event/detached.ts";
import type { DeviceMember } from "../event/device.ts";
import { encode } from "../value/cbor.ts";
import { MAX_FORMER, misshapen } from "./constitution-schema.ts";

/** Whoever helps to get the account back when its devices are lost. It votes on nothing. @tier advanced */
export interface GuardianMember {
  readonly id: string;
  readonly kind: "guardian";
  /** Ed25519 public key, 32 bytes. */
  readonly signingKey: Uint8Array;
}

/** @tier advanced */
export type Member = DeviceMember | GuardianMember;

type Voter = DeviceMember & { readonly votingKey: VotingKey };

/** Who belonged to the account once. @tier advanced */
export interface FormerMember {
  readonly id: string;
  readonly kind: Member["kind"];
  readonly signingKey: Uint8Array;
  /** Hex hashes of its last events that count, with all that it had written before them. */
  readonly last: readonly string[];
}

/** A key that devices of the account share. @tier advanced */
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

/** An account's membership configuration: its members, their public keys and the group keys. @tier advanced */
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

/** What the next constitution is to say otherwise than this one. @tier advanced */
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
 * The first constitution of an account.
 *
 * @param members in any order
 * @throws ProtocolError `InvalidInput` where nobody could live under it
 */
export function firstConstitution(members: readonly Member[]): Constitution {
  const document = { height: 0, members: byId(members), former: [], keys: [] };
  return checkedConstitution(document, faultOf(document));
}

/** @throws ProtocolError `InvalidInput` for a `fault`, or a malformed document */
export function checkedConstitution(
  document: ConstitutionDocument,
  fault: string | undefined,
): Constitution {
  const issue = misshapen(document) ?? fault;
  if (issue === undefined) return constitutionOf(detached(document));
  throw new ProtocolError({
    code: "InvalidInput",
    what: `invalid membership configuration: ${issue}`,
    todo: issue.includes(" at most ")
      ? "See docs/reference/limits.md; the account is unchanged"
      : "Give each member a unique id and keys, and remove only current members",
  });
}

export function byId<One extends { readonly id: string }>(members: readonly One[]): readonly One[] {
  return members.toSorted((a, b) => (a.id < b.id ? -1 : 1));
}
