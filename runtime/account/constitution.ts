/**
 * The constitution: an account's membership configuration, as plain data. Each one names its
 * predecessor by hash, and a quorum of its voters elects the next.
 */
import { ProtocolError } from "../../dsl/errors/errors.ts";
import { labelled, toHex } from "../crypto/hash.ts";
import { checkPublicKey } from "../crypto/signature.ts";
import type { VotingKey } from "../crypto/voting-key.ts";
import { detached } from "../event/detached.ts";
import type { DeviceMember } from "../event/device.ts";
import { encode } from "../value/cbor.ts";
import { MAX_FORMER, schemaIssueOf } from "./constitution-schema.ts";
import { isRecoveryKit } from "./kit.ts";
import { present } from "../../dsl/support/defined-fields.ts";

/**
 * A member that helps to recover the account when its devices are lost. It has no vote.
 * @tier advanced
 */
export interface GuardianMember {
  readonly id: string;
  readonly kind: "guardian";
  /** Ed25519 public key, 32 bytes. */
  readonly signingKey: Uint8Array;
}

/** @tier advanced */
export type Member = DeviceMember | GuardianMember;

type Voter = DeviceMember & { readonly votingKey: VotingKey };

/** A member that was removed from the account. @tier advanced */
export interface FormerMember {
  readonly id: string;
  readonly kind: Member["kind"];
  readonly signingKey: Uint8Array;
  /** Hex hashes of the member's last valid events. Only they and its earlier events count. */
  readonly last: readonly string[];
}

/**
 * The constitution's record of a threshold key that the account's devices share.
 * @tier advanced
 */
export interface GroupKey {
  /** The key's name, for example `dkd`. */
  readonly keyset: string;
  /** The public key, 32 bytes. */
  readonly groupKey: Uint8Array;
  /** Hash of the public package that the devices' shares belong to. */
  readonly packageHash: Uint8Array;
  /** The number of shares needed to use the key. */
  readonly threshold: number;
  /**
   * The fencing token of the lock under which the package was made, or 0 without a lock. A later
   * package needs a higher token.
   */
  readonly token: number;
}

/** The guardians, sorted by id, of whom `threshold` can recover the account and its data without a key. @tier advanced */
export interface NamedGuardians {
  readonly members: readonly string[];
  readonly threshold: number;
}

/** A constitution as ledger events carry it. Members are sorted by id, and keys by name. */
export interface ConstitutionDocument {
  /** The constitution's sequence number, 0 for the account's first. */
  readonly height: number;
  /** Hex hash of the preceding constitution. Absent in the first. */
  readonly previous?: string;
  readonly members: readonly Member[];
  readonly former: readonly FormerMember[];
  readonly keys: readonly GroupKey[];
  /** Absent until a vote names them. Versions before 0.6 cannot read a constitution that has them. */
  readonly guardians?: NamedGuardians;
}

/** An account's membership configuration: its members, their public keys and the group keys. @tier advanced */
export interface Constitution extends ConstitutionDocument {
  /** The constitution's hash, in hex. */
  readonly hash: string;
  /** The members that are not guardians. */
  readonly devices: readonly DeviceMember[];
  /** The devices that have a vote. */
  readonly voters: readonly Voter[];
  /** The number of voters needed for a decision. */
  readonly quorum: number;
}

/** Caches constitutions by document. Payloads are frozen, and many events share one. */
const constitutions = new WeakMap<ConstitutionDocument, Constitution>();

/** Adds the derived fields to a constitution document: its hash, devices, voters and quorum. */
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

/** Strips the derived fields from a constitution, leaving the document that events carry. */
export function plainConstitution({
  height,
  previous,
  members,
  former,
  keys,
  guardians,
}: ConstitutionDocument): ConstitutionDocument {
  return { height, ...present({ previous }), members, former, keys, ...present({ guardians }) };
}

function hashOf(document: ConstitutionDocument): string {
  return toHex(labelled("aura/constitution/v1", encode(plainConstitution(document))));
}

/**
 * Returns the quorum for a number of voters. Two quorums share an honest device even if one device
 * is Byzantine. For 1 to 7 voters it is 1, 2, 3, 3, 4, 4, 5.
 */
export function quorumOf(devices: number): number {
  return Math.min(devices, Math.floor((devices + 1) / 2) + 1);
}

/** Returns the reason why a constitution is invalid, or `undefined` if it is valid. */
export function constitutionFault(document: ConstitutionDocument): string | undefined {
  const { height, members, former, keys } = document;
  const devices = members.filter((member) => member.kind === "device");
  if (devices.length === 0) return "it has no device";
  const late = devices.find(({ votingKey: key }) => key !== undefined && key.from > height);
  if (late !== undefined) return `the voting key of ${late.id} starts at a later height`;
  if (!isAscending(members.map((member) => member.id))) return "its members are out of order";
  if (!isAscending(former.map((member) => member.id))) return "its former members are out of order";
  if (!isAscending(keys.map(({ keyset }) => keyset))) return "its keys are out of order";
  const named = document.guardians?.members ?? [];
  const isGuardian = (id: string): boolean =>
    members.some((one) => one.id === id && one.kind === "guardian" && !isRecoveryKit(one));
  if (!isAscending(named) || !named.every(isGuardian)) return "it names a guardian that it lacks";
  const people = [...members, ...former];
  // Current members count towards the limit on former ones, so that a member can always be removed.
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

/**
 * The differences between a constitution and its proposed successor.
 * @tier advanced
 */
export interface ConstitutionChange {
  /**
   * New members, and existing devices that gain a vote. A device that lost its voting key must
   * rejoin under another name, with new keys.
   */
  readonly add?: readonly Member[];
  /** Ids of the members to remove. */
  readonly remove?: readonly string[];
  /** New group keys, or new packages of existing ones. */
  readonly keys?: readonly GroupKey[];
  /** The guardians who can recover the account without a key. Such a change cannot include any other. */
  readonly guardians?: NamedGuardians;
}

/**
 * Returns the first constitution of an account.
 * @throws ProtocolError `InvalidInput` if the members do not form a valid constitution
 * @param members in any order
 */
export function firstConstitution(members: readonly Member[]): Constitution {
  const document = { height: 0, members: sortedById(members), former: [], keys: [] };
  return checkedConstitution(document, constitutionFault(document));
}

/**
 * Validates a document, and returns it as an immutable constitution.
 * @param fault a violation that the caller has found, which is reported unless the schema is
 * violated too
 * @throws ProtocolError `InvalidInput` for a `fault`, or a malformed document
 */
export function checkedConstitution(
  document: ConstitutionDocument,
  fault: string | undefined,
): Constitution {
  const issue = schemaIssueOf(document) ?? fault;
  if (issue === undefined) return constitutionOf(detached(document));
  throw new ProtocolError({
    code: "InvalidInput",
    what: `invalid membership configuration: ${issue}`,
    todo: issue.includes(" at most ")
      ? "See docs/reference/limits.md; the account is unchanged"
      : "Give each member a unique id and keys, and remove only current members",
  });
}

export function sortedById<One extends { readonly id: string }>(
  members: readonly One[],
): readonly One[] {
  return members.toSorted((a, b) => (a.id < b.id ? -1 : 1));
}
