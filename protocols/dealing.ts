/**
 * Verifiable secret sharing with public complaints, used by key generation and resharing. Each
 * *dealer* splits a secret among the *members*, the devices that will hold the key.
 * Each member generates one encryption key per dealer and session, and the dealers publish
 * encrypted shares on the ledger. A member with an invalid share reveals its decryption key for
 * that dealer, which opens that one share and nothing else. Everyone can then tell whether the
 * dealer or the member cheated, and no honest party loses a secret.
 */
import { ProtocolError, accepted, rejected } from "../dsl/index.ts";
import type { Awaitable } from "../dsl/model/action.ts";
import type { Collected, RandomBytes, Verdict } from "../dsl/index.ts";
import { equalBytes, labelled, utf8ToBytes } from "../runtime/crypto/hash.ts";
import { SEALING_KEY_BYTES, open, seal, sealingKeyOf } from "../runtime/crypto/hpke.ts";
import { isElement } from "../runtime/crypto/ristretto.ts";
import {
  commitmentsTo,
  isShareAt,
  shareAt,
  sumOfShares,
} from "../runtime/crypto/secret-sharing.ts";
import type { Polynomial } from "../runtime/crypto/secret-sharing.ts";
import { bytes, deviceId, list, record } from "../runtime/schema.ts";
import { memberNumber } from "./shared-key.ts";
import type { KeyShare, PublicPackage } from "./shared-key.ts";

const MAX_MEMBERS = 64;
const info = "aura/dealing/v1";

/** A member's public encryption keys for one session: one per dealer, in the dealers' order. */
export const dealingKeys = list(bytes(SEALING_KEY_BYTES), { max: MAX_MEMBERS });

/** A dealer's published commitments and encrypted shares. */
export interface Dealing {
  /**
   * Feldman commitments: each coefficient of the polynomial times the base element, starting with
   * the secret.
   */
  readonly coefficients: readonly Uint8Array[];
  /** One share per member, in the members' order, each encrypted to its member. */
  readonly shares: readonly Uint8Array[];
}

/** The schema of a list of encoded group elements, such as a dealing's commitments. */
export const elements = list(bytes(32), { max: MAX_MEMBERS });

export const sealedShares = list(bytes({ max: 1200 }), { max: MAX_MEMBERS });

/** A member's accusation that a dealer sent it an invalid share. */
export interface Complaint {
  readonly dealer: string;
  /** The member's secret key for this dealer, with which anyone can decrypt the disputed share. */
  readonly key: Uint8Array;
}

/**
 * A member's new key share. If any dealer sent an invalid share, `secret` is empty and `complaints`
 * names those dealers.
 * @tier advanced
 */
export interface MadeShare extends KeyShare {
  readonly complaints: readonly Complaint[];
}

export const complaints = list(record<Complaint>({ dealer: deviceId, key: bytes(32) }), {
  max: MAX_MEMBERS,
});

/**
 * The part of an action's context that dealing needs: this device's id, the session id, and secret
 * randomness that is the same for the same arguments, even after a restart.
 */
interface OwnContext {
  readonly self: string;
  readonly session: string;
  readonly entropy: (purpose: string, ...bound: readonly Uint8Array[]) => RandomBytes;
}

/**
 * Returns this member's public encryption key for each dealer. The keys derive from the session's
 * randomness, so they survive a restart and are erased with the session.
 */
export async function keysFor(dealers: readonly string[], self: OwnContext): Promise<Uint8Array[]> {
  return Promise.all(dealers.map((dealer) => sealingKeyOf(secretFor(dealer, self))));
}

/** Derives this member's secret decryption key for one dealer. */
export function secretFor(dealer: string, { entropy }: Pick<OwnContext, "entropy">): Uint8Array {
  return entropy("dealing key", utf8ToBytes(dealer))(32);
}

/** Checks that a member published one encryption key per dealer. */
export function makesKeysFor(
  dealers: readonly string[],
  { keys }: { readonly keys: readonly Uint8Array[] },
): Verdict {
  return keys.length === dealers.length
    ? accepted
    : rejected("BadKeys", "it does not contain one key for each dealer");
}

/** Each member's published encryption keys, in the dealers' order. */
type PublishedKeys = Collected<{ readonly keys: readonly Uint8Array[] }>;

/** A member, with the public key to which one dealer encrypts its share. */
interface Receiver {
  readonly id: string;
  readonly key: Uint8Array;
}

/** Returns each member with the encryption key that it published for the dealer at `index`. */
export function keysFrom(
  made: PublishedKeys,
  members: readonly string[],
  index: number,
): readonly Receiver[] {
  const keys = new Map(made.map(({ author, payload }) => [author, payload.keys[index]]));
  return members.map((id) => ({ id, key: keys.get(id) ?? new Uint8Array() }));
}

/**
 * Evaluates the polynomial for each member, and encrypts each share to the key that the member
 * published for this dealer.
 */
export async function dealTo(
  members: readonly Receiver[],
  polynomial: Polynomial,
  { session, self, entropy }: OwnContext,
): Promise<Dealing> {
  const sealed = members.map(({ id, key: recipient }, index) => {
    const plaintext = shareAt(polynomial, index + 1);
    const aad = aadOf({ session, dealer: self, member: id });
    // Bind the encryption randomness to the share and the recipient's key, so that it is never
    // reused for another pair.
    const fresh = entropy("dealing", aad, recipient, plaintext)(64);
    return seal({ recipient, info, aad, plaintext, entropy: fresh }).catch(emptyIfKeyInvalid);
  });
  return { coefficients: commitmentsTo(polynomial), shares: await Promise.all(sealed) };
}

/**
 * Substitutes an empty share if a member's public key is invalid. That member cannot complain,
 * because it has no matching secret key to reveal.
 */
function emptyIfKeyInvalid(error: unknown): Uint8Array {
  if (error instanceof ProtocolError && error.code === "NotAdmitted") return new Uint8Array();
  throw error;
}

/** Checks a dealing's shape: `threshold` valid commitments, and one share per member. */
export function dealsTo(
  members: readonly string[],
  threshold: number,
  { coefficients, shares }: Dealing,
): boolean {
  return (
    coefficients.length === threshold &&
    coefficients.every(isElement) &&
    shares.length === members.length
  );
}

interface ShareSlot {
  readonly session: string;
  readonly dealer: string;
  readonly member: string;
}

function aadOf({ session, dealer, member }: ShareSlot): Uint8Array {
  return labelled("aura/dealing/place/v1", session, dealer, member);
}

interface Receiving extends OwnContext {
  /**
   * Stores the share before the member confirms it to the others, because it cannot be recomputed
   * after the session.
   */
  readonly device: { readonly save: (share: KeyShare) => Awaitable<void> };
}

/**
 * Decrypts and verifies this member's part of each dealing, sums the parts into its key share, and
 * stores that. If any part is invalid, returns complaints instead of a share.
 * @param weightOf the factor for a dealer's part: its Lagrange coefficient in a resharing
 */
export async function combineShares(
  dealt: Collected<Dealing>,
  publicPackage: PublicPackage,
  context: Receiving,
  weightOf: (dealer: string) => bigint = () => 1n,
): Promise<MadeShare> {
  const { session, self: member, device } = context;
  const number = memberNumber(publicPackage, member);
  const openings = dealt.map(async ({ author: dealer, payload }) => {
    const key = secretFor(dealer, context);
    return {
      dealer,
      key,
      part: await openShare(payload, number, key, { session, dealer, member }),
    };
  });
  const all = await Promise.all(openings);
  const against = all.flatMap(({ dealer, key, part }) =>
    part === undefined ? [{ dealer, key }] : [],
  );
  if (against.length > 0) return { secret: new Uint8Array(), publicPackage, complaints: against };
  const parts = all.flatMap(({ dealer, part }) =>
    part === undefined ? [] : [{ part, weight: weightOf(dealer) }],
  );
  const share = { secret: sumOfShares(parts), publicPackage };
  await device.save(share);
  return { ...share, complaints: [] };
}

/**
 * The public record of a session, from which any device can judge a complaint. `made` has the
 * members' encryption keys, and `dealt` the dealers' dealings.
 */
interface Transcript {
  readonly session: string;
  readonly dealers: readonly string[];
  /** The members' ids, in the order of their shares. */
  readonly members: readonly string[];
  readonly made: PublishedKeys;
  readonly dealt: Collected<Dealing>;
}

/**
 * Verifies a member's complaints. Each revealed key must match the one that it published for that
 * dealer, and must not decrypt a valid share.
 */
export async function verifyComplaints(
  complaining: readonly Complaint[],
  member: string,
  { session, dealers, members, made, dealt }: Transcript,
): Promise<Verdict> {
  for (const { dealer, key } of complaining) {
    const [own] = keysFrom(made, [member], dealers.indexOf(dealer));
    const dealing = dealt.find(({ author }) => author === dealer)?.payload;
    const isPublishedKey = own !== undefined && equalBytes(await sealingKeyOf(key), own.key);
    const number = members.indexOf(member) + 1;
    const place = { session, dealer, member };
    const isUnfounded =
      dealing === undefined || (await openShare(dealing, number, key, place)) !== undefined;
    if (!isPublishedKey || isUnfounded)
      return rejected("FalseComplaint", `the share that ${dealer} dealt to its author is valid`);
  }
  return accepted;
}

/**
 * Fails the session if any member has a verified complaint.
 * @throws ProtocolError `Rejected`, which blames the dealers and cites each dealing and complaint
 * as evidence
 */
export function requireNoComplaint(
  dealt: Collected<Dealing>,
  answers: Collected<{ readonly complaints: readonly Complaint[] }>,
): void {
  const blamed = dealt.flatMap(({ author: device, hash }) => {
    const against = answers.find(({ payload }) =>
      payload.complaints.some(({ dealer }) => dealer === device),
    );
    return against === undefined
      ? []
      : [{ device, reason: "BadShare", evidence: [hash, against.hash] }];
  });
  if (blamed.length === 0) return;
  throw new ProtocolError({
    code: "Rejected",
    what: `${blamed.map(({ device }) => device).join(", ")} dealt an invalid share`,
    todo: "Start a new session without the blamed devices",
    blamed,
  });
}

/**
 * Decrypts share `number` (from 1) of a dealing. Returns `undefined` if it does not decrypt or does
 * not match the commitments.
 */
async function openShare(
  { coefficients, shares }: Dealing,
  number: number,
  key: Uint8Array,
  place: ShareSlot,
): Promise<Uint8Array | undefined> {
  const sealed = shares[number - 1] ?? new Uint8Array();
  try {
    const share = await open(key, { info, aad: aadOf(place), sealed });
    return isShareAt(coefficients, number, share) ? share : undefined;
  } catch (error) {
    if (error instanceof ProtocolError && error.code === "Rejected") return undefined;
    throw error;
  }
}
