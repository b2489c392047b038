/**
 * Dealing shares so that everybody can judge a complaint. Each member makes a key for each dealer, for one session. What
 * is dealt stands sealed on the ledger; a member whose share is none shows the key to it, by which all open that one
 * share and nothing else. So whoever lies is known, and no honest member gives anything away.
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

const most = 64;
const info = "aura/dealing/v1";

/** Keys for this session: one a dealer, in their order. */
export const dealingKeys = list(bytes(SEALING_KEY_BYTES), { max: most });

/** What a dealer shows to everybody. */
export interface Dealing {
  /** The coefficients of its polynomial times the base element, the secret's first. */
  readonly coefficients: readonly Uint8Array[];
  /** The members' shares in their order, each sealed to its member. */
  readonly shares: readonly Uint8Array[];
}

export const elements = list(bytes(32), { max: most });

export const sealedShares = list(bytes({ max: 1200 }), { max: most });

/** That a dealer dealt its author no share. */
export interface Complaint {
  readonly dealer: string;
  /** Opens what was dealt. */
  readonly key: Uint8Array;
}

/** What a member made of all that it was dealt: its share; or no bytes of one, and why. */
export interface MadeShare extends KeyShare {
  readonly complaints: readonly Complaint[];
}

export const complaints = list(record<Complaint>({ dealer: deviceId, key: bytes(32) }), {
  max: most,
});

interface Self {
  readonly self: string;
  readonly session: string;
  readonly entropy: (purpose: string, ...bound: readonly Uint8Array[]) => RandomBytes;
}

/** This member's keys for the dealers. The same again after a restart, and erased with the session. */
export async function keysFor(dealers: readonly string[], self: Self): Promise<Uint8Array[]> {
  return Promise.all(dealers.map((dealer) => sealingKeyOf(secretFor(dealer, self))));
}

/** The secret of the key for a dealer. */
export function secretFor(dealer: string, { entropy }: Pick<Self, "entropy">): Uint8Array {
  return entropy("dealing key", utf8ToBytes(dealer))(32);
}

/** Whether a member made a key for each dealer. */
export function makesKeysFor(
  dealers: readonly string[],
  { keys }: { readonly keys: readonly Uint8Array[] },
): Verdict {
  return keys.length === dealers.length
    ? accepted
    : rejected("BadKeys", "its author has not made a key for each dealer");
}

/** The keys that each member made for the dealers, in their order. */
type Made = Collected<{ readonly keys: readonly Uint8Array[] }>;

interface Receiver {
  readonly id: string;
  readonly key: Uint8Array;
}

/** The members with the keys that they made for one dealer, the `index`th. */
export function keysFrom(
  made: Made,
  members: readonly string[],
  index: number,
): readonly Receiver[] {
  const keys = new Map(made.map(({ author, payload }) => [author, payload.keys[index]]));
  return members.map((id) => ({ id, key: keys.get(id) ?? new Uint8Array() }));
}

/** Deals each member its share, sealed by the key that it made for this dealer. */
export async function dealTo(
  members: readonly Receiver[],
  polynomial: Polynomial,
  { session, self, entropy }: Self,
): Promise<Dealing> {
  const sealed = members.map(({ id, key: recipient }, index) => {
    const plaintext = shareAt(polynomial, index + 1);
    const aad = aadOf({ session, dealer: self, member: id });
    // Never the same randomness for another share or key.
    const fresh = entropy("dealing", aad, recipient, plaintext)(64);
    return seal({ recipient, info, aad, plaintext, entropy: fresh }).catch(nothingFor);
  });
  return { coefficients: commitmentsTo(polynomial), shares: await Promise.all(sealed) };
}

/** A member whose key is none gets no share, and cannot complain: it could not show what opens it. */
function nothingFor(error: unknown): Uint8Array {
  if (error instanceof ProtocolError && error.code === "NotAdmitted") return new Uint8Array();
  throw error;
}

/** Whether it deals each member a share, `threshold` of which give the secret. */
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

interface Place {
  readonly session: string;
  readonly dealer: string;
  readonly member: string;
}

function aadOf({ session, dealer, member }: Place): Uint8Array {
  return labelled("aura/dealing/place/v1", session, dealer, member);
}

interface Receiving extends Self {
  /** Keeps the share, before the others hear that this member has one: it cannot be made a second time. */
  readonly device: { readonly save: (share: KeyShare) => Awaitable<void> };
}

/**
 * Adds up what the dealers dealt this member: its share of the key, which stays here. What is no share is for all to
 * judge, and then the member has none.
 *
 * @param weightOf what a dealer's part counts for
 */
export async function addUp(
  dealt: Collected<Dealing>,
  publicPackage: PublicPackage,
  context: Receiving,
  weightOf: (dealer: string) => bigint = () => 1n,
): Promise<MadeShare> {
  const { session, self: member, device } = context;
  const number = memberNumber(publicPackage, member);
  const taken = dealt.map(async ({ author: dealer, payload }) => {
    const key = secretFor(dealer, context);
    return {
      dealer,
      key,
      part: await openShare(payload, number, key, { session, dealer, member }),
    };
  });
  const all = await Promise.all(taken);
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

/** A dealing, as all of its session know it. */
interface Known {
  readonly session: string;
  readonly dealers: readonly string[];
  /** In the order of their shares. */
  readonly members: readonly string[];
  readonly made: Made;
  readonly dealt: Collected<Dealing>;
}

/** Whether a member's complaints hold: it shows the keys that it had made for the dealers, and they open no share. */
export async function judge(
  complaining: readonly Complaint[],
  member: string,
  { session, dealers, members, made, dealt }: Known,
): Promise<Verdict> {
  for (const { dealer, key } of complaining) {
    const [own] = keysFrom(made, [member], dealers.indexOf(dealer));
    const dealing = dealt.find(({ author }) => author === dealer)?.payload;
    const isIts = own !== undefined && equalBytes(await sealingKeyOf(key), own.key);
    const number = members.indexOf(member) + 1;
    const place = { session, dealer, member };
    const isShare =
      dealing === undefined || (await openShare(dealing, number, key, place)) !== undefined;
    if (!isIts || isShare) return rejected("FalseComplaint", `${dealer} has dealt it a share`);
  }
  return accepted;
}

/**
 * Ends the session where a member has shown that it was dealt no share.
 *
 * @throws ProtocolError `Rejected`, which blames the dealers, with what they dealt and the key that opens it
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
    what: `${blamed.map(({ device }) => device).join(", ")} dealt what is no share`,
    todo: "Start a new session without the blamed devices",
    blamed,
  });
}

async function openShare(
  { coefficients, shares }: Dealing,
  number: number,
  key: Uint8Array,
  place: Place,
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
