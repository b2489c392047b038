/**
 * A *package certificate* proves that every holder in a key's public package received its share,
 * and can be checked without the resharing session. Guardians' packages need one, because no
 * constitution vouches for them.
 */
import { equalBytes } from "../../runtime/crypto/hash.ts";
import { isSharing } from "../../runtime/crypto/key-package.ts";
import { provesFactor } from "../../runtime/crypto/factor-proof.ts";
import { isElement } from "../../runtime/crypto/ristretto.ts";
import { membersOf } from "../../runtime/event/session.ts";
import type { Session } from "../../runtime/event/session.ts";
import type { Ledger } from "../../runtime/ledger/ledger.ts";
import { bytes, deviceId, fits, list, record, text } from "../../runtime/schema.ts";
import { elements } from "../dealing.ts";
import { publicPackageOf } from "../shared-key.ts";
import type { PublicPackage } from "../shared-key.ts";
import { nextPackage } from "./actions/everyone.ts";
import { shareStatement } from "./checks.ts";
import { acknowledgeSubShares, distributeSubShare, proposeResharing } from "./events.ts";

export type PackageDescription = Pick<PublicPackage, "keyset" | "members" | "commitments">;

export interface PackageCertificate extends PackageDescription {
  /** The resharing session that made the key's public package. */
  readonly session: string;
  /** Each member's proof of possession, in the members' order. */
  readonly proofs: readonly Uint8Array[];
}

const fields = {
  keyset: text({ max: 32 }),
  members: list(deviceId, { max: 64 }),
  commitments: elements,
};
/** The schema of the `PinDealers` payload: the hashes of the dealings that the proposer chose. */
const pins = list(text());

export const packageDescription = record<PackageDescription>(fields);

export const packageCertificate = record<PackageCertificate>({
  ...fields,
  session: text({ max: 64 }),
  proofs: list(bytes(64), { max: 64 }),
});

/**
 * Returns the threshold key's public package that a description defines, or `undefined` if the
 * description is malformed.
 */
export function describedPackage(
  account: string,
  description: PackageDescription,
): PublicPackage | undefined {
  if (!isSharing(description)) return undefined;
  return publicPackageOf({ ...description, account }, description.commitments);
}

/** Checks whether two descriptions define the same package, without computing it. */
export function isSameDescription(a: PackageDescription, b: PackageDescription): boolean {
  return (
    a.commitments.length === b.commitments.length &&
    a.commitments.every((one, at) => equalBytes(one, b.commitments[at] ?? new Uint8Array())) &&
    a.keyset === b.keyset &&
    a.members.length === b.members.length &&
    a.members.every((one, at) => one === b.members[at])
  );
}

/**
 * Returns the public key package that a certificate describes, or `undefined` if a holder's proof
 * of its share is invalid. Forging a certificate takes the key itself.
 */
export function certifiedPackage(
  account: string,
  certificate: PackageCertificate,
): PublicPackage | undefined {
  const { session, proofs } = certificate;
  const shared = describedPackage(account, certificate);
  const holds = shared?.members.every((member, index) =>
    provesFactor(shareStatement(session, member, shared), proofs[index] ?? new Uint8Array()),
  );
  return holds === true ? shared : undefined;
}

/**
 * Assembles a certificate from the events of a resharing session, without verifying its proofs.
 * Returns `undefined` until every member has acknowledged its share, or if an event is missing or
 * malformed.
 */
export function certificateOf(
  ledger: Ledger,
  { id: session, participants }: Pick<Session, "id" | "participants">,
): PackageCertificate | undefined {
  const payloadOf = (step: string, author: string): unknown =>
    ledger.events({ session, step, authors: [author] })[0]?.payload;
  const [proposer = ""] = membersOf(participants, "proposer");
  const members = membersOf(participants, "member");
  const proofs = members.flatMap((member) => {
    const acknowledgement = payloadOf("Acknowledge", member);
    return fits(acknowledgeSubShares, acknowledgement) ? [acknowledgement.proof] : [];
  });
  if (proofs.length < members.length) return undefined;
  const Propose = payloadOf("Propose", proposer);
  const pinned = payloadOf("PinDealers", proposer);
  if (!fits(proposeResharing, Propose) || !fits(pins, pinned)) return undefined;
  const PinDealers = pinned.flatMap((hash) => {
    const { author = "", payload } = ledger.get(hash) ?? {};
    const isDealing = fits(distributeSubShare, payload) && payload.coefficients.every(isElement);
    return isDealing && Propose.members.includes(author) ? [{ author, payload, hash }] : [];
  });
  const dealer = [...new Set(PinDealers.map(({ author }) => author))];
  const degrees = new Set(PinDealers.map(({ payload }) => payload.coefficients.length));
  if (dealer.length < pinned.length || degrees.size !== 1 || degrees.has(0)) return undefined;
  // Pass no members, so that no verifying share is computed from commitments that are not yet
  // validated.
  const roles = { proposer, dealer, member: [] };
  const { keyset, commitments } = nextPackage({ participants: roles, Propose, PinDealers });
  return { keyset, members, commitments, session, proofs };
}
